/** Opens a served page in the user's browser. */
import { spawn } from 'node:child_process';
import type { Command } from 'commander';

/** The facts that decide whether and how a browser is opened. */
export interface Desktop {
  readonly isTerminal: boolean;
  readonly platform: NodeJS.Platform;
  readonly env: NodeJS.ProcessEnv;
}

const THIS_DESKTOP: Desktop = {
  isTerminal: process.stdout.isTTY === true,
  platform: process.platform,
  env: process.env,
};

/** Adds the option `--no-open`. `command.opts().open` is false if the user gave it. */
export function addOpenOption(command: Command): Command {
  return command.option('--no-open', 'does not open a browser (same as BROWSER=none)');
}

/**
 * Opens an HTTP URL in the browser, if the program runs in a terminal and `command` was not given
 * `--no-open`. Does not wait for the browser, and ignores failures: the caller must also print the
 * URL.
 */
export function openBrowser(url: string, command: Command, desktop: Desktop = THIS_DESKTOP): void {
  if (command.opts<{ open?: boolean }>().open === false) return;
  const [program, ...args] = browserCommand(url, desktop) ?? [];
  if (program === undefined) return;
  try {
    // Detached, so that Ctrl-C ends the server but not the browser.
    const child = spawn(program, args, { detached: true, stdio: 'ignore', env: desktop.env });
    child.on('error', () => {}).unref();
  } catch {
    // `spawn` throws some errors instead of emitting them. The user can still click the URL.
  }
}

/**
 * Returns the program and arguments that open the URL, or null if no browser should be opened. The
 * variable `BROWSER` may name the program, or be `none`. No shell is involved.
 */
export function browserCommand(url: string, desktop: Desktop): readonly string[] | null {
  const { isTerminal, platform, env } = desktop;
  const browser = env['BROWSER'] ?? '';
  if (!isTerminal || browser.toLowerCase() === 'none' || !/^https?:\/\//.test(url)) return null;
  if (browser !== '') return [browser, url];
  if (platform === 'darwin') return ['open', url];
  // The usual `start` is a command of cmd.exe, which would interpret `&` and `%` in the URL.
  if (platform === 'win32') return ['rundll32', 'url.dll,FileProtocolHandler', url];
  // Without a display, as over SSH, `xdg-open` would start a text browser that nobody can see.
  const hasDisplay = Boolean(env['DISPLAY'] || env['WAYLAND_DISPLAY']);
  return hasDisplay ? ['xdg-open', url] : null;
}
