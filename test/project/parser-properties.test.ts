/**
 * Property tests for the parsers. Each reads back what was written, and answers damaged input with
 * an error of its own, never with a `TypeError` or the like from deep inside.
 *
 * The seed is fixed, so that a failure can be repeated. To search further:
 * run this file with `PROPERTY_SEED=2 PROPERTY_SCALE=20` in the environment.
 */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import fc, { type Arbitrary } from 'fast-check';
import { EMPTY_CHAIN } from '../../src/chain.ts';
import { Failure } from '../../src/io/cli/failure.ts';
import { formatAddress, parseCluster } from '../../src/io/cluster.ts';
import { parseClusterText } from '../../src/io/cluster-file.ts';
import { JsonStateFile, parseStateFile } from '../../src/io/disk/json-state-file.ts';
import { readTraces } from '../../src/io/trace-files/read-traces.ts';
import { parseScript } from '../../src/learn/playground/script.ts';
import { parseFragment } from '../../src/learn/playground/share.ts';
import type { Message } from '../../src/messages.ts';
import {
  escapeStoryLine,
  escapeStoryValue,
  unescapeStoryValue,
} from '../../src/simulator/stories/escaping.ts';
import { executeStory } from '../../src/simulator/stories/story.ts';
import { formatVerdict } from '../../src/simulator/stories/verdict.ts';
import { readServerState, type ServerState, stateAfterDiskLoss } from '../../src/state.ts';
import { Journal } from '../../src/store/journal/journal.ts';
import { filler } from '../../src/store/journal/journal-lines.ts';
import { combineDigests, SnapshotReader, SnapshotWriter } from '../../src/store/log/snapshot.ts';
import { KeyValue } from '../../src/store/machine/key-value.ts';
import { MAX_ANSWER_LENGTH, quoteWord, splitWords } from '../../src/store/machine/state-machine.ts';
import { digestOf } from '../../src/store/messages/links.ts';
import { decodeDatagram, encodeDatagram } from '../../src/trace/all-datagrams.ts';
import { buildDiagram, findFirstViolations } from '../../src/trace/diagram/diagram.ts';
import { renderMermaid } from '../../src/trace/diagram/mermaid.ts';
import { encodeTraceLine } from '../../src/trace/format.ts';
import { printable } from '../../src/trace/printable.ts';
import { ANY_UID } from '../../src/validation/shapes.ts';
import { eventsOfStory } from '../support/diagram-inputs.ts';
import { quickOrLong } from '../support/extent.ts';
import {
  data,
  storeCommand,
  storeQuery,
  text,
  throughJson,
  withDamagedField,
  withTypo,
} from '../support/generators.ts';
import { encodeStoryFragment } from '../support/playground-state.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { PROJECT } from '../support/project.ts';

const SEED = Number(process.env['PROPERTY_SEED'] ?? 1);
const SCALE = Number(process.env['PROPERTY_SCALE'] ?? quickOrLong(0.2, 1));
const UIDS = ['A', 'B', 'C'];

/** Asserts that `check` does not throw for `runs` generated inputs. */
function forAll<T>(runs: number, inputs: Arbitrary<T>, check: (input: T) => unknown) {
  const property = fc.asyncProperty(inputs, async (input) => void (await check(input)));
  return fc.assert(property, { seed: SEED, numRuns: Math.ceil(runs * SCALE) });
}

/** Asserts that `parse` throws only its own errors, and that it does so for some of the inputs. */
async function assertFailsCleanly<T>(
  runs: number,
  inputs: Arbitrary<T>,
  parse: (input: T) => unknown,
) {
  let refusals = 0;
  await forAll(runs, inputs, async (input) => {
    try {
      await parse(input);
    } catch (error) {
      if (!isOwnError(error)) throw error;
      refusals += 1;
    }
  });
  assert.ok(refusals > 0, 'no input was damaged enough to be refused');
}

/** Checks that an error was thrown on purpose, and does not wrap a runtime error. */
function isOwnError(error: unknown): boolean {
  const runtimeErrors = [TypeError, RangeError, SyntaxError, ReferenceError, URIError];
  if (!(error instanceof Error) || error instanceof assert.AssertionError) return false;
  if (runtimeErrors.some((kind) => error instanceof kind)) return false;
  return error.cause === undefined || isOwnError(error.cause);
}

