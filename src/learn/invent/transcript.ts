/**
 * Formats the model checker's counterexamples as text: what each server says in each step, as in a
 * server's terminal. A counterexample is a schedule that either chooses two values, or ends with a
 * crash after which no value can be chosen.
 */
import type { Uid } from '../../composable-paxos.ts';
import { formatId } from '../../trace/text-providers.ts';
import {
  type AcceptorMemory,
  type ClusterModel,
  isPrepareStep,
  type State,
  type Step,
} from './checker.ts';
import { type FinalAttempt, simulateFinalAttempt } from './final-attempt.ts';
import type { Counterexample } from './trials.ts';

/** One line of output from one server. */
export interface TranscriptLine {
  readonly uid: Uid;
  /** `→BC` for sending, `←A` for receiving, or `·` for a local event. */
  readonly direction: string;
  /** The kind of message or event, such as `prepare`. */
  readonly verb: string;
  /** The formatted proposal id, such as `2.A`. */
  readonly id: string;
  /** What the server says, such as `may I propose?`. */
  readonly words: string;
}

const COLUMN_WIDTHS = { direction: 4, verb: 9, id: 5 };

export function formatTranscriptLine({ uid, direction, verb, id, words }: TranscriptLine): string {
  const columns = [
    direction.padEnd(COLUMN_WIDTHS.direction),
    verb.padEnd(COLUMN_WIDTHS.verb),
    id.padEnd(COLUMN_WIDTHS.id),
  ];
  return `${uid} ${columns.join('')}${words}`;
}

/** Numbers the steps, and indents the lines of each. */
export function formatSchedule(steps: readonly (readonly string[])[]): string[] {
  return steps.flatMap(([first = '', ...others], index) => [
    `${String(index + 1).padStart(2)}. ${first}`,
    ...others.map((line) => `    ${line}`),
  ]);
}

/** Joins names as in `A, B and C`. */
export function formatNameList(names: readonly string[]): string {
  if (names.length < 2) return names.join('');
  return `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/** Describes the failure in one sentence. */
export function describeCounterexample({ chosen, down }: Counterexample): string {
  if (down !== null) return `${down} is down, and nothing can be chosen any more`;
  const [first, second] = chosen;
  return `"${first}" is chosen, and then "${second}"`;
}

/**
 * Returns the lines of each step. If the counterexample is that a crash blocks progress, appends
 * one more round, which shows that the surviving servers cannot choose a value.
 */
export function counterexampleTranscript(counterexample: Counterexample): TranscriptLine[][] {
  const { world, schedule, down } = counterexample;
  let before = world.initialState;
  const lines = schedule.map(({ step, state }) => {
    const stepLines = stepTranscript(world, before, step, state);
    before = state;
    return stepLines;
  });
  return down === null
    ? lines
    : [...lines, finalAttemptLines(world, before, simulateFinalAttempt(counterexample, down))];
}

/** Returns the lines of one step: all of a round's phase 1, or one acceptor's acceptance. */
export function stepTranscript(
  model: ClusterModel,
  before: State,
  step: Step,
  after: State,
): TranscriptLine[] {
  const proposalId = model.idOfRound(step.round);
  const { uid } = proposalId;
  const id = formatId(proposalId);
  const value = after.rounds[step.round]?.value;
  if (isPrepareStep(step)) {
    const others = step.asked.filter((server) => server !== uid).sort();
    return [
      { uid, direction: formatRecipients(others), verb: 'prepare', id, words: 'may I propose?' },
      ...step.asked.map((server) => promiseLine(model, before, server, uid, id)),
      {
        uid,
        direction: formatRecipients(otherServers(model, uid)),
        verb: 'accept',
        id,
        words: `please accept "${value}"`,
      },
    ];
  }
  const { acceptor } = step;
  const direction = acceptor === uid ? '·' : `←${uid}`;
  const accepted = {
    uid: acceptor,
    direction,
    verb: 'accept',
    id,
    words: `yes: I accept "${value}"`,
  };
  const acceptedBy = after.rounds[step.round]?.acceptedBy ?? [];
  if (acceptedBy.length !== model.acceptQuorum) return [accepted];
  const words = `✓ "${value}" is CHOSEN: ${formatNameList(acceptedBy)} accepted it`;
  return [accepted, { uid: acceptor, direction: '·', verb: 'chosen', id, words }];
}

function promiseLine(
  model: ClusterModel,
  { memories }: State,
  uid: Uid,
  proposer: Uid,
  id: string,
): TranscriptLine {
  const { accepted } = memories[uid] as AcceptorMemory;
  const acceptedText =
    accepted === null
      ? 'I have accepted nothing yet'
      : `I have accepted "${accepted.value}" under ${formatIdNumber(model, accepted.id)}`;
  const direction = uid === proposer ? '·' : formatRecipients([proposer]);
  return { uid, direction, verb: 'promise', id, words: `yes: ${acceptedText}` };
}

/** Returns the lines of the extra round in which the surviving servers fail to choose a value. */
function finalAttemptLines(
  model: ClusterModel,
  state: State,
  attempt: FinalAttempt,
): TranscriptLine[] {
  const { down, up, promisedBy, value, acceptedBy } = attempt;
  const { uid } = attempt.id;
  const id = formatId(attempt.id);
  const replyLine = (server: Uid, verb: string, words: string): TranscriptLine => {
    return {
      uid: server,
      direction: server === uid ? '·' : formatRecipients([uid]),
      verb,
      id,
      words,
    };
  };
  const others = up.filter((server) => server !== uid);
  const prepareLines = [
    { uid: down, direction: '·', verb: 'crash', id: '', words: 'I am down' },
    { uid, direction: formatRecipients(others), verb: 'prepare', id, words: 'may I propose?' },
    ...up.map((server) =>
      promisedBy.includes(server)
        ? promiseLine(model, state, server, uid, id)
        : replyLine(server, 'nack', 'no'),
    ),
  ];
  if (value === null) {
    const { prepareQuorum } = model;
    const reason = `${promisedBy.length} said yes, ${prepareQuorum} must: I can never propose`;
    return [...prepareLines, replyLine(uid, 'wait', reason)];
  }
  const words = `please accept "${value}"`;
  const votes = up.map((server) =>
    acceptedBy.includes(server)
      ? replyLine(server, 'accepted', `yes: I accept "${value}"`)
      : replyLine(server, 'nack', 'no'),
  );
  return [
    ...prepareLines,
    { uid, direction: formatRecipients(otherServers(model, uid)), verb: 'accept', id, words },
    ...votes,
  ];
}

/**
 * Formats a proposal number as an id, such as `2.A`. Returns the bare number if no round has it,
 * because a user's protocol may store any number.
 */
function formatIdNumber(model: ClusterModel, number: number): string {
  const roundIndex = number - model.firstId;
  const isKnownRound = model.proposers.charAt(roundIndex) !== '';
  return isKnownRound ? formatId(model.idOfRound(roundIndex)) : `${number}`;
}

const otherServers = (model: ClusterModel, uid: Uid) =>
  model.servers.filter((other) => other !== uid);
const formatRecipients = (uids: readonly Uid[]) => (uids.length === 0 ? '·' : `→${uids.join('')}`);
