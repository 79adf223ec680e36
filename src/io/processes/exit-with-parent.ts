/**
 * Preloaded into a child process with `--import`, so that the child does not outlive its parent.
 * When the parent exits or is killed, standard input closes and the child sends itself SIGTERM.
 */
process.stdin.once('close', () => process.kill(process.pid, 'SIGTERM'));
process.stdin.on('error', () => {});
process.stdin.resume();
// Standard input must not keep the child alive. It has no `unref` method if it is a file.
const { unref } = process.stdin as { unref?: () => unknown };
unref?.call(process.stdin);