suite('Datagrams', () => {
  /** Returns one message of each shape found in a story from each part of the book. */
  const samples = (): Message[] => {
    const stories = ['02-duel', '52-a-server-joins', '72-the-owner-dies-with-the-news'];
    const messages = stories.flatMap(eventsOfStory).flatMap((event) => {
      return 'message' in event ? [throughJson(event.message)] : [];
    });
    const shapeOf = (message: Message) => message.type + JSON.stringify(message).match(/"\w+":/g);
    return [...new Map(messages.map((message) => [shapeOf(message), message])).values()];
  };

  test('decodeDatagram returns the message that was encoded', () => {
    const proposals = text.map((value): Message => ({ type: 'propose', value }));
    const messages = fc.oneof(proposals, fc.constantFrom(...samples()));
    return forAll(200, fc.tuple(fc.nat(), messages), ([seq, message]) => {
      assert.deepEqual(decodeDatagram(encodeDatagram(seq, message), ANY_UID), { seq, message });
    });
  });

  test('decodeDatagram never throws, and explains a rejection in short, printable text', () => {
    const messages = samples();
    const texts = fc.oneof(
      withDamagedField(messages).map((message) => JSON.stringify(message)),
      withTypo(messages.map((message) => JSON.stringify(message))),
    );
    const datagrams = fc.oneof(fc.uint8Array(), { weight: 5, arbitrary: texts.map(Buffer.from) });
    return forAll(1_000, datagrams, (bytes) => {
      const decoded = decodeDatagram(bytes, ANY_UID);
      if ('message' in decoded) return;
      assert.match(decoded.rejected, /^(?=.{1,150}$).*: (?:expected|did you mean) /u);
      assert.equal(decoded.rejected, printable(decoded.rejected));
    });
  });
});

const STATE: ServerState = {
  ...stateAfterDiskLoss('A', UIDS),
  votesFrom: 1,
  promisedId: { number: 3, uid: 'B' },
  acceptedId: { number: 2, uid: 'C' },
  acceptedValue: { update: 'x', id: 'C-0123abcd-1' },
  latestUpdateIds: { B: 'B-0123abcd-7' },
  requests: [{ client: '0123456789abcdef', number: 1, instanceNumber: 1 }],
};

suite('State files', () => {
  test('JsonStateFile loads the state that it saved', (t) => {
    const file = new JsonStateFile(temporaryDirectory(t), 'A');
    return forAll(10, text, (currentValue) => {
      file.save({ ...STATE, currentValue });
      assert.deepEqual(readServerState(file.load(), 'A', UIDS), { ...STATE, currentValue });
    });
  });

  test('a damaged state file is parsed, or rejected with a clean error', () => {
    const stored = { ...STATE, version: 1 };
    const files = fc.oneof(
      withDamagedField([stored]).map((state) => JSON.stringify(state)),
      withTypo([JSON.stringify(stored)]),
    );
    return assertFailsCleanly(500, files, (file) => {
      readServerState(parseStateFile(Buffer.from(file)).state, 'A', UIDS);
    });
  });
});

suite('Journals', () => {
  const histories = fc
    .array(data, { minLength: 1, maxLength: 6 })
    .map((items) => items.map((layerState): ServerState => ({ ...STATE, kept: layerState })));
  const load = (bytes: Uint8Array) => throughJson(new Journal().load(bytes).state);

  /** Saves the states, and returns the contents of the journal file after each save. */
  function filesAfter(states: readonly ServerState[], journal = new Journal()): Buffer[] {
    let file = Buffer.alloc(0);
    let compactedFile = Buffer.alloc(0);
    return states.map((state) => {
      const { line, piece } = journal.save(state);
      if (line !== null) file = Buffer.concat([file, line]);
      if (piece?.isFirst) compactedFile = Buffer.alloc(0);
      if (piece !== null) compactedFile = Buffer.concat([compactedFile, piece.bytes]);
      if (piece?.isLast) file = compactedFile;
      return Buffer.concat([file, filler(20)]);
    });
  }

  test('Journal loads the latest state, also while it is being compacted', () => {
    const limits = fc.tuple(fc.integer({ min: 1, max: 2_000 }), fc.integer({ min: 16, max: 500 }));
    return forAll(60, fc.tuple(histories, limits), ([states, [limitBytes, pieceBytes]]) => {
      assert.deepEqual(filesAfter(states, new Journal(limitBytes, pieceBytes)).map(load), states);
    });
  });

  test('a journal with a flipped bit is refused, or still loads the latest state', () =>
    assertFailsCleanly(150, fc.tuple(histories, fc.nat(), fc.nat(7)), ([states, pick, bit]) => {
      const file = filesAfter(states).at(-1) as Buffer;
      const offset = pick % file.length;
      file.writeUInt8(file.readUInt8(offset) ^ (1 << bit), offset);
      assert.deepEqual(load(file), states.at(-1));
    }));

  test('a truncated journal is refused, or still loads the latest state', () =>
    assertFailsCleanly(150, fc.tuple(histories, fc.nat()), ([states, pick]) => {
      const file = filesAfter(states).at(-1) as Buffer;
      assert.deepEqual(load(file.subarray(0, pick % file.length)), states.at(-1));
    }));
});

