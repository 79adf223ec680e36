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
  startFirstAvailable(browserCommands(url, desktop), desktop.env);
}

function startFirstAvailable(
  commands: readonly (readonly string[])[],
  env: NodeJS.ProcessEnv,
): void {
  const [program, ...args] = commands[0] ?? [];
  if (program === undefined) return;
  const tryOthers = () => startFirstAvailable(commands.slice(1), env);
  try {
    // Detached, so that Ctrl-C ends the server but not the browser.
    spawn(program, args, { detached: true, stdio: 'ignore', env }).on('error', tryOthers).unref();
  } catch {
    tryOthers(); // `spawn` throws some errors instead of emitting them
  }
}

/**
 * Returns the commands that may open the URL, in the order in which to try them. The variable
 * `BROWSER` is `none`, or a list of programs, separated like `PATH`. An entry with `%s` is a
 * command line, in which `%s` stands for the URL. No shell is involved.
 */
export function browserCommands(url: string, desktop: Desktop): readonly (readonly string[])[] {
  const { isTerminal, platform, env } = desktop;
  const browsers = env['BROWSER'] ?? '';
  if (!isTerminal || browsers.toLowerCase() === 'none' || !/^https?:\/\//.test(url)) return [];
  const entries = browsers.split(platform === 'win32' ? ';' : ':').map((entry) => entry.trim());
  const commands = entries.map((entry) => {
    if (!entry.includes('%s')) return [entry, url];
    return entry.split(/\s+/).map((word) => word.split('%s').join(url));
  });
  return [...commands, systemCommand(url, desktop)].filter(([program = '']) => program !== '');
}

/** Returns the command that opens the system's default browser. It is empty if there is none. */
function systemCommand(url: string, { platform, env }: Desktop): readonly string[] {
  if (platform === 'darwin') return ['open', url];
  // The usual `start` is a command of cmd.exe, which would interpret `&` and `%` in the URL.
  if (platform === 'win32') return ['rundll32', 'url.dll,FileProtocolHandler', url];
  // Without a display, as over SSH, `xdg-open` would start a text browser that nobody can see.
  return env['DISPLAY'] || env['WAYLAND_DISPLAY'] ? ['xdg-open', url] : [];
}
