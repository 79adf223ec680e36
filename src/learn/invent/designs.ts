/**
 * The four design questions of the tutorial "Invent it", in which the user designs a consensus
 * protocol, and the answers to choose from. One answer to each question makes a *design*, so there
 * are 3 × 4 × 3 × 3 = 108 protocols. In a URL, a design is written as the keys of its answers:
 * `yes,always,one,own`.
 */
import { quorumOf } from '../../composable-paxos.ts';
import type { Accepted, AcceptorMemory, Protocol } from './checker.ts';

/** The name of the protocol's function that a design question is about. */
export type DesignDecision = keyof Protocol;

export interface Answer<Name extends DesignDecision = DesignDecision> {
  /** The answer's name in URLs. */
  readonly key: string;
  readonly label: string;
  /**
   * The function that implements the answer. For `prepare` and `accept` it takes the acceptor's
   * state (`memory`) and a proposal id, and returns the new state, or null to refuse.
   */
  readonly decide: Protocol[Name];
}

export interface DesignQuestion<Name extends DesignDecision = DesignDecision> {
  readonly decision: Name;
  readonly text: string;
  readonly answers: readonly Answer<Name>[];
}

/** The key of one answer to each question. */
export type Design = Readonly<Record<DesignDecision, string>>;

const withAccepted = (memory: AcceptorMemory, id: number, value: string): AcceptorMemory => ({
  ...memory,
  accepted: { id, value },
});

const PREPARE: DesignQuestion<'prepare'> = {
  decision: 'prepare',
  text: 'A server is asked: “May I propose?”',
  answers: [
    { key: 'yes', label: 'Always yes', decide: (memory) => memory },
    {
      key: 'promise',
      label: 'Yes, unless I promised a higher id',
      decide: (memory, id) => (id < memory.promised ? null : { ...memory, promised: id }),
    },
    {
      key: 'first',
      label: 'Yes to the first attempt, no to all others',
      decide: (memory, id) =>
        memory.promised === 0 || memory.promised === id ? { ...memory, promised: id } : null,
    },
  ],
};

const ACCEPT: DesignQuestion<'accept'> = {
  decision: 'accept',
  text: 'A server is asked: “Please accept this value”',
  answers: [
    { key: 'always', label: 'Always yes', decide: withAccepted },
    {
      key: 'unless',
      label: 'Yes, unless I promised a higher id',
      decide: (memory, id, value) =>
        id < memory.promised ? null : withAccepted(memory, id, value),
    },
    {
      key: 'promise',
      label: 'As above, and this yes is a promise too',
      decide: (memory, id, value) =>
        id < memory.promised ? null : withAccepted({ ...memory, promised: id }, id, value),
    },
    {
      key: 'first',
      label: 'Yes to my first value, no to any other value',
      decide: (memory, id, value) =>
        value === (memory.accepted?.value ?? value) ? withAccepted(memory, id, value) : null,
    },
  ],
};

const QUORUM: DesignQuestion<'quorum'> = {
  decision: 'quorum',
  text: 'How many servers must say yes?',
  answers: [
    { key: 'one', label: 'One', decide: () => 1 },
    { key: 'majority', label: 'A majority', decide: quorumOf },
    { key: 'all', label: 'Every server', decide: (servers) => servers },
  ],
};

const highestAccepted = (accepted: readonly Accepted[]) =>
  accepted.toSorted((a, b) => b.id - a.id)[0];

const PROPOSE: DesignQuestion<'propose'> = {
  decision: 'propose',
  text: 'Which value does the proposer propose?',
  answers: [
    { key: 'own', label: 'Its own', decide: (ownValue) => ownValue },
    {
      key: 'highest',
      label: 'The accepted value with the highest id',
      decide: (ownValue, accepted) => highestAccepted(accepted)?.value ?? ownValue,
    },
    {
      key: 'accepted',
      label: 'Any value that a server has accepted, if any',
      decide: (ownValue, accepted) => accepted[0]?.value ?? ownValue,
    },
  ],
};

export const DESIGN_QUESTIONS = [PREPARE, ACCEPT, QUORUM, PROPOSE] as readonly DesignQuestion[];

/** The starting protocol: every server says yes to everything. */
export const NAIVE_DESIGN: Design = {
  prepare: 'yes',
  accept: 'always',
  quorum: 'one',
  propose: 'own',
};
export const PAXOS_DESIGN: Design = {
  prepare: 'promise',
  accept: 'promise',
  quorum: 'majority',
  propose: 'highest',
};

export const ALL_DESIGNS: readonly Design[] = DESIGN_QUESTIONS.reduce<Design[]>(
  (designs, { decision, answers }) =>
    designs.flatMap((design) => answers.map(({ key }) => ({ ...design, [decision]: key }))),
  [NAIVE_DESIGN],
);

export function answerOf<Name extends DesignDecision>(
  design: Design,
  decision: Name,
): Answer<Name> {
  const answers =
    DESIGN_QUESTIONS.find((question) => question.decision === decision)?.answers ?? [];
  return answers.find(({ key }) => key === design[decision]) as Answer<Name>;
}

export function buildProtocol(design: Design): Protocol {
  return {
    prepare: answerOf(design, 'prepare').decide,
    accept: answerOf(design, 'accept').decide,
    quorum: answerOf(design, 'quorum').decide,
    propose: answerOf(design, 'propose').decide,
  };
}

export function formatDesign(design: Design): string {
  return DESIGN_QUESTIONS.map(({ decision }) => design[decision]).join(',');
}

/** Parses the output of `formatDesign`. Returns null if the text names no protocol. */
export function parseDesign(text: string): Design | null {
  return ALL_DESIGNS.find((design) => formatDesign(design) === text) ?? null;
}
