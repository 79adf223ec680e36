/**
 * Runs the command of `--on-change` on Windows, which has neither `sh` nor process groups. Nothing
 * stops the command's descendants if the client is killed, so this is not enough for `--hold`.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { printAdvice } from '../../io/cli/advice.ts';
import { describeError } from '../../io/cli/failure.ts';
import { CANNOT_RUN_EXIT_CODE, type CommandOptions } from './supervised-command.ts';

export class WindowsCommand {
  #child: ChildProcess | undefined;
  readonly exitCode: Promise<number>;

  constructor(options: CommandOptions) {
    this.exitCode = this.#run(options);
  }

  /** Kills the command and its descendants. */
  abort(): void {
    const pid = this.#child?.pid;
    if (pid !== undefined) spawnSync('taskkill', ['/T', '/F', '/PID', `${pid}`]);
  }

  async #run({ command: [program = '', ...args], env }: CommandOptions): Promise<number> {
    try {
      this.#child = spawn(program, args, { stdio: 'inherit', env });
      const [code] = await once(this.#child, 'exit');
      return code;
    } catch (error) {
      printAdvice(`error: ${program} cannot be run: ${describeError(error)}`);
      return CANNOT_RUN_EXIT_CODE;
    }
  }
}
