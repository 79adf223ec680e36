/** Builds the documentation site's assets: its script, its style sheet, and the playground. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from '../../io/browser/bundler.ts';
import { describeError, FailureWithAdvice } from '../../io/cli/failure.ts';

/** The oldest supported browsers. */
const TARGETS = ['chrome120', 'firefox121', 'safari17'];
const PLAYGROUND_TIMEOUT_MS = 300_000;
const MAX_PLAYGROUND_BYTES = 64 * 2 ** 20;

export function bundleStyleSheet(): Promise<string> {
  return bundle('style/book.css');
}

/** Bundles the pages' script as a classic script: browsers refuse modules from `file://`. */
export async function bundleScript(): Promise<string> {
  const stageStyle = await bundle('style/shadow-stage.css');
  return bundle('page/main.ts', { STAGE_STYLE: JSON.stringify(stageStyle) });
}

async function bundle(entryPoint: string, define: Record<string, string> = {}): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [join(import.meta.dirname, entryPoint)],
    bundle: true,
    write: false,
    minify: true,
    format: 'iife',
    target: TARGETS,
    define,
    logLevel: 'silent',
  });
  return outputFiles[0]?.text ?? '';
}

/** Builds the playground from the current sources. Throws a `Failure` if they are broken. */
export async function buildSitePlayground(root: string, previewImageUrl?: string): Promise<string> {
  const program = join(import.meta.dirname, 'print-playground.ts');
  const args = [
    '--import',
    'tsx',
    program,
    ...(previewImageUrl === undefined ? [] : [previewImageUrl]),
  ];
  const options = { cwd: root, timeout: PLAYGROUND_TIMEOUT_MS, maxBuffer: MAX_PLAYGROUND_BYTES };
  const run = promisify(execFile)(process.execPath, args, options);
  // The build loads code that a reader may have edited, so it may never end.
  const kill = () => run.child.kill('SIGKILL');
  process.once('exit', kill);
  try {
    return (await run).stdout;
  } catch (error) {
    const reason = (error as { stderr?: string }).stderr?.trim() || describeError(error);
    throw new FailureWithAdvice(`the playground cannot be built: ${reason}`, [
      'If you have edited the code, `npx tsc` shows what does not compile.',
    ]);
  } finally {
    process.off('exit', kill);
  }
}
