/** Tests the layout of the playground's stage: no element overlaps another. */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { ServerSnapshot } from '../../../src/learn/playground/cluster-snapshot.ts';
import {
  exampleMembershipChange,
  possibleMembershipChanges,
} from '../../../src/learn/playground/labels.ts';
import { toSceneMessage } from '../../../src/learn/playground/message-labels.ts';
import { buildScene } from '../../../src/learn/playground/scene-of-run.ts';
import {
  EMPTY_SCENE,
  formatSceneMessage,
  IDLE_SERVER,
  type SceneMessage,
} from '../../../src/learn/playground/stage/scene.ts';
import {
  type Density,
  layOutScene,
  planScene,
} from '../../../src/learn/playground/stage/scene-layout.ts';
import type { StorySession } from '../../../src/learn/playground/story-session.ts';
import type { Box, Size } from '../../../src/learn/playground/ui/geometry.ts';
import type { Message } from '../../../src/messages.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { quickSample } from '../../support/extent.ts';
import { doAll, sessionAfterCommands } from '../../support/replayed-story.ts';

/** Stage sizes for two windows, a phone held sideways, and one held upright. */
const STAGES: readonly Size[] = [
  { width: 515, height: 455 },
  { width: 590, height: 610 },
  { width: 400, height: 200 },
  { width: 360, height: 150 },
];
const SERVER_COUNTS = [1, 2, 3, 4, 5, 6, 7, 8, 9];

function uidsOf(servers: number): readonly string[] {
  return [...'ABCDEFGHI'].slice(0, servers);
}

/** Builds a message with a proposal id. An `accept` carries a long value. */
function buildMessage(type: 'prepare' | 'nack' | 'accept', uid: string): Message {
  const common = { seq: 1, instanceNumber: 12, proposalId: { number: 12, uid } };
  if (type === 'prepare') return { type, ...common } as Message;
  if (type === 'nack')
    return { type, ...common, promisedProposalId: { number: 99, uid } } as Message;
  const proposalValue = { update: 'a rather long value', id: `${uid}-1` };
  return { type, ...common, proposalValue } as Message;
}

/** Generates random in-flight messages and cut connections. */
function randomTraffic(servers: number, flightCount: number, seed: number) {
  const random = new Random('stage', servers, seed);
  const uids = uidsOf(servers);
  const connections = uids.flatMap((a) => uids.filter((b) => b !== a).map((b) => [a, b] as const));
  const flights = Array.from(
    { length: connections.length === 0 ? 0 : flightCount },
    (_, seq): SceneMessage => {
      const [from, to] = random.pick(connections);
      const type = random.pick(['prepare', 'nack', 'accept'] as const);
      return toSceneMessage({
        from,
        to,
        seq,
        message: buildMessage(type, from),
        name: `${from}->${to} ${seq}`,
      });
    },
  );
  return { uids, flights, cuts: connections.filter(() => random.chance(0.2)) };
}

/** Lays out a random stage with cards of random heights, and returns its named boxes. */
function layOutRandomStage(
  room: Size,
  servers: number,
  flightCount: number,
  seed: number,
  density: Density = 'full',
) {
  const { uids, flights, cuts } = randomTraffic(servers, flightCount, seed);
  const scene = {
    ...EMPTY_SCENE,
    servers: uids.map((uid) => ({ ...IDLE_SERVER, uid, headline: '' })),
    messages: flights,
    next: flights[0]?.name ?? null,
    cuts,
  };
  const random = new Random('heights', seed);
  const cardHeights = uids.map(() => 45 + random.below(50));
  const plan = planScene(servers, room, density);
  const layout = layOutScene(scene, plan, { room, cardHeights, messageHeight: 38 });
  const { stacks, overflow, markers, nextMessage } = layout;
  const labels = [...stacks, ...markers, ...layout.cuts.values(), overflow?.at, nextMessage]
    .flatMap((box) => box ?? [])
    .map((box, index) => ({ ...box, name: `label ${index}` }));
  const cards = [...layout.cards].map(([name, box]) => ({ name, ...box }));
  return { cards, layout, labels, flights, plan };
}

