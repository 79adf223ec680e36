/**
 * A pseudo-terminal for the server's stdout. C, Python, Ruby and others buffer what they write to a
 * pipe, and lose it when they are killed. To a terminal, they write each line at once.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { closeSync, constants, openSync } from 'node:fs';

export class Terminal {
  /** A file descriptor that writes to the terminal. */
  readonly descriptor: number;
  onOutput: (text: string) => void = () => {};
  readonly #script: ChildProcessWithoutNullStreams;
  readonly #closed: Promise<unknown>;

  /** Returns null if the system lacks Linux's `script` command: Node cannot create a terminal. */
  static async open(): Promise<Terminal | null> {
    if (process.platform !== 'linux') return null;
    // `tty` prints the terminal's path, and `read` keeps the terminal open until stdin ends.
    const args = ['--quiet', '--command', 'tty; read line', '/dev/null'];
    const script = spawn('script', args, {
      env: { ...process.env, SHELL: '/bin/sh' },
      detached: true,
    });
    const closed = new Promise((resolve) => script.on('error', resolve).on('close', resolve));
    script.stdin.on('error', () => {});
    const firstLine = new Promise((resolve) =>
      script.stdout.setEncoding('utf8').once('data', resolve),
    );
    const [path] =
      /^\/dev\/pts\/\d+(?=\s)/.exec(String(await Promise.race([firstLine, closed]))) ?? [];
    if (path !== undefined) return new Terminal(script, closed, path);
    script.kill();
    return null;
  }

  private constructor(
    script: ChildProcessWithoutNullStreams,
    closed: Promise<unknown>,
    path: string,
  ) {
    this.#script = script;
    this.#closed = closed;
    this.descriptor = openSync(path, constants.O_WRONLY | constants.O_NOCTTY);
    script.stdout.on('data', (text: string) => this.onOutput(text));
  }

  /** Resolves when all output has been passed on. */
  async close(): Promise<void> {
    closeSync(this.descriptor);
    this.#script.stdin.end('\n');
    await this.#closed;
  }
}
