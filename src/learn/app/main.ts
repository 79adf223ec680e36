/**
 * The entry point of the playground's page. The page's Web Workers run the same script, but have no
 * `document`: see `playground/page/worker.ts`.
 */
import { runLargeTrials } from '../invent/page/trial-runner.ts';
import { runViolationSearch } from '../playground/page/search-worker.ts';
import { showPage } from './routes.ts';

if (typeof document === 'undefined') {
  addEventListener('message', ({ data }) => {
    // A string is a simulated run in which to search for a violated invariant. Any other message is
    // a protocol to model-check.
    if (typeof data === 'string') runViolationSearch(data);
    else runLargeTrials(data, (result) => postMessage(result));
  });
} else void showPage();
