/** Tests servers on real terminals and pipes that are not read, or that are closed. */

import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { suite, type TestContext, test } from 'node:test';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import { encodeDatagram } from '../../../src/trace/all-datagrams.ts';
import { prepareCluster, type Server, startProgram } from '../../support/processes.ts';
import { NEEDS_TERMINAL } from '../../support/pseudo-terminal.ts';
import { withDeadline } from '../../support/timeouts.ts';

/**
 * A Python script that runs a command on its own terminal or pipe, and prints its pid. It then
 * obeys instructions on stdin: READ the output, or HANGUP. Finally it prints the exit code.
 */
const TERMINAL_SCRIPT = `
import os, pty, sys, threading
if sys.argv[1] == 'terminal': pid, output = pty.fork()
else:
    output, write_end = os.pipe()
    pid = os.fork()
    if pid == 0: os.dup2(write_end, 1)
if pid == 0: os.execvp(sys.argv[2], sys.argv[2:])
def obey():
    for line in sys.stdin:
        if line == 'HANGUP\\n': os.close(output)
        if line == 'READ\\n': threading.Thread(target=read, daemon=True).start()
def read():
    while True: os.write(1, os.read(output, 65536))
print('runs as', pid, flush=True)
threading.Thread(target=obey, daemon=True).start()
_, status = os.waitpid(pid, 0)
print('ended with', os.waitstatus_to_exitcode(status), flush=True)
os._exit(0)
`;
const { skip } = NEEDS_TERMINAL;

/** Starts server A on a terminal or pipe that is not read yet. Also returns its pid. */
async function startOn(
  t: TestContext,
  outputKind: 'terminal' | 'pipe',
  uids = ['A'],
  ...command: readonly string[]
) {
  const cluster = await prepareCluster(t, { uids });
  const server = cluster.server('A');
  if (uids.length > 1) {
    await cluster.start(); // A gets its vote, and then runs without a quorum
    await cluster.kill();
  }
  const seen = server.events.length;
  const node = ['python3', '-c', TERMINAL_SCRIPT, outputKind, ...command, process.execPath];
  const options = { node, cwd: cluster.directory, hasInput: true };
  const program = startProgram(t, 'server.ts', server.commandLine('--verbose'), options);
  const [, pid] = await program.waitForOutput(/^runs as (\d+)$/m);
  t.after(() => program.hasEnded || process.kill(Number(pid), 'SIGKILL'));
  await server.waitForEvent('its start', ({ event }) => event === 'start', seen);
  return { cluster, server, program, pid: Number(pid) };
}

/** Sends a server this many status requests, one after the other. */
async function askStatus({ port }: Server, times: number): Promise<void> {
  const socket = createSocket('udp4').unref(); // a test may abandon its last request
  try {
    for (let n = 1; n <= times; n += 1) {
      const request = { type: 'status', requestId: `0123456789abcdef-1-${n}` } as const;
      socket.send(encodeDatagram(n, request), port, LOOPBACK);
      await withDeadline(`the answer to status request ${n}`, once(socket, 'message'));
    }
  } finally {
    socket.close();
  }
}

/** Enough requests to overflow the output buffers of the pipe or terminal, and of the server. */
const OVERFLOW_REQUESTS = 4_000;
/** A server that a signal stops may still answer the first few requests. */
const REQUESTS_AFTER_SIGNAL = 100;

suite('A server whose output is not read', { skip }, () => {
  for (const outputKind of ['pipe', 'terminal'] as const) {
    test(`keeps serving, reports dropped lines, and exits cleanly: ${outputKind}`, async (t) => {
      const { server, program, pid } = await startOn(t, outputKind);
      await askStatus(server, OVERFLOW_REQUESTS);
      program.type('READ\n');
      const dropNotice = program.waitForOutput(
        /^-- [0-9]{3,} lines were not shown: the output buffer was full --\r?$/m,
      );
      while ((await Promise.race([dropNotice, askStatus(server, 1)])) === undefined);
      process.kill(pid, 'SIGTERM');
      await program.waitForOutput(/^ended with 0$/m);
      assert.equal(server.events.at(-1)?.event, 'stop');
    });
  }
});

suite('Closing the terminal', { skip }, () => {
  test('shuts its server down cleanly', async (t) => {
    const { server, program } = await startOn(t, 'terminal');
    program.type('HANGUP\n');
    await program.waitForOutput(/^ended with -1$/m); // exits by SIGHUP, after a clean shutdown
    assert.equal(server.events.at(-1)?.event, 'stop');
  });

  test('shuts its server down cleanly even if SIGHUP arrives twice', async (t) => {
    const { cluster, server, program, pid } = await startOn(t, 'terminal', ['A', 'B', 'C']);
    await cluster.propose('A', 'waits for a quorum that is not there');
    await server.waitForEvent('the value to be queued', ({ event }) => event === 'update');
    program.type('READ\n');
    process.kill(pid, 'SIGHUP');
    await program.waitForOutput(/shutting down gracefully/);
    process.kill(pid, 'SIGHUP');
    await program.waitForOutput(/^ended with 0$/m);
    assert.equal(server.events.at(-1)?.event, 'stop');
  });

  test('does not affect a server that `nohup` has started', async (t) => {
    const { server, program, pid } = await startOn(t, 'terminal', ['A'], 'nohup');
    program.type('HANGUP\n');
    process.kill(pid, 'SIGHUP'); // as a shell does when it exits
    await askStatus(server, REQUESTS_AFTER_SIGNAL);
    process.kill(pid, 'SIGTERM');
    await program.waitForOutput(/^ended with 0$/m);
  });
});

test('a server without a terminal ignores SIGHUP', async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A'] });
  const server = cluster.server('A');
  await server.start();
  server.program.signal('SIGHUP');
  await askStatus(server, REQUESTS_AFTER_SIGNAL);
  assert.equal((await server.interrupt()).code, 0);
});
