/** Tests `Relay` on a stand-in for the layers below it, as a follower of the master B. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Relay } from '../../../src/library/layers/relay.ts';

test('Relay forwards a burst in order, with a bounded part of it in flight', () => {
  const forwarded: string[] = [];
  const chosen = new Set<string>();
  const timers: (() => void)[] = [];
  class Follower {
    uid = 'A';
    master = 'B';
    environment = {
      clock: { after: (_ms: number, callback: () => void) => timers.push(callback) },
      messenger: { send: (_to: string[], { requestId = '' }) => forwarded.push(requestId) },
    };
    requestStatus = (requestId: string) => (chosen.has(requestId) ? 1 : 'new');
    advanced() {}
    reply() {}
    save() {}
  }
  const relay = new (Relay(Follower as never) as new () => Relay)();
  const ids = Array.from({ length: 100 }, (_, index) => `request ${index}`);
  const value = 'x'.repeat(30_000);
  const sendAll = () => {
    for (const requestId of ids) relay.receiveFromClient('', { type: 'request', requestId, value });
  };
  sendAll();
  const window = forwarded.splice(0);
  assert.ok(window.length > 1 && window.length < 10, `${window.length} requests are in flight`);
  sendAll();
  assert.deepEqual(forwarded, window, 'a retry must repeat only the requests in flight');

  const abandoned = ['request 0', 'request 50'];
  for (const requestId of abandoned) relay.abandon(requestId);
  while (chosen.size < forwarded.length) {
    for (const requestId of forwarded) chosen.add(requestId);
    Reflect.get(relay, 'advanced').call(relay, null);
    for (const fire of timers.splice(0)) fire();
    assert.ok(forwarded.length - chosen.size <= window.length, 'too many requests are in flight');
  }
  assert.deepEqual(forwarded, ids.toSpliced(50, 1));
});