/** Asserts that all boxes are inside the stage, and that no two overlap. */
function assertNoOverlap(
  boxes: readonly (Box & { readonly name: string })[],
  stage: Size,
  where = '',
) {
  for (const [index, box] of boxes.entries()) {
    const halfWidth = box.width / 2;
    const halfHeight = box.height / 2;
    const isInside =
      box.x >= halfWidth &&
      box.x <= stage.width - halfWidth &&
      box.y >= halfHeight &&
      box.y <= stage.height - halfHeight;
    assert.ok(isInside, `${where}: ${box.name} is not on the stage`);
    for (const other of boxes.slice(0, index)) {
      const isApart =
        Math.abs(box.x - other.x) >= halfWidth + other.width / 2 ||
        Math.abs(box.y - other.y) >= halfHeight + other.height / 2;
      assert.ok(isApart, `${where}: ${box.name} overlaps ${other.name}`);
    }
  }
}

suite('The layout of the cluster view in the playground', () => {
  for (const servers of quickSample(SERVER_COUNTS, 4)) {
    test(`fits ${servers} servers without overlaps, and accounts for every message`, () => {
      for (const stage of STAGES) {
        for (const messageCount of [3, 20, 100]) {
          const { cards, layout, labels, flights, plan } = layOutRandomStage(
            stage,
            servers,
            messageCount,
            messageCount,
          );
          assertNoOverlap([...cards, ...labels], layout);
          assert.ok(
            layout.height <= Math.max(stage.height, 85 * servers + 40),
            `${layout.height} px`,
          );
          if (plan.messages === 'tray') continue; // the tray lists the messages
          // Each message is shown, counted in its pile, or counted among the others.
          const inStacks = layout.stacks.flatMap(({ shown, rest }) => [...shown, ...rest]);
          const all = [...inStacks, ...(layout.overflow?.messages ?? [])].map(({ name }) => name);
          assert.deepEqual(all.toSorted(), flights.map(({ name }) => name).toSorted());
        }
      }
    });
  }

  test('shows every message with its contents if there is room', () => {
    const { layout } = layOutRandomStage(STAGES[0] as Size, 3, 4, 1);
    assert.deepEqual([layout.isBrief, layout.overflow], [false, null]);
    assert.ok(layout.stacks.every(({ rest }) => rest.length === 0));
  });

  test('shows the oldest message between each pair of servers in a cluster of three', () => {
    for (const stage of STAGES.slice(0, 2)) {
      const { layout, flights } = layOutRandomStage(stage, 3, 60, 2);
      assert.equal(layout.overflow, null);
      for (const { from, to, shown } of layout.stacks) {
        const oldest = flights.find((flight) => flight.from === from && flight.to === to);
        assert.equal(shown[0], oldest);
      }
    }
  });

  test('draws a message midway between its sender and receiver if there is room', () => {
    const { cards, layout } = layOutRandomStage(STAGES[1] as Size, 3, 1, 3);
    const [stack] = layout.stacks;
    const from = cards.find(({ name }) => name === stack?.from);
    const to = cards.find(({ name }) => name === stack?.to);
    assert.ok(stack !== undefined && from !== undefined && to !== undefined);
    const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
    assert.ok(Math.hypot(stack.x - middle.x, stack.y - middle.y) < 120);
  });

  test('grows a calm stage until the next message fits between the cards', () => {
    for (const stage of STAGES) {
      for (const seed of [1, 2, 3, 4, 5, 6]) {
        const { cards, labels, layout } = layOutRandomStage(stage, 3, 4, seed, 'calm');
        assert.ok(layout.nextMessage !== null);
        assertNoOverlap([...cards, ...labels], layout);
      }
    }
  });

  test('labels a message with its sender and its receiver', () => {
    const flight = { from: 'A', to: 'B', seq: 1, message: buildMessage('accept', 'A'), name: '' };
    const message = toSceneMessage(flight);
    assert.equal(formatSceneMessage(message), 'A → B accept 12.A #12 "a rather long …"');
    assert.equal(formatSceneMessage(message, true), 'A → B accept 12.A');
  });
});

