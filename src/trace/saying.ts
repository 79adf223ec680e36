/** The content of a terminal line, without its time, server and direction. */
import type { ProposalId } from '../composable-paxos.ts';
import type { Mood, Words } from '../wire/words.ts';

export interface Saying {
  readonly verb: string;
  readonly proposalId: ProposalId | null;
  readonly instanceNumber: number | null;
  readonly words: Words;
  readonly mood: Mood;
  /** Whether the line is shown only with `--verbose`. */
  readonly isChatter: boolean;
}

/** Formats a proposal id, as in `3.A`. */
export function formatId({ number, uid }: ProposalId): string {
  return `${number}.${uid}`;
}

export function saying(verb: string, about: Partial<Omit<Saying, 'verb'>>): Saying {
  return {
    verb,
    proposalId: null,
    instanceNumber: null,
    words: {},
    mood: 'plain',
    isChatter: false,
    ...about,
  };
}

export function about(
  verb: string,
  event: { readonly instanceNumber: number; readonly proposalId?: ProposalId },
  said: Words | string,
  mood: Mood = 'plain',
): Saying {
  const { instanceNumber, proposalId = null } = event;
  return saying(verb, { instanceNumber, proposalId, words: wordsOf(said), mood });
}

/** Converts a plain string to `Words` without a value. */
export function wordsOf(said: Words | string): Words {
  return typeof said === 'string' ? { before: said } : said;
}

export function currentValue(value: string | null): Words {
  return value === null ? { after: 'there is no value yet' } : { value, after: ' is the value' };
}
