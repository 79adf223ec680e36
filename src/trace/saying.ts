/** The content of a terminal line, without its time, server and direction. */
import type { ProposalId } from '../composable-paxos.ts';
import type { Mood, Words } from '../wire/words.ts';

export interface Saying {
  /** The message type or event name that the line shows. */
  readonly verb: string;
  readonly proposalId: ProposalId | null;
  readonly instanceNumber: number | null;
  /** The explanation at the end of the line. */
  readonly words: Words;
  /** The style in which the explanation is printed. */
  readonly mood: Mood;
  /** Whether the line is shown only with `--verbose`. */
  readonly isChatter: boolean;
}

/** Formats a proposal id, as in `3.A`. */
export function formatId({ number, uid }: ProposalId): string {
  return `${number}.${uid}`;
}

/** Builds a line's content, with defaults for the fields that are left out. */
export function saying(verb: string, fields: Partial<Omit<Saying, 'verb'>>): Saying {
  return {
    verb,
    proposalId: null,
    instanceNumber: null,
    words: {},
    mood: 'plain',
    isChatter: false,
    ...fields,
  };
}

/** Builds the content of a line about an event's instance and proposal. */
export function about(
  verb: string,
  event: { readonly instanceNumber: number; readonly proposalId?: ProposalId },
  text: Words | string,
  mood: Mood = 'plain',
): Saying {
  const { instanceNumber, proposalId = null } = event;
  return saying(verb, { instanceNumber, proposalId, words: wordsOf(text), mood });
}

/** Converts a plain string to `Words` without a value. */
export function wordsOf(text: Words | string): Words {
  return typeof text === 'string' ? { before: text } : text;
}

export function currentValue(value: string | null): Words {
  return value === null ? { after: 'there is no value yet' } : { value, after: ' is the value' };
}
