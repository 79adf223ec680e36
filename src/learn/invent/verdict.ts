/**
 * Formats the verdict of `npm run invent` on a consensus protocol that the user has written, once
 * it has passed every check of the model checker. The verdict claims only what was checked.
 */
import { majorityOf } from '../../trace/checker/specification.ts';
import type { Protocol } from './checker.ts';
import {
  COMPARED_IDS,
  type Comparison,
  MAX_ACCEPTOR_STATES,
  MAX_COMPARED_PROMISES,
} from './compare-with-paxos.ts';
import { CLUSTER_SIZES, type QuorumSizes, quorumSizes } from './quorums.ts';

/** The range of the proposal ids on which the protocol is compared with Paxos. */
const COMPARED_RANGE = `${COMPARED_IDS[0]} to ${COMPARED_IDS.at(-1)?.toLocaleString('en')}`;

/** Returns the verdict's paragraphs. `comparison` is the result of `compareWithPaxos`. */
export function formatVerdict(protocol: Protocol, comparison: Comparison): string[] {
  const sizes = CLUSTER_SIZES.toSorted((a, b) => a - b).map((n) => quorumSizes(protocol, n));
  const areMajorities = sizes.every(({ servers, prepare, accept }) => {
    return prepare === majorityOf(servers) && accept === majorityOf(servers);
  });
  if (comparison.kind === 'same' && areMajorities) {
    return [
      'This is Paxos: your quorums are majorities of 1 to 9 servers, and your functions decided ' +
        `as Paxos does on every compared input, with sample ids from ${COMPARED_RANGE} ` +
        `and up to ${MAX_COMPARED_PROMISES} promises.`,
      '',
      'For the proof, see src/docs/tutorial/algorithm.adoc. To try other quorums, ' +
        'or to run real servers with your rules, see src/docs/tutorial/own-rules.adoc.',
    ];
  }
  const checkedConfigurations =
    comparison.kind === 'same'
      ? '3 servers with up to 4 rounds, and quorum sizes for 1 to 9 servers.'
      : '3 servers with up to 4 rounds, 4 and 5 servers with 3 rounds (safety only), ' +
        'and quorum sizes for 1 to 9 servers. A larger cluster or a longer run may still fail.';
  return [
    'Verdict: no violation found. That is not a proof. The checks above cover at most ' +
      checkedConfigurations,
    '',
    ...describeDifference(comparison, sizes),
  ];
}

function describeDifference(comparison: Comparison, sizes: readonly QuorumSizes[]): string[] {
  if (comparison.kind === 'different') {
    const heading = 'Your rules differ from Paxos as this project implements it. For example:';
    return [heading, ...comparison.lines.map(indent)];
  }
  if (comparison.kind === 'incomplete') {
    const limit = MAX_ACCEPTOR_STATES.toLocaleString('en');
    return [
      `The comparison with Paxos found no difference, but stopped after ${limit} states of one ` +
        'server. Does your Memory type have a field that keeps growing, such as a counter or a ' +
        'list?',
    ];
  }
  const isFlexible = sizes.some(({ prepare, accept }) => prepare !== accept);
  const heading = isFlexible
    ? 'This is Flexible Paxos: the two phases use different quorums, which always intersect.'
    : 'Some of your quorums are larger than a majority, so those clusters tolerate fewer crashes.';
  const row = (label: string, cell: (size: QuorumSizes) => number) =>
    indent(`${label.padEnd(9)}${sizes.map(cell).join('  ')}`);
  return [
    heading,
    'Your prepare, accept and propose decided as Paxos does on every input that was compared.',
    row('servers', ({ servers }) => servers),
    row('phase 1', ({ prepare }) => prepare),
    row('phase 2', ({ accept }) => accept),
  ];
}

function indent(line: string): string {
  return `  ${line}`;
}
