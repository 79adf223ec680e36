/** Runs a program in a pseudo-terminal. Node cannot create one, so Python does. */
import { spawnSync } from 'node:child_process';
import type { TestContext } from 'node:test';
import { type Program, startProgram } from './processes.ts';

export const COLUMNS = 40;

/**
 * A Python script that runs a command on a pseudo-terminal. It forwards its stdin to the terminal,
 * and closes the terminal at end of input.
 */
const PTY_SCRIPT = `
import fcntl, os, pty, select, struct, sys, termios
pid, terminal = pty.fork()
if pid == 0:
    fcntl.ioctl(0, termios.TIOCSWINSZ, struct.pack('4H', 24, ${COLUMNS}, 0, 0))
    os.execvp(sys.argv[1], sys.argv[1:])
while True:
    ready, _, _ = select.select([0, terminal], [], [])
    try:
        if terminal in ready: os.write(1, os.read(terminal, 65536))
    except OSError: break
    if 0 not in ready: continue
    data = os.read(0, 1000)
    if not data: break
    os.write(terminal, data)
os.close(terminal)
_, status = os.waitpid(pid, 0)
print('ended with', os.waitstatus_to_exitcode(status), flush=True)
`;
const { status } = spawnSync('python3', ['-c', 'import pty, os; os.waitstatus_to_exitcode']);
export const NEEDS_TERMINAL = { skip: status !== 0 && 'there is no python3 to make terminals' };

/** A shell with job control. Like npm, the inner `sh` waits for the program. */
const JOB_SCRIPT = `set -m; sh -c '"$@"; exit' sh "$@"; echo suspended; fg; echo suspended; fg`;
export const AS_JOB = ['sh', '-c', JOB_SCRIPT, 'sh'];

/** Starts a program through the command `wrapper`. The last line of output has its exit code. */
export function startInTerminal(
  t: TestContext,
  file: string,
  args: readonly string[] = [],
  wrapper: readonly string[] = [],
): Program {
  const node = ['python3', '-c', PTY_SCRIPT, ...wrapper, process.execPath];
  return startProgram(t, file, args, { node, hasInput: true });
}
