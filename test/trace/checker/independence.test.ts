/** Tests that the checkers do not take their rules from the code that they judge. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type ChainState, LINK_KINDS } from '../../../src/chain.ts';
import { compareProposalIds, Proposer, quorumOf } from '../../../src/composable-paxos.ts';
import { fastQuorumSlack } from '../../../src/epaxos/instance.ts';
import { listFiles } from '../../../src/io/cli/list-files.ts';
import { HOLDER_WINDOW_MS, LEASE_WINDOW_MS } from '../../../src/master-strategy.ts';
import { ignoresLateReplies } from '../../../src/simulator/explorer/server.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import * as specification from '../../../src/trace/checker/specification.ts';
import { explore } from '../../support/explore.ts';
import { PROJECT } from '../../support/project.ts';

/** Matches an import of more than types from the Paxos roles, the base class or a layer. */
const IMPORT_OF_RULES =
  /^import (?!type )[^;]*\/(?:composable-paxos|replicated-value|[\w-]+-strategy|instance)\.ts';/m;

test('no checker imports code from the roles, the base class or a strategy', () => {
  const folder = join(PROJECT, 'src/trace/checker');
  const files = listFiles(folder, '.ts', { recursive: true })
    .map((path) => join(folder, path))
    .concat(join(PROJECT, 'src/simulator/checks/clock-assumptions.ts'));
  const dependent = files.filter((file) => IMPORT_OF_RULES.test(readFileSync(file, 'utf8')));
  assert.deepEqual(dependent, []);
});

test("the servers' quorums, order of ids and lease times agree with the specification", () => {
  for (let servers = 1; servers <= 9; servers += 1) {
    assert.equal(quorumOf(servers), specification.majorityOf(servers));
    assert.equal(servers - fastQuorumSlack(servers), specification.fastQuorumOf(servers));
  }
  const ids = [null, ...[1, 2].flatMap((number) => ['A', 'B'].map((uid) => ({ number, uid })))];
  for (const a of ids) {
    for (const b of ids) assert.equal(compareProposalIds(a, b), specification.compareIds(a, b));
  }
  assert.ok(
    HOLDER_WINDOW_MS <= specification.MAX_TERM_MS,
    `raise MAX_TERM_MS in src/trace/checker/specification.ts to ${HOLDER_WINDOW_MS}`,
  );
  assert.equal(HOLDER_WINDOW_MS, specification.MIN_RELATIVE_CLOCK_RATE * LEASE_WINDOW_MS);
});

test('invariant 9 reports an applyLink that loses an update, even if no client reads', (t) => {
  const story = 'cluster A B C\n\nstart A B C\n\nrequest A c1 hello\n\ndeliver all\n';
  assert.deepEqual(executeStory(story).violations, []);
  t.mock.method(LINK_KINDS.request ?? assert.fail(), 'apply', (chain: ChainState) => chain);
  assert.match(executeStory(story).violations[0]?.why ?? '', /value null instead of "hello"$/);
});

test('the explorer stops pruning late replies if Proposer no longer ignores them', (t) => {
  const options = { servers: 3, proposers: 1, proposals: 1, crashes: 0 };
  assert.equal(ignoresLateReplies(), true);
  const { states } = explore(options);
  t.mock.method(Proposer.prototype, 'isCurrent', () => true);
  assert.equal(ignoresLateReplies(), false);
  assert.equal(explore(options).states, explore({ ...options, isTidy: false }).states);
  assert.notEqual(explore(options).states, states);
});
