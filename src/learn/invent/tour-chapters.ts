/**
 * The content of the guided tour from a plain vote to Paxos. Each chapter shows one failure and
 * asks one question about it. The schedules are fixed, so that each isolates one idea,
 * but what happens in them is computed by playing them under the reader's rules.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Protocol, Step } from './checker.ts';
import { answerOf, buildProtocol, type Decision, PLAIN_VOTE } from './choices.ts';
import { type Detail, FULL_DETAIL } from './narration.ts';
import type { Schedule } from './playback.ts';

/** A schedule that breaks a protocol, with the texts around it. */
export interface Failure extends Schedule {
  readonly name: string;
  readonly opening: string;
  readonly takeaway: string;
}

export interface TourAnswer {
  /** The answer's name in URLs. */
  readonly key: string;
  readonly label: string;
  /** The decisions that the answer replaces. */
  readonly rules: Partial<Protocol>;
  /** What the page must show from now on, to explain these rules. */
  readonly detail: Detail;
  /** Introduces the terms that the replay uses. */
  readonly opening?: string;
  /** The conclusion of the replay. */
  readonly takeaway: string;
  /** For a wrong answer that stops the chapter's failure: the failure that it causes instead. */
  readonly failure?: Failure;
}

export interface Chapter {
  /** The chapter's name in URLs. */
  readonly key: string;
  readonly failure: Failure;
  readonly question: string;
  readonly answers: readonly TourAnswer[];
  /** The key of the answer that leads to the next chapter. */
  readonly solution: string;
}

const VOTES_ONLY: Detail = { showsPrepare: false, showsIds: false };
const WITHOUT_IDS: Detail = { showsPrepare: true, showsIds: false };

const ask = (round: number, ...asked: Uid[]): Step => ({ round, asked });
const accept = (round: number, acceptor: Uid): Step => ({ round, acceptor });

/** Returns one of the answers of `choices.ts` as a change to a protocol. */
function rule(decision: Decision, key: string): Partial<Protocol> {
  return { [decision]: answerOf({ ...PLAIN_VOTE, [decision]: key }, decision).decide };
}

const SERVER_DOWN: Failure = {
  name: 'A server is down',
  proposers: 'AB',
  steps: [],
  down: 'C',
  opening: 'Every server must now take part. But servers crash.',
  takeaway: 'One crash stops all sales. The point of three servers is to survive the loss of one.',
};

const SCHEDULE_OPENING = 'An order of events is called a *schedule*.';

const QUORUM: Chapter = {
  key: 'quorum',
  failure: {
    name: 'One vote is enough',
    proposers: 'AB',
    steps: [ask(0, 'A'), accept(0, 'A'), ask(1, 'B'), accept(1, 'B')],
    down: null,
    opening:
      'A server *proposes* its customer’s name as the value to agree on. The simplest rule: a ' +
      'value is *chosen*, and gets the seat, as soon as one server accepts it.',
    takeaway: 'A and B each decided before hearing from the other.',
  },
  question: 'How many servers must accept a value before it is chosen?',
  answers: [
    {
      key: 'majority',
      label: 'Two of the three',
      rules: rule('quorum', 'majority'),
      detail: VOTES_ONLY,
      opening: SCHEDULE_OPENING,
      takeaway: 'Two of three is a majority, and any two majorities share a server.',
    },
    {
      key: 'all',
      label: 'All three, so that every server knows',
      rules: rule('quorum', 'all'),
      detail: VOTES_ONLY,
      opening: SCHEDULE_OPENING,
      takeaway: 'No server can decide alone any more.',
      failure: SERVER_DOWN,
    },
  ],
  solution: 'majority',
};

const ASK_FIRST: Chapter = {
  key: 'ask',
  failure: {
    name: 'A second proposal',
    proposers: 'AB',
    steps: [
      ...[ask(0, 'A', 'C'), accept(0, 'A'), accept(0, 'C')],
      ...[ask(1, 'B', 'C'), accept(1, 'B'), accept(1, 'C')],
    ],
    down: null,
    opening: 'A value now needs two votes. This time A is quick, and B hears nothing of it.',
    takeaway: 'C was in both majorities. It knew about “plum”, but B never found out.',
  },
  question: 'C voted for both values. How do you prevent that?',
  answers: [
    {
      key: 'keep',
      label: 'Each server keeps the first value it accepts, and refuses all others',
      rules: rule('accept', 'first'),
      detail: VOTES_ONLY,
      takeaway: 'With one vote per server, only one value can get a majority.',
      failure: {
        name: 'A split vote',
        proposers: 'AB',
        steps: [ask(0, 'A', 'C'), accept(0, 'A'), ask(1, 'B', 'C'), accept(1, 'B')],
        down: 'C',
        opening: 'No server ever changes its vote. What if the votes are split?',
        takeaway: 'A and B are tied for ever. Servers must be able to change their votes.',
      },
    },
    {
      key: 'adopt',
      label: 'B asks a majority first, and adopts any value it finds',
      rules: rule('propose', 'accepted'),
      detail: WITHOUT_IDS,
      opening: 'A proposer now asks first, with a *prepare* message. Its own answer counts too.',
      takeaway: 'If a value is chosen, every majority includes a server that has accepted it.',
    },
  ],
  solution: 'adopt',
};