const commands = fc.array(storeCommand, { maxLength: 8 });

function storeAfter(lines: readonly string[]): KeyValue {
  const store = new KeyValue();
  for (const [index, line] of lines.entries()) store.apply(line, index + 1);
  return store;
}

suite('Store commands', () => {
  test('quoted words are parsed back to the originals', () =>
    forAll(200, fc.array(text), (words) => {
      assert.deepEqual(splitWords(words.map(quoteWord).join(' ')), words);
    }));

  test('any command gets a short answer, and an invalid one changes nothing', () =>
    forAll(200, fc.tuple(commands, storeCommand), ([before, line]) => {
      const store = storeAfter(before);
      const { digest } = store;
      const validationError = store.validateCommand(line);
      assert.ok(store.apply(line, before.length + 1).length <= MAX_ANSWER_LENGTH);
      if (validationError !== null) assert.equal(store.digest, digest);
    }));

  test('no query throws or changes the store', () =>
    forAll(100, fc.tuple(commands, storeQuery), ([before, line]) => {
      const store = storeAfter(before);
      const { digest } = store;
      store.validateQuery(line);
      store.query(line);
      assert.equal(store.digest, digest);
    }));
});

suite('Snapshots', () => {
  function snapshotOf(store: KeyValue, partLength: number): readonly string[] {
    const digest = combineDigests(digestOf(EMPTY_CHAIN), store.digest);
    const head = { instanceNumber: 20, chain: EMPTY_CHAIN, digest };
    const writer = new SnapshotWriter({ head, pieces: store.snapshot() }, partLength);
    return writer.write(Number.POSITIVE_INFINITY)?.parts ?? [];
  }

  function restore(parts: readonly string[]): KeyValue {
    const store = new KeyValue();
    const reader = new SnapshotReader(UIDS, {
      add: (piece) => store.restore(piece),
      get digest() {
        return store.digest;
      },
      use: () => assert.fail('SnapshotReader must not install the state'),
    });
    for (const part of parts) reader.add(part);
    reader.end();
    return store;
  }

  test('SnapshotReader restores the store, whatever the length of the parts', () =>
    forAll(80, fc.tuple(commands, fc.integer({ min: 1, max: 200 })), ([lines, partLength]) => {
      const store = storeAfter(lines);
      assert.deepEqual(
        [...restore(snapshotOf(store, partLength)).snapshot()],
        [...store.snapshot()],
      );
    }));

  test('a damaged snapshot is restored, or rejected with a clean error', () => {
    const snapshotText = snapshotOf(storeAfter(['set a 1', 'lock b me 5000', 'set c €']), 999).join(
      '',
    );
    const lines: unknown[] = snapshotText
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    const damaged = withDamagedField([lines]).map((items) => {
      return items.map((line) => `${JSON.stringify(line)}\n`).join('');
    });
    return assertFailsCleanly(300, fc.oneof(damaged, withTypo([snapshotText])), (part) =>
      restore([part]),
    );
  });
});

