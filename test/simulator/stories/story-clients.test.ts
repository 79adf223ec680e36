/** Tests that the answers to the clients of a story are checked for linearizability. */
import assert from 'node:assert/strict';
import { suite, type TestContext, test } from 'node:test';
import { contradictedEvents } from '../../../src/learn/playground/contradiction.ts';
import { StoryClients } from '../../../src/simulator/stories/clients.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { SearchBudget, STORY_WORK } from '../../../src/trace/checker/search-budget.ts';
import { assertBreakYieldsStory } from '../../support/break-story.ts';

/** "hello" is chosen, but C has not heard of it. */
const CHOSEN = `
cluster A B C

BREAK

start A B C

deliver all

request A c1 hello

deliver A->B prepare

deliver B->A promise

deliver A->B accept

deliver B->A accepted
`;

function runStoryWith(breakName: string | null, ...commands: readonly string[]) {
  const rule = breakName === null ? '' : `break ${breakName}\n\n`;
  const prefix = CHOSEN.trim().replace('BREAK\n\n', rule);
  return executeStory(`${prefix}\n\n${commands.join('\n\n')}\n`);
}

suite('The linearizability check of a story', () => {
  test('reports a violation if a read returns a stale value as current', () => {
    const { violations, text, events } = runStoryWith('stale-reads', 'read C c2');
    assert.equal(violations[0]?.invariant, 9);
    assert.match(text, /✗ violates 9\. .* After that, client c2 read that there is no value/);
    const conflicting = contradictedEvents(violations[0] as never, events);
    assert.deepEqual(
      conflicting.map(({ event, server }) => `${event} ${server}`),
      ['reply A', 'reply C'],
    );
  });

  test('accepts a stale local read, and a read of the current value', () => {
    assert.deepEqual(runStoryWith('stale-reads', 'read C c2 locally').violations, []);
    assert.deepEqual(runStoryWith('stale-reads', 'read A c2').violations, []);
    assert.deepEqual(runStoryWith(null, 'read C c2', 'deliver all').violations, []);
  });

  test('allows a submitted value to take effect at any later time', () => {
    const { violations } = runStoryWith(
      'stale-reads',
      'submit C fired',
      'deliver all',
      'read A c2',
    );
    assert.deepEqual(violations, []);
  });
});

/** The clients of a store, whose answers the test supplies. */
function createStoreClients() {
  const contradictions: string[] = [];
  const clients = new StoryClients(
    () => 0,
    (why) => contradictions.push(why),
    true,
  );
  /** Sends a command or a `get`, and returns a function that answers it. */
  const send = (client: string, line: string) => {
    const requestId = clients.requestId(client, null);
    const common = { requestId, instanceNumber: 1 };
    if (line.startsWith('get ')) {
      clients.recordRequest(client, { type: 'quorum_query', requestId, query: line });
      return (found: string) => clients.recordReply({ type: 'found', ...common, found } as never);
    }
    clients.recordRequest(client, { type: 'request', requestId, value: line });
    return (answer: string) => clients.recordReply({ type: 'answered', ...common, answer });
  };
  return { clients, contradictions, send };
}

/** Returns a function that tells how much work all searches have done since. */
function countWork(t: TestContext): () => number {
  let work = 0;
  const { spend } = SearchBudget.prototype;
  t.after(() => Object.assign(SearchBudget.prototype, { spend }));
  SearchBudget.prototype.spend = function (amount) {
    work += amount;
    spend.call(this, amount);
  };
  return () => work;
}

suite('The linearizability check of a story with a store', () => {
  test('accepts a value that looks like the result of a command', () => {
    const lines = ['cluster A of stores', 'start A'];
    for (const value of ['ok, as agreed', 'ok', 'there is no such key', '']) {
      lines.push(`request A c1 set k "${value}"`, 'query A c1 get k', 'deliver all');
    }
    assert.deepEqual(executeStory(lines.join('\n')).violations, []);
  });

  test('does not search earlier answers again, and still finds a stale read', (t) => {
    const work = countWork(t);
    const { contradictions, send } = createStoreClients();
    for (let n = 1; n <= 8; n += 1) send(`a${n}`, `add n ${n}`);
    send('c1', 'get n')('36');
    const firstWork = work();
    for (let count = 0; count < 20; count += 1) send('c1', 'get n')('36');
    send('c1', 'get n')('28');
    assert.ok(work() < 2 * firstWork, `${work()} after ${firstWork}`);
    assert.match(contradictions.join(), /^for key "n", the answer "28" [^,]*$/);
  });

  test('searches again from the call of an operation that is answered late', () => {
    const { contradictions, send } = createStoreClients();
    const [answerRead, answerAddition] = [send('c2', 'get n'), send('c3', 'add n 1')];
    send('c1', 'add n 2')('3');
    answerRead('1');
    answerAddition('1');
    assert.deepEqual(contradictions, []);
  });

  test('keeps an assigned `whyUndecided` until the next check', () => {
    const { clients, send } = createStoreClients();
    clients.whyUndecided = 'my reason';
    assert.equal(clients.whyUndecided, 'my reason');
    send('c1', 'set k v')('ok');
    assert.equal(clients.whyUndecided, null);
  });

  test('shares one budget among all undecided keys, and still finds stale reads', (t) => {
    const work = countWork(t);
    const { clients, contradictions, send } = createStoreClients();
    const additions = Array.from({ length: 16 }, (_, n) => send(`a${n}`, `add n ${n + 1}`));
    for (let count = 0; count < 5; count += 1) send('c1', 'get n')('136');
    const others = Array.from({ length: 16 }, (_, n) => send(`b${n}`, `add m ${n + 1}`));
    send('c1', 'get m')('136');
    send('c1', 'set k new')('ok');
    assert.match(`${clients.whyUndecided}`, /history of key "n" and key "m" is .* have no answer/);
    assert.ok(work() < 1.5 * STORY_WORK, `${work()}`);

    send('c1', 'get k')('old');
    for (const answers of [additions, others])
      for (const [n, answer] of answers.entries()) answer(`${((n + 1) * (n + 2)) / 2}`);
    assert.equal(clients.whyUndecided, null);
    send('c1', 'get n')('120');
    assert.deepEqual(
      contradictions.map((why) => why.split(',')[0]),
      ['for key "k"', 'for key "n"'],
    );
  });
});

test('a violation found by the simulator can be turned into a story', () => {
  assertBreakYieldsStory('forgotten-promise');
});
