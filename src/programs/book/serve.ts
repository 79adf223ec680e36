/** Answers the HTTP requests for the book. */
import type { RequestListener, ServerResponse } from 'node:http';
import { posix } from 'node:path';
import { unescape as unescapeUrl } from 'node:querystring';
import { sendNotFound, sendText } from '../../io/browser/page-server.ts';
import { adviceOf, describeError } from '../../io/cli/failure.ts';
import { LiveSite } from './live-site.ts';
import { CHANGES_ROUTE } from './site-data.ts';

const PLAIN_TEXT = 'text/plain; charset=utf-8';
export const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
};

/** Returns the `handle` for `servePage`. `onProblem` gets each page's build errors. */
export function createBookHandler(
  root: string,
  onProblem: (problem: string) => void,
): RequestListener {
  // The site renders each page on request, from the current files under `root`.
  const site = new LiveSite(root, onProblem);
  return async ({ url = '/' }, response) => {
    // Pages load the project's source files as scripts. Without this header, any other site could
    // load those scripts too.
    response.setHeader('cross-origin-resource-policy', 'same-origin');
    try {
      await answer(url, site, response);
    } catch (error) {
      const lines = [describeError(error), ...adviceOf(error), 'Once this is corrected, reload.'];
      sendText(response, 500, lines.join('\n'));
    }
  };
}

async function answer(url: string, site: LiveSite, response: ServerResponse): Promise<void> {
  const send = (body: string | Buffer, type = PLAIN_TEXT) => {
    response.writeHead(200, { 'content-type': type }).end(body);
  };
  const [path = '', query] = url.slice(1).split('?');
  if (path === CHANGES_ROUTE) {
    // An open page asks here what has changed on disk since its last request.
    const changes = site.changesSince(Number(new URLSearchParams(query).get('since')));
    return send(JSON.stringify(changes), 'application/json');
  }
  const sitePath = path === '' ? 'index.html' : unescapeUrl(path);
  const body = await site.read(sitePath);
  if (body !== null) return send(body, CONTENT_TYPES[posix.extname(sitePath)]);
  sendNotFound(response, url);
}
