/**
 * esbuild for programs that run for hours. esbuild sends all builds to one child process, and does
 * not replace that process if it dies, for example when the system runs out of memory.
 */
import * as esbuild from 'esbuild';

/** The check of esbuild's process that is in flight. Builds that fail together share it. */
let check: Promise<unknown> | null = null;

/** Builds like esbuild's `build`. If esbuild's process has died, tries once more in a new one. */
export const build: typeof esbuild.build = async (options) => {
  try {
    return await esbuild.build(options);
  } catch (error) {
    if (compileErrorsOf(error).length > 0) throw error;
    check ??= discardProcessIfDead().finally(() => (check = null));
    await check;
    return esbuild.build(options);
  }
};

/** Returns the errors that a failed build has found in the sources. */
export function compileErrorsOf(error: unknown): readonly esbuild.Message[] {
  return (error as Partial<esbuild.BuildFailure>).errors ?? [];
}

/** Spares a process that still answers, because after `stop` its builds would never settle. */
function discardProcessIfDead(): Promise<unknown> {
  return esbuild.transform('').catch(() => esbuild.stop());
}
