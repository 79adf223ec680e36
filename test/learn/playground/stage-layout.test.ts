/** Tests the layout of the playground's stage: no element overlaps another. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { suite, test } from 'node:test';
import { listFiles } from '../../../src/io/cli/list-files.ts';
import type { Membership, ServerSnapshot } from '../../../src/learn/playground/cluster-snapshot.ts';
import {
  exampleMembershipChange,
  formatServerStatus,
  possibleMembershipChanges,
} from '../../../src/learn/playground/labels.ts';
import { Lesson } from '../../../src/learn/playground/lesson.ts';
import { firstDeliveredMessage } from '../../../src/learn/playground/lesson-commands.ts';
import { toSceneMessage } from '../../../src/learn/playground/message-labels.ts';
import { buildScene } from '../../../src/learn/playground/scene-of-run.ts';
import {
  layOutMessageStacks,
  type StackLayout,
} from '../../../src/learn/playground/stage/message-stacks.ts';
import {
  formatSceneMessage,
  type SceneMessage,
} from '../../../src/learn/playground/stage/scene.ts';
import { layOutScene, sceneArea } from '../../../src/learn/playground/stage/scene-layout.ts';
import type { StorySession } from '../../../src/learn/playground/story-session.ts';
import {
  type Box,
  cardSize,
  placeCards,
  placeMenu,
  type Size,
} from '../../../src/learn/playground/ui/geometry.ts';
import type { Message } from '../../../src/messages.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { quickSample } from '../../support/extent.ts';
import { projectUrl } from '../../support/project.ts';
import { doAll, sessionAfterCommands } from '../../support/replayed-story.ts';

/** Stage sizes for windows of 1280×720 and 1440×900, a phone of 360×640, and a smaller one. */
const STAGES: readonly Size[] = [
  { width: 515, height: 455 },
  { width: 590, height: 610 },
  { width: 360, height: 520 },
  { width: 400, height: 340 },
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

/** Lays out a random stage, and returns its named boxes. */
function layOutRandomStage(stage: Size, servers: number, flightCount: number, seed: number) {
  const { uids, flights, cuts } = randomTraffic(servers, flightCount, seed);
  const { width, height } = cardSize(servers, stage);
  const centres = placeCards(uids, stage, { width, height });
  const layout = layOutMessageStacks(flights, cuts, centres, { width, height }, stage);
  const cards = [...centres].map(([uid, at]) => ({ name: uid, ...at, width, height }));
  return { cards, layout, labels: labelBoxes(layout), flights };
}

function labelBoxes({
  stacks,
  overflow,
  cuts,
}: StackLayout): readonly (Box & { readonly name: string })[] {
  return [
    ...stacks.map((stack) => ({ ...stack, name: `stack ${stack.from}${stack.to}` })),
    ...(overflow === null ? [] : [{ ...overflow.at, name: 'overflow' }]),
    ...[...cuts].map(([ends, box]) => ({ ...box, name: `cut ${ends}` })),
  ];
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
          const { cards, layout, labels, flights } = layOutRandomStage(
            stage,
            servers,
            messageCount,
            messageCount,
          );
          assertNoOverlap([...cards, ...labels], stage);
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
    for (const stage of STAGES.slice(0, 3)) {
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

  test('keeps a menu inside the view, and clear of servers if possible', () => {
    const menu = { width: 246, height: 122 };
    for (const stage of STAGES) {
      const { cards, layout } = layOutRandomStage(stage, 5, 6, 4);
      for (const owner of [...cards, ...layout.stacks]) {
        assertNoOverlap([{ ...placeMenu(menu, owner, cards, stage), name: 'menu' }], stage);
      }
    }
    const stage = { width: 800, height: 600 };
    const owner = { x: 400, y: 300, width: 130, height: 26 };
    const size = { width: 178, height: 132 };
    const below = { x: 400, y: 400, ...size };
    const above = { x: 400, y: 200, ...size };
    const right = { x: 600, y: 300, ...size };
    const sideOf = (cards: readonly Box[]) => {
      const { x, y } = placeMenu(menu, owner, cards, stage);
      return [Math.sign(x - owner.x), Math.sign(y - owner.y)];
    };
    assert.deepEqual(sideOf([]), [0, 1]);
    assert.deepEqual(sideOf([below]), [0, -1]);
    assert.deepEqual(sideOf([below, above]), [1, 0]);
    assert.deepEqual(sideOf([below, above, right]), [-1, 0]);
  });

  test('labels a message with its sender and its receiver', () => {
    const flight = { from: 'A', to: 'B', seq: 1, message: buildMessage('accept', 'A'), name: '' };
    const message = toSceneMessage(flight);
    assert.equal(formatSceneMessage(message), 'A → B accept 12.A #12 "a rather long …"');
    assert.equal(formatSceneMessage(message, true), 'A → B accept 12.A');
  });
});

/** The size of a lesson's stage, by window size. */
const LESSON_STAGES = {
  '1440×900': { width: 756, height: 760 },
  '1440×900, with a font of 24 px': { width: 640, height: 460 },
  '1920×1080': { width: 775, height: 680 },
  '1280×720': { width: 676, height: 580 },
  'a tablet, 820×1180': { width: 820, height: 574 },
  'a phone, 390×844': { width: 390, height: 400 },
  'a phone held sideways, 844×390': { width: 544, height: 286 },
  'a small phone, 360×640': { width: 360, height: 290 },
};

suite('The cluster view of each lesson', () => {
  const directory = projectUrl('test/stories/lessons/');
  /** The scene after each step of each lesson. */
  const scenes = listFiles(directory, '.txt').flatMap((file) => {
    const lesson = new Lesson(readFileSync(new URL(file, directory), 'utf8'));
    return Array.from({ length: lesson.stepCount + 1 }, (_, pressed) => {
      lesson.goTo(pressed);
      const { session, nextCommands } = lesson;
      const scene = buildScene(session, firstDeliveredMessage(nextCommands, session.stage));
      assert.ok(scene !== null);
      return { where: `${file}:${pressed}`, scene };
    });
  });

  for (const [screen, stage] of Object.entries(LESSON_STAGES)) {
    test(`fits without overlaps on this screen: ${screen}`, () => {
      for (const { where, scene } of scenes) {
        const area = sceneArea(scene, stage, 'calm');
        const { cards, nextMessage } = layOutScene(scene, area, 'calm');
        assert.equal(nextMessage?.message.name ?? null, scene.next, where);
        const boxes = [...cards].map(([name, card]) => ({ name, ...card }));
        const next = nextMessage === null ? [] : [{ ...nextMessage, name: 'the next message' }];
        assertNoOverlap([...boxes, ...next], area, where);
      }
    });
  }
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

  test('the status of a server shows if it is non-voting, removed or not a member', () => {
    const card = findCard(startCluster(), 'A');
    const status = (membership: Membership, condition: ServerSnapshot['condition']) =>
      formatServerStatus({ ...card, membership, condition }, 3);
    assert.equal(status('voting', 'running'), 'idle');
    assert.equal(status('passive', 'running'), 'no vote');
    assert.equal(status('unknown', 'running'), 'non-member');
    assert.equal(status('removed', 'down'), 'down, removed');
    assert.equal(status('unknown', 'absent'), 'not started, non-member');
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
