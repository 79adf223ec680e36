/** Builds the page that replays a failure, as one HTML file that needs nothing else. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from '../../io/browser/bundler.ts';
import { renderPlaygroundHtml } from '../../learn/app/page-html.ts';
import type { Recording } from '../../learn/conformance/replay/recording.ts';

const LEARN = join(import.meta.dirname, '..', '..', 'learn');

export async function buildReplayPage(recording: Recording): Promise<string> {
  return renderPlaygroundHtml({
    style: await bundle('conformance/replay/replay.css'),
    body: readFileSync(join(LEARN, 'app/body.html'), 'utf8'),
    program: await bundle('conformance/replay/page.ts'),
    // A program's text must not be able to close the script element.
    stories: JSON.stringify(recording).replaceAll('<', '\\u003c'),
  });
}

async function bundle(file: string): Promise<string> {
  const options = { bundle: true, write: false, minify: true, charset: 'utf8' } as const;
  const { outputFiles } = await build({ ...options, entryPoints: [join(LEARN, file)] });
  return outputFiles[0]?.text ?? '';
}
