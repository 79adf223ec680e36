/** The content of a terminal line, without its time, server and direction. */
import type { ProposalId } from '../composable-paxos.ts';
import type { LineText, LineTone } from '../wire/text-providers.ts';

export interface LineContent {
  /** The message type or event name that the line shows. */
  readonly verb: string;
  readonly proposalId: ProposalId | null;
  readonly instanceNumber: number | null;
  /** The explanation at the end of the line. */
  readonly words: LineText;
  /** The style in which the explanation is printed. */
  readonly mood: LineTone;
  /** Whether the line is shown only with `--verbose`. */
  readonly isChatter: boolean;
}

/** Formats a proposal id, as in `3.A`. */
export function formatId({ number, uid }: ProposalId): string {
  return `${number}.${uid}`;
}

/** Builds a line's content, with defaults for the fields that are left out. */
export function lineContent(verb: string, fields: Partial<Omit<LineContent, 'verb'>>): LineContent {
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
export function instanceLineContent(
  verb: string,
  event: { readonly instanceNumber: number; readonly proposalId?: ProposalId },
  text: LineText | string,
  mood: LineTone = 'plain',
): LineContent {
  const { instanceNumber, proposalId = null } = event;
  return lineContent(verb, { instanceNumber, proposalId, words: toLineText(text), mood });
}

/** Converts a plain string to `LineText` without a value. */
export function toLineText(text: LineText | string): LineText {
  return typeof text === 'string' ? { before: text } : text;
}

export function currentValueText(value: string | null): LineText {
  return value === null ? { after: 'there is no value yet' } : { value, after: ' is the value' };
}