suite('Cluster files', () => {
  test('parseCluster reads the addresses that formatAddress writes', () => {
    const hosts = fc.oneof(
      fc.tuple(fc.nat(255), fc.nat(255)).map(([a, b]) => `10.0.${a}.${b}`),
      fc.nat(0xffff).map((group) => `[FD00:0:0::${group.toString(16)}]`),
      fc.stringMatching(/^[a-zA-Z][a-z0-9-]{0,8}\.example$/),
    );
    return forAll(100, fc.tuple(hosts, fc.integer({ min: 1, max: 65_535 })), ([host, port]) => {
      const cluster = parseCluster({ A: `${host}:${port}` });
      const written = [...cluster].map(([uid, address]) => [uid, formatAddress(address)]);
      assert.deepEqual(parseCluster(Object.fromEntries(written)), cluster);
      assert.equal(cluster.get('A')?.port, port);
    });
  });

  test('a damaged cluster file is parsed, or rejected with a clean error', () => {
    const cluster = { version: 1, A: '10.0.0.1:1', B: '[fd00::2]:2', C: 'c.example:3' };
    const files = fc.oneof(
      withDamagedField([cluster]).map((damaged) => JSON.stringify(damaged)),
      withTypo([JSON.stringify(cluster, null, 2)]),
    );
    return assertFailsCleanly(400, files, parseClusterText);
  });
});

/** Returns the first commands of a few stories, without their output. */
function scripts(): string[] {
  return ['05-laggard', '26-cuts', '50-power-cut', '55-two-changes-at-once'].map((name) => {
    const story = readFileSync(join(PROJECT, 'test', 'stories', `${name}.txt`), 'utf8');
    const items = parseScript(story).filter(({ kind }) => kind === 'command');
    return items
      .slice(0, 7)
      .map((item) => item.text)
      .join('\n');
  });
}

suite('Stories', () => {
  test('a value written into a story command is parsed back unchanged', () =>
    forAll(300, text, (value) =>
      assert.equal(unescapeStoryValue(escapeStoryLine(escapeStoryValue(value))), value),
    ));

  test('a damaged story is refused, or its transcript replays without a difference', () => {
    const typo = fc.oneof(text, fc.constantFrom('', 'Z', ' B', ' 0', '->', '\n', '\nshow\n'));
    return assertFailsCleanly(100, withTypo(scripts(), typo), (story) => {
      const transcript = executeStory(story);
      const replay = executeStory(transcript.text);
      assert.equal(replay.text, transcript.text);
      if (transcript.violations.length === 0) assert.deepEqual(formatVerdict(replay), []);
    });
  });
});

suite('Playground URLs', () => {
  test('a shared story is parsed back from its URL fragment', () =>
    forAll(20, text, async (comment) => {
      const story = `# ${comment}\ncluster A`;
      assert.deepEqual(await parseFragment(await encodeStoryFragment(story)), {
        kind: 'story',
        text: story,
      });
    }));

  test('a damaged URL is parsed, or rejected with a clean error', async () => {
    const fragments = [
      await encodeStoryFragment('cluster A B\nstart A B'),
      'lesson=orphan',
      'goal=duel',
    ];
    const typo = fc.oneof(text, fc.constantFrom('', 'A', '_', '=', '%3D', '%'));
    await assertFailsCleanly(60, withTypo(fragments, typo), parseFragment);
  });
});

suite('Traces', () => {
  const eventsFor = (value: string) => {
    const story = `cluster A B\nstart A B\nrequest A c1 x${escapeStoryValue(value)}\ndeliver all`;
    return throughJson(executeStory(story).events);
  };

  test('readTraces returns the events that were written', (t) => {
    const path = join(temporaryDirectory(t), 'run.ndjson');
    return forAll(15, text, (value) => {
      const events = eventsFor(value);
      writeFileSync(path, events.map(encodeTraceLine).join(''));
      assert.deepEqual(readTraces([path]).events, events);
    });
  });

  test('a damaged trace can still be checked and drawn, or the error names its file', (t) => {
    const path = join(temporaryDirectory(t), 'run.ndjson');
    const events = eventsFor('');
    const asLines = (items: readonly unknown[]) =>
      items.map((event) => `${JSON.stringify(event)}\n`).join('');
    const files = fc.oneof(withDamagedField([events]).map(asLines), withTypo([asLines(events)]));
    return assertFailsCleanly(100, files, (file) => {
      writeFileSync(path, file);
      try {
        const { events, uids, traced } = readTraces([path]);
        const violations = findFirstViolations(events, uids, traced);
        renderMermaid(buildDiagram(events, { uids, traced, violations }), { from: 1, to: 99 });
      } catch (error) {
        assert.ok(error instanceof Failure && error.message.includes(path), `${error}`);
        throw error;
      }
    });
  });
});
