/** Tests that the simulator validates what servers send, as a real receiver does. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerMessage } from '../../src/messages.ts';
import { run } from '../../src/simulator/run.ts';
import { generateScheduleFor } from '../../src/simulator/schedules/generate-schedule.ts';
import { executeStory } from '../../src/simulator/stories/story.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';

/** Returns the layer `Sloppy`, which runs this code at its start. */
function layerThatRuns(code: string): (Base: ReplicaClass) => ReplicaClass {
  const layer = `class Sloppy extends Base { start() { super.start(); ${code}; } }`;
  return new Function(`return (Base) => ${layer}`)();
}

function play(code: string) {
  return executeStory('cluster A B\n\nstart A B\n\ndeliver all', layerThatRuns(code)).events;
}

const sync = (fields: string) =>
  `this.sendToPeers({ type: 'sync_request', instanceNumber: 1, digest: '00000000', ${fields} })`;
const REACHED = "{ type: 'reached', requestId: '00000000000000aa-1-1', instanceNumber: 1 }";

for (const [what, code, problem] of [
  ['an invalid field', sync('digest: 5'), /"sync_request".*invalid digest/],
  ['a missing field', sync('instanceNumber: undefined'), /instanceNumber is missing/],
  ['a field that JSON changes', sync('instanceNumber: NaN'), /instanceNumber.*got null/],
  ['too many bytes', sync("text: 'x'.repeat(200_000)"), /too long/],
  ['a type without a schema', "this.sendToPeers({ type: 'hi' })", /unknown type "hi"/],
  ['a reply to a peer', `this.sendToPeers(${REACHED})`, /not in MESSAGE_SCHEMAS\.peer/],
  [
    'an invalid reply',
    `this.environment.messenger.reply('c1', { ...${REACHED}, requestId: 1 })`,
    /"reached".*invalid requestId/,
  ],
] as const) {
  test(`a story names the message and the field if a server sends ${what}`, () => {
    const failure = play(code).find((event) => event.event === 'fail');
    assert.match(failure?.why ?? '', problem);
  });
}

test('a simulated server gets a message without the fields that its schema lacks', () => {
  const expected: PeerMessage = { type: 'sync_request', instanceNumber: 1, digest: '00000001' };
  const received = play(sync("digest: '00000001', extra: 1")).flatMap((event) =>
    event.event === 'receive' && 'digest' in event.message ? [event.message] : [],
  );
  assert.deepEqual(
    received.find(({ digest }) => digest === expected.digest),
    expected,
  );
});

test('a seed fails if a layer sends an invalid message', () => {
  const broken = layerThatRuns(sync('digest: 5'));
  const { violation } = run(generateScheduleFor({}, 1, 3, 5), { leases: false, broken });
  assert.match(violation?.why ?? '', /reject the message.*invalid digest/);
});