const PROMISE: Chapter = {
  key: 'promise',
  failure: {
    name: 'A late message',
    proposers: 'AB',
    steps: [
      ...[ask(0, 'A', 'C'), accept(0, 'A'), ask(1, 'B', 'C'), accept(1, 'B')],
      ...[accept(0, 'C'), accept(1, 'C')],
    ],
    down: null,
    opening: 'Proposers now ask first. But the network may delay a message for any length of time.',
    takeaway: 'C told B that it had accepted nothing. Then the late “plum” made that answer false.',
  },
  question: 'How can C keep its answer to B true?',
  answers: [
    {
      key: 'first',
      label: 'Answer only the first proposer that asks',
      rules: rule('prepare', 'first'),
      detail: WITHOUT_IDS,
      takeaway: 'The first proposer holds a lock, so nobody can interfere.',
      failure: {
        name: 'The proposer crashes',
        proposers: 'AB',
        steps: [ask(0, 'A', 'C')],
        down: 'A',
        opening: 'C answers one proposer only. What if that proposer never finishes?',
        takeaway: 'C waits for A for ever. A newer attempt must be able to take over.',
      },
    },
    {
      key: 'promise',
      label: 'Number the attempts, and refuse values from older ones',
      rules: { ...rule('prepare', 'promise'), ...rule('accept', 'unless') },
      detail: FULL_DETAIL,
      opening:
        'Each attempt now has an *id*: a number and its proposer. 3.B is newer than 2.A. ' +
        'A yes is a *promise* to refuse older ids.',
      takeaway: 'A promise shuts out older attempts, and still lets newer ones take over.',
    },
    {
      key: 'questions',
      label: 'Number the attempts, and stop answering the questions of older ones',
      rules: rule('prepare', 'promise'),
      detail: FULL_DETAIL,
      takeaway:
        'A’s attempt, 2.A, is older than 3.B, but had already asked. C must refuse its value.',
    },
  ],
  solution: 'promise',
};

const HIGHEST_ID: Chapter = {
  key: 'highest',
  failure: {
    name: 'Two different answers',
    proposers: 'ABA',
    steps: [
      ...[ask(0, 'A', 'C'), accept(0, 'A')],
      ...[ask(1, 'B', 'C'), accept(1, 'B'), accept(1, 'C')],
      ...[ask(2, 'A', 'C'), accept(2, 'A'), accept(2, 'C')],
    ],
    down: null,
    opening: 'Servers now keep their promises. This time A’s first attempt stalls, and A retries.',
    takeaway: 'A found “plum” under 2.A and “pear” under 3.B, and adopted the wrong one.',
  },
  question: 'A finds two accepted values. Which one must it propose?',
  answers: [
    {
      key: 'highest',
      label: 'The one with the highest id',
      rules: rule('propose', 'highest'),
      detail: FULL_DETAIL,
      takeaway: 'Had “plum” been chosen, 3.B would have adopted it. So the newest value is safe.',
    },
    {
      key: 'lowest',
      label: 'The one with the lowest id: first come, first served',
      rules: { propose: (own, found) => found.toSorted((a, b) => a.id - b.id)[0]?.value ?? own },
      detail: FULL_DETAIL,
      takeaway: '“plum” came first, but it had only one vote when “pear” was chosen.',
    },
    {
      key: 'own',
      label: 'Neither: they conflict, so its own',
      rules: {
        propose: (own, found) => {
          const values = new Set(found.map(({ value }) => value));
          return values.size === 1 ? (found[0]?.value ?? own) : own;
        },
      },
      detail: FULL_DETAIL,
      takeaway: 'One of the two values may already be chosen, as “pear” was.',
    },
  ],
  solution: 'highest',
};

const ACCEPT_PROMISES: Chapter = {
  key: 'accept',
  failure: {
    name: 'A server left out',
    proposers: 'ABA',
    steps: [
      ...[ask(0, 'A', 'B'), ask(1, 'A', 'B'), accept(1, 'B'), accept(1, 'C'), accept(0, 'C')],
      ...[ask(2, 'A', 'C'), accept(2, 'A'), accept(2, 'C')],
    ],
    down: null,
    opening: 'One gap is left. Watch C: nobody asks it at first, so it promises nothing.',
    takeaway: 'C let the late 2.A overwrite “pear”, so A could not find the chosen value.',
  },
  question: 'C replaced a newer value with an older one. How do you prevent that?',
  answers: [
    {
      key: 'promise',
      label: 'Accepting a value is a promise too',
      rules: rule('accept', 'promise'),
      detail: FULL_DETAIL,
      takeaway: 'A server never goes back to an older id, whether it was asked first or not.',
    },
    {
      key: 'all',
      label: 'Require all three servers, so that none is left out',
      rules: rule('quorum', 'all'),
      detail: FULL_DETAIL,
      takeaway: 'Every server has now promised before it votes.',
      failure: SERVER_DOWN,
    },
  ],
  solution: 'promise',
};

export const CHAPTERS: readonly Chapter[] = [
  QUORUM,
  ASK_FIRST,
  PROMISE,
  HIGHEST_ID,
  ACCEPT_PROMISES,
];

/** Returns the protocol and the detail after the first `solved` chapters. */
export function rulesAfter(solved: number): { protocol: Protocol; detail: Detail } {
  let rules = { protocol: buildProtocol(PLAIN_VOTE), detail: VOTES_ONLY };
  for (const { answers, solution } of CHAPTERS.slice(0, solved)) {
    const answer = answers.find(({ key }) => key === solution) as TourAnswer;
    rules = { protocol: { ...rules.protocol, ...answer.rules }, detail: answer.detail };
  }
  return rules;
}
