/** The entry point of the page. Its Web Workers run the same script: see `worker.ts`. */
import { tryLargeWorlds } from '../invent/page/trying.ts';
import { findAsWorker } from '../playground/page/finder.ts';
import { showPage } from './routes.ts';

if (typeof document === 'undefined') {
  addEventListener('message', ({ data }) => {
    if (typeof data === 'string') findAsWorker(data);
    else tryLargeWorlds(data, (result) => postMessage(result));
  });
} else void showPage();
