/** The mistakes of a server under test, and where each rule is documented. */
import type { Transcript, TranscriptEntry } from './transcript.ts';

/** The section of the documentation for each rule, as a path from the root of the package. */
export const RULE_DOC_PATHS = {
  quorum: 'src/docs/tutorial/acceptor.adoc#rule-quorum',
  promise: 'src/docs/tutorial/acceptor.adoc#rule-promise',
  'highest-id': 'src/docs/tutorial/proposer.adoc#rule-highest-id',
  'unique-id': 'src/docs/tutorial/proposer.adoc#rule-unique-id',
  save: 'src/docs/tutorial/chain.adoc#rule-save',
  roles: 'src/docs/wire-protocol.adoc#paxos',
  retry: 'src/docs/wire-protocol.adoc#proposer',
  queue: 'src/docs/wire-protocol.adoc#propose',
  'catch-up': 'src/docs/wire-protocol.adoc#catch-up',
  chain: 'src/docs/wire-protocol.adoc#chain',
  digest: 'src/docs/wire-protocol.adoc#digest',
  datagrams: 'src/docs/wire-protocol.adoc#datagrams',
  program: 'src/docs/tutorial/build-it.adoc#program',
} as const;

export type Rule = keyof typeof RULE_DOC_PATHS;

/** A broken rule or a missing reply. Throwing it fails the current stage. */
export class Mistake extends Error {
  readonly rule: Rule;
  /** The few entries of the transcript that show the mistake. */
  readonly evidence: Transcript;

  /** `why` may have several lines. Undefined entries of `evidence` are dropped. */
  constructor(rule: Rule, why: string, evidence: readonly (TranscriptEntry | undefined)[] = []) {
    super(why);
    this.rule = rule;
    this.evidence = evidence.filter((entry) => entry !== undefined);
  }
}
