/**
 * The conformance test throws a `Mistake` when the server under test breaks a rule of the protocol.
 * This file also lists where each rule is documented. A *transcript* is the log of one test case.
 */
import type { Transcript, TranscriptEntry } from './transcript.ts';

/** The section of the documentation for each rule, as a path from the root of the package. */
export const RULE_DOC_PATHS = {
  quorum: 'src/docs/tutorial/acceptor.adoc#rule-quorum',
  promise: 'src/docs/tutorial/acceptor.adoc#rule-promise',
  'highest-id': 'src/docs/tutorial/proposer.adoc#rule-highest-id',
  'unique-id': 'src/docs/tutorial/proposer.adoc#rule-unique-id',
  save: 'src/docs/tutorial/chain.adoc#rule-save', // save state to disk before replying
  roles: 'src/docs/tutorial/acceptor.adoc#composable-paxos', // the proposer, acceptor and learner
  retry: 'src/docs/tutorial/resolution.adoc#resolution-strategy',
  queue: 'src/docs/tutorial/catch-up.adoc#update-queue', // the queue of clients' values
  'catch-up': 'src/docs/tutorial/catch-up.adoc#sync-strategy',
  chain: 'src/docs/wire-protocol.adoc#chain',
  digest: 'src/docs/wire-protocol.adoc#digest',
  datagrams: 'src/docs/wire-protocol.adoc#datagrams',
  binary: 'src/docs/wire-protocol.adoc#binary', // datagrams that are not JSON
  program: 'src/docs/tutorial/build-it.adoc#program', // what the tested program must do
} as const;

export type Rule = keyof typeof RULE_DOC_PATHS;

/** A broken rule or a missing reply. Throwing it fails the current test case. */
export class Mistake extends Error {
  readonly rule: Rule;
  /** The few entries of the transcript that show the mistake. */
  readonly evidence: Transcript;

  /** `explanation` may have several lines. Undefined entries of `evidence` are dropped. */
  constructor(
    rule: Rule,
    explanation: string,
    evidence: readonly (TranscriptEntry | undefined)[] = [],
  ) {
    super(explanation);
    this.rule = rule;
    this.evidence = evidence.filter((entry) => entry !== undefined);
  }
}
