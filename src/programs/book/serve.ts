/** The HTTP server of the book. */
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { posix } from 'node:path';
import { unescape as unescapeUrl } from 'node:querystring';
import {
  isOwnHost,
  type ListenOptions,
  UNKNOWN_HOST_MESSAGE,
} from '../../io/browser/page-server.ts';
import { adviceOf, describeError } from '../../io/cli/failure.ts';
import { LiveSite } from './live-site.ts';
import { CHANGES_ROUTE } from './site-data.ts';

const PLAIN_TEXT = 'text/plain; charset=utf-8';
const CONTENT_TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
};
const HEADERS = {
  allow: 'GET, HEAD',
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
  // Pages load the project's source files as scripts. Without this header, any other site could
  // load those scripts too.
  'cross-origin-resource-policy': 'same-origin',
};

interface Reply {
  readonly status: number;
  readonly body: string | Buffer;
  readonly type?: string | undefined;
}

/** Creates the server, which is not listening yet. `onProblem` gets each page's build errors. */
export function createBookServer(
  root: string,
  listenOptions: ListenOptions,
  onProblem: (problem: string) => void,
): Server {
  // The site renders each page on request, from the current files under `root`.
  const site = new LiveSite(root, onProblem);
  return createServer(async (request, response) => {
    const reply = await answer(request, site, listenOptions).catch((error): Reply => {
      const lines = [describeError(error), ...adviceOf(error), 'Once this is corrected, reload.'];
      return { status: 500, body: lines.join('\n') };
    });
    response.writeHead(reply.status, { ...HEADERS, 'content-type': reply.type ?? PLAIN_TEXT });
    response.end(reply.body);
  });
}

async function answer(
  { method, url = '/', headers }: IncomingMessage,
  site: LiveSite,
  listenOptions: ListenOptions,
): Promise<Reply> {
  // Reject a Host header that another site could control, to prevent DNS rebinding.
  if (!isOwnHost(headers.host ?? '', listenOptions)) {
    return { status: 403, body: UNKNOWN_HOST_MESSAGE };
  }
  if (method !== 'GET' && method !== 'HEAD') {
    return { status: 405, body: 'only GET and HEAD are allowed' };
  }
  const [path = '', query] = url.slice(1).split('?');
  if (path === CHANGES_ROUTE) {
    // An open page asks here what has changed on disk since its last request.
    const changes = site.changesSince(Number(new URLSearchParams(query).get('since')));
    return { status: 200, body: JSON.stringify(changes), type: 'application/json' };
  }
  const sitePath = path === '' ? 'index.html' : unescapeUrl(path);
  const body = await site.read(sitePath);
  if (body === null) {
    return { status: 404, body: 'the book has no such page; its first page is /index.html' };
  }
  return { status: 200, body, type: CONTENT_TYPES[posix.extname(sitePath)] };
}
