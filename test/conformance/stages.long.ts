/** The stages accept correct servers, and name the bugs seeded into the one-file server. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Rule } from '../../src/learn/conformance/mistake.ts';
import { STAGES } from '../../src/learn/conformance/stages.ts';
import { formatResult } from '../../src/programs/conform/report.ts';
import { NO_COLOURS } from '../../src/trace/line.ts';
import { LISTINGS } from '../support/book.ts';
import { NEEDS_SH, skipOnWindows } from '../support/platform.ts';
import {
  client,
  nodeArgumentsFor,
  prepareCluster,
  startProgram,
  temporaryDirectory,
} from '../support/processes.ts';
import { PROJECT } from '../support/project.ts';
import { buildServer, type Edit, ONE_FILE_SERVER, runStageNumber, STARTER } from './servers.ts';

async function assertPasses(words: readonly string[], numbers: readonly number[]): Promise<void> {
  for (const number of numbers) {
    const result = await runStageNumber(number, words);
    assert.ok(result.mistake === null, formatResult(result, NO_COLOURS, PROJECT).join('\n'));
  }
}

const ALL_STAGES = STAGES.filter((stage) => 'run' in stage).map(({ number }) => number);
const IS_BELOW_PROMISE = 'compare(proposalId, state.promisedId) < 0';
const LOAD = "state = JSON.parse(fs.readFileSync(stateFile, 'utf8'))";

/** Each bug, the stage that finds it, the rule that the stage names, and the edit that seeds it. */
const BUGS: readonly (readonly [string, number, Rule, Edit])[] = [
  [
    'the acceptor accepts a proposal below its promise',
    2,
    'promise',
    [IS_BELOW_PROMISE, `!link && ${IS_BELOW_PROMISE}`],
  ],
  [
    'proposal ids are compared by number only',
    2,
    'promise',
    [/ \|\| servers.indexOf\(a.uid\).*/, ';'],
  ],
  [
    'accepting a value does not raise the promise',
    3,
    'promise',
    ['promisedId: proposalId, vote:', 'vote:'],
  ],
  [
    'making a promise erases the accepted value',
    4,
    'highest-id',
    ['save({ promisedId: proposalId })', 'save({ promisedId: proposalId, vote: NO_VOTE })'],
  ],
  ['a restart loses the promise', 5, 'save', [LOAD, `{ ${LOAD}; state.promisedId = null; }`]],
  ['a restart loses the vote', 5, 'save', [LOAD, `{ ${LOAD}; state.vote = NO_VOTE; }`]],
  [
    'votes are counted by link instead of by proposal id',
    7,
    'quorum',
    [/const key = .*/, 'const key = link.id;'],
  ],
  ['a vote is counted twice', 7, 'quorum', ['.add(from)', '.add(Math.random())']],
  ['vote counts carry over to the next instance', 8, 'quorum', ['voters.clear();', '']],
  [
    'a vote that decides an instance is saved into the next instance',
    8,
    'highest-id',
    [
      /save\(\{ promisedId: proposalId, vote:.*\n.*/,
      "send([...peers, me], { type: 'accepted', proposalId, proposalValue: link });" +
        'save({ promisedId: proposalId, ' +
        'vote: { lastAcceptedId: proposalId, lastAcceptedValue: link } });',
    ],
  ],
  ['a promise is counted twice', 11, 'quorum', ['.set(from, vote)', '.set(Math.random(), vote)']],
  ['an old promise is counted', 11, 'quorum', [' || compare(proposalId, round.id) !== 0', '']],
  [
    'the proposer ignores previously accepted values',
    12,
    'highest-id',
    ['highest?.lastAcceptedValue ?? ', ''],
  ],
  [
    'the proposer takes the value of the last promise, not of the highest proposal id',
    12,
    'highest-id',
    [/votes\.sort\(.*/, 'votes.reverse();'],
  ],
  ['a late promise changes the proposed value', 13, 'unique-id', [/round = null; \/\/.*/, '']],
  ['a chosen value stays in the queue', 14, 'queue', ['queue.shift();', '{}']],
  [
    'a promise for an already decided instance is counted',
    14,
    'quorum',
    ['(instanceNumber < state', "(type !== 'promise' && instanceNumber < state"],
  ],
  ['a retry is applied twice', 15, 'chain', ['<= latest.number', '< latest.number']],
  [
    'a catch-up message for the current instance erases the vote',
    17,
    'highest-id',
    [
      'if (instanceNumber > state.instanceNumber)',
      "if (instanceNumber + Number(type === 'catchup') > state.instanceNumber)",
    ],
  ],
  [
    'old clients are not evicted from the client table',
    18,
    'datagrams',
    ['REMEMBERED_CLIENTS = 100', 'REMEMBERED_CLIENTS = 200'],
  ],
  ['a new server is told that it has voted', 19, 'binary', ['of(5, 0)', 'of(5, 1)']],
  ['invalid values are queued', 20, 'datagrams', [' && isValidValue(message.value)', '']],
  [
    'a datagram from an unknown port is attributed to server A',
    19,
    'quorum',
    [/(?<=const from = peers.find.*);/, " ?? 'A';"],
  ],
];

/** Correct servers that behave differently, and the stages to which the difference matters. */
const VARIANTS: readonly (readonly [string, readonly number[], ...Edit[]])[] = [
  ['sends no nacks', [2, 5], [/send\(\[from\], \{ type: 'nack'.*/, '']],
  ['sends no message at startup', [1, 5, 13], ['  requestChain(peers);\n', '']],
  [
    'accepts only the exact proposal id that it has promised',
    [3],
    [IS_BELOW_PROMISE, `(link ? compare(proposalId, state.promisedId) : ${IS_BELOW_PROMISE})`],
  ],
  ['sends everything twice', [11, 14], ['of recipients', 'of [...recipients, ...recipients]']],
  [
    'asks for the chain only when a peer polls it',
    [17],
    ['requestChain([from]);', "type === 'sync_request' && requestChain([from]);"],
    [/setInterval\(.*/, ''],
  ],
];

suite('The conformance test', { concurrency: 3 }, () => {
  test('passes server.ts at every stage', async () => {
    await assertPasses([process.execPath, ...nodeArgumentsFor('server.ts')], ALL_STAGES);
  });

  test('passes the single-file example server at every stage', async (t) => {
    await assertPasses(buildServer(temporaryDirectory(t), ONE_FILE_SERVER), ALL_STAGES);
  });

  test('passes a server that takes half a second to handle each message', async (t) => {
    const edit: Edit = [' receive(from, message);', ' setTimeout(receive, 500, from, message);'];
    await assertPasses(buildServer(temporaryDirectory(t), ONE_FILE_SERVER, edit), [9]);
  });

  for (const [behaviour, numbers, ...edits] of VARIANTS) {
    test(`passes a server that ${behaviour}`, async (t) => {
      await assertPasses(buildServer(temporaryDirectory(t), ONE_FILE_SERVER, ...edits), numbers);
    });
  }

  for (const [bug, number, rule, edit] of BUGS) {
    test(`reports a violation of the "${rule}" rule at stage ${number} if ${bug}`, async (t) => {
      const words = buildServer(temporaryDirectory(t), ONE_FILE_SERVER, edit);
      const { mistake } = await runStageNumber(number, words);
      assert.equal(mistake?.rule, rule, mistake?.message);
    });
  }

  test('stage 5 can kill a server that runs in its own process group', NEEDS_SH, async (t) => {
    // A server that escaped the kill would remember its promise, although it loads no state.
    const lifetime: Edit = ['socket.bind(', 'setTimeout(process.exit, 120_000); socket.bind('];
    const words = buildServer(temporaryDirectory(t), ONE_FILE_SERVER, [LOAD, '{}'], lifetime);
    const wrapper =
      'const [program, ...args] = process.argv.slice(1);' +
      "child_process.spawn(program, args, { detached: true, stdio: 'inherit' });";
    const { mistake } = await runStageNumber(5, [process.execPath, '-e', wrapper, ...words]);
    assert.equal(mistake?.rule, 'save', mistake?.message);
  });

  const needsRename = skipOnWindows('Windows may refuse to move the state directory');
  test('stage 6 fails a server that ignores a failed save', needsRename, async (t) => {
    const edit: Edit = [
      'state = { ...state, ...changes };',
      'state = { ...state, ...changes }; if (!fs.existsSync(stateFile) && hasSaved) return;' +
        'hasSaved = true;',
    ];
    const declaration: Edit = ['const RETRY_MS', 'let hasSaved = false; const RETRY_MS'];
    const words = buildServer(temporaryDirectory(t), ONE_FILE_SERVER, edit, declaration);
    assert.equal((await runStageNumber(6, words)).mistake?.rule, 'save');
  });
});

test("the starter server with the book's stage 1 code passes it but fails stage 2", async (t) => {
  const listing = (name: string) => LISTINGS.find(({ title }) => title === name)?.text ?? '';
  const edit: Edit = [/^function receive[\s\S]*?^}/m, listing('Stage 1')];
  const words = buildServer(temporaryDirectory(t), STARTER, edit);
  const results = [await runStageNumber(1, words), await runStageNumber(2, words)];
  const output = results.flatMap((result) => formatResult(result, NO_COLOURS, PROJECT)).join('\n');
  // The answer to the lower prepare or to the lower accept may arrive first.
  const normalize = (text: string) => text.replaceAll(/^ +C .A .*\n/gm, '').replaceAll('\\', '/');
  assert.equal(normalize(output), normalize(listing('Stage 2 fails')));
});

test('the single-file example server forms a quorum with a server.ts peer', async (t) => {
  const cluster = await prepareCluster(t);
  const [, file = ''] = buildServer(temporaryDirectory(t), ONE_FILE_SERVER);
  const flags = ['--cluster', cluster.clusterFile, '--state-dir', cluster.stateDirectory];
  await Promise.all([cluster.server('A').start(), cluster.server('B').start()]);
  assert.equal((await client(cluster, 'A', 'before C', '--wait')).code, 0);

  const serverC = startProgram(t, file, ['C', ...flags]);
  await serverC.waitForOutput(/the value is "before C"/);
  await cluster.server('B').kill();
  assert.equal((await client(cluster, 'A', 'from A', '--wait')).code, 0);
  await cluster.propose('C', 'from C');
  await cluster.waitFor('the value of C at A', () => {
    return cluster.server('A').state?.currentValue === 'from C';
  });
  serverC.signal('SIGKILL');
  await serverC.end();
});
