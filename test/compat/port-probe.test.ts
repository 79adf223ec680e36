/** Tests the UDP port probe (`knock`), which detects whether a server listens at an address. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { suite, test } from 'node:test';
import { isKnock, knock } from '../../src/exports/legacy/shell/knock.ts';
import { openSocket } from '../../src/shell/net/udp-socket.ts';
import { freePort } from '../support/processes.ts';

const HOST = '127.0.0.1';

suite('The UDP port probe', () => {
  test('reports that no server listens on a free port', async () => {
    const port = await freePort();
    await new Promise<void>((resolve) => {
      const probe = knock({ host: HOST, port }, () => {
        probe.end();
        resolve();
      });
    });
  });

  test('does not report an open port as closed, except a silent one on Windows', async (t) => {
    const socket = await openSocket({ host: HOST, port: 0 });
    t.after(() => socket.close());
    const { port } = socket.address();
    const arrived = once(socket, 'message');
    const probe = knock(
      { host: HOST, port },
      () => assert.fail('an open port was reported as closed'),
      'linux',
    );
    const [bytes] = await arrived;
    probe.end();
    assert.ok(isKnock(bytes));
    await new Promise<void>((resolve) => {
      const windowsProbe = knock({ host: HOST, port }, resolve, 'win32');
      t.after(() => windowsProbe.end());
    });
  });
});
