/** The entry point of the page. Its Web Workers run the same script: see `worker.ts`. */
import { runLargeTrials } from '../invent/page/trial-runner.ts';
import { runViolationSearch } from '../playground/page/search-worker.ts';
import { showPage } from './routes.ts';

if (typeof document === 'undefined') {
  addEventListener('message', ({ data }) => {
    if (typeof data === 'string') runViolationSearch(data);
    else runLargeTrials(data, (result) => postMessage(result));
  });
} else void showPage();