suite('Membership in the cluster view of the playground', () => {
  function startCluster(): StorySession {
    return sessionAfterCommands(
      'cluster A B C D with members A B C',
      'start A B C D',
      'deliver all',
    );
  }

  function findCard({ stage }: StorySession, uid: string): ServerSnapshot {
    const card = stage?.servers.find((candidate) => candidate.uid === uid);
    assert.ok(card !== undefined);
    return card;
  }

  test('the card of a server says if it is removed, or not a member', () => {
    const session = doAll(startCluster(), 'change A c1 remove C', 'deliver all');
    const headlines = buildScene(session, null)?.servers.map(({ headline }) => headline);
    assert.deepEqual(headlines, ['ready', 'ready', 'is removed', 'is no member']);
  });

  test('membership changes are sent to the master, if there is one', () => {
    const session = sessionAfterCommands(
      'cluster A B C D with leases with members A B C',
      'start A B C D',
    );
    doAll(session, 'deliver all', 'wait 600', 'deliver all');
    assert.ok(session.stage !== null);
    const master = session.stage.servers.find(({ isMaster }) => isMaster)?.uid ?? '';
    assert.ok(/^[BC]$/.test(master), `A would be asked anyway, not ${master}`);
    const changes = possibleMembershipChanges(session.stage, findCard(session, 'D'));
    for (const { command } of changes) assert.match(command, new RegExp(`^change ${master} c4 `));
    assert.match(exampleMembershipChange(session.stage), new RegExp(`^change ${master} c4 `));
  });

  test('the suggested membership change names only servers of the current cluster', () => {
    const runExampleChange = (cluster: string) => {
      const uids = cluster.split(' with')[0] ?? '';
      const session = sessionAfterCommands(`cluster ${cluster}`, `start ${uids}`);
      assert.ok(session.stage !== null);
      const command = exampleMembershipChange(session.stage);
      session.execute(command);
      return command;
    };
    assert.equal(
      runExampleChange('A B C D E with members A B C'),
      'change A c4 remove B C, vote D E',
    );
    assert.equal(
      runExampleChange('A B C D E with members D E'),
      'change D c4 remove D E, vote A B C',
    );
    assert.equal(runExampleChange('A B C with members A B C'), 'change A c4 remove C');
  });

  test('a server’s menu can add it to the cluster, make it a voter, and remove it', () => {
    const session = startCluster();
    const change = (label: RegExp) => {
      assert.ok(session.stage !== null);
      const changes = possibleMembershipChanges(session.stage, findCard(session, 'D'));
      const found = changes.find((candidate) => label.test(candidate.label));
      assert.ok(
        found !== undefined,
        `${label} of ${changes.map((candidate) => candidate.label).join(', ')}`,
      );
      doAll(session, found.command, 'deliver all', 'submit A news', 'deliver all');
    };
    change(/^Let it join \(client c4 asks A\)$/);
    assert.equal(findCard(session, 'D').membership, 'passive');
    change(/^Give it a vote/);
    assert.equal(findCard(session, 'D').membership, 'voting');
    change(/^Remove it/);
    assert.equal(findCard(session, 'D').membership, 'removed');
    assert.ok(session.stage !== null);
    assert.deepEqual(possibleMembershipChanges(session.stage, findCard(session, 'D')), []);
    assert.deepEqual(
      possibleMembershipChanges({ ...session.stage, hasMembers: false }, findCard(session, 'A')),
      [],
    );
  });
});
