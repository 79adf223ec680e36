/** Tests two transports on real sockets. */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { test } from 'node:test';
import { Alarm } from '../../../src/io/alarm.ts';
import { freePortsFor, LOOPBACK } from '../../../src/io/processes/free-port.ts';
import { createEnvelope } from '../../../src/io/udp/encrypted-envelope.ts';
import { createSharedKey } from '../../../src/io/udp/envelope.ts';
import { UdpTransport } from '../../../src/io/udp/udp-transport.ts';
import { withDeadline } from '../../support/timeouts.ts';

test('a large batch arrives with a key, although every tenth fragment is lost', async (t) => {
  const ports = await freePortsFor(['A', 'B']);
  const addressOf = (uid: string) => ({ host: LOOPBACK, port: ports.get(uid) ?? 0 });
  const key = createSharedKey(Buffer.from('a key of sixteen bytes'));
  const arrivals = new EventEmitter();
  let fragmentCount = 0;

  async function open(uid: string, peer: string) {
    const transport = new UdpTransport(new Map([[peer, addressOf(peer)]]), {
      own: [addressOf(uid)],
      envelope: createEnvelope(key, uid),
      after: (delayMs, callback) => new Alarm(delayMs, callback),
      tell() {},
      failed: assert.fail,
      receive(bytes, source) {
        if (bytes.length > 1_000 && ++fragmentCount % 10 === 0) return;
        const opened = transport.open(bytes, source);
        for (const { body } of 'rejected' in opened ? [] : opened) arrivals.emit(uid, body);
      },
    });
    t.after(() => transport.close());
    await transport.addressBook.open();
    await transport.openSockets();
    return transport;
  }

  const [a] = await Promise.all([open('A', 'B'), open('B', 'A')]);
  const batch = Buffer.alloc(70_000, 'a large batch');
  // On a stalled machine, the sender may give the batch up. Paxos would then send it again.
  const retransmission = setInterval(() => a.send('B', batch), 5_000);
  t.after(() => clearInterval(retransmission));
  a.send('B', batch);
  assert.deepEqual(await withDeadline('the batch', once(arrivals, 'B')), [batch]);
});
