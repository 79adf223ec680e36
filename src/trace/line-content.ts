/**
 * Builds the content of a terminal line: everything after the time, the server and the arrow that
 * names a message's sender or receiver. For example, `promise 3.A #3 2 of 3: I LEAD` consists of a
 * *verb* (`promise`), a proposal id (`3.A`), an instance (`#3`) and a text that explains the event.
 */
import type { ProposalId } from '../composable-paxos.ts';
import { type LineText, type LineTone, registered, type StyledText } from './text-providers.ts';

/** The content of one line. */
export interface LineContent {
  /** The message type or event name that the line shows. */
  readonly verb: string;
  readonly proposalId: ProposalId | null;
  readonly instanceNumber: number | null;
  /** The explanation at the end of the line. */
  readonly words: LineText;
  /** The colour of `words`: for example, red for a fault. */
  readonly mood: LineTone;
  /** Whether the line is routine, and so is shown only with `--verbose`. */
  readonly isChatter: boolean;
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
  words: LineText | string,
  mood: LineTone = 'plain',
): LineContent {
  const { instanceNumber, proposalId = null } = event;
  return lineContent(verb, { instanceNumber, proposalId, words: toLineText(words), mood });
}

/** Builds the content of a line that belongs to no instance. */
export function textLineContent(
  verb: string,
  words: LineText | string,
  mood: LineTone = 'plain',
): LineContent {
  return lineContent(verb, { words: toLineText(words), mood });
}

/** Returns a copy of a line with other words, and optionally another mood. */
export function withText(
  content: LineContent,
  words: LineText | string,
  mood = content.mood,
): LineContent {
  return { ...content, words: toLineText(words), mood };
}

/** Returns a copy of a line that needs `--verbose` if, and only if, `condition` is true. */
export function verboseOnlyIf(condition: boolean, content: LineContent): LineContent {
  return { ...content, isChatter: condition };
}

export function verboseOnly(content: LineContent): LineContent {
  return { ...content, isChatter: true };
}

export function alwaysShown(content: LineContent): LineContent {
  return { ...content, isChatter: false };
}

export function isVerboseOnlyLine(content: LineContent): boolean {
  return content.isChatter;
}

/** Builds the content of a line from an event and the text that an extension has for it. */
export function styledLineContent(
  verb: string,
  event: { readonly instanceNumber: number; readonly proposalId?: ProposalId },
  { words, mood, isChatter = false }: StyledText,
): LineContent {
  return verboseOnlyIf(isChatter, instanceLineContent(verb, event, words, mood));
}

/** Converts a plain string to `LineText` without a value. */
export function toLineText(text: LineText | string): LineText {
  return typeof text === 'string' ? { before: text } : text;
}

/** Describes the value of a server with these layers. The caller may add text before it. */
export function currentValueText(value: string | null, layers: readonly string[] = []): LineText {
  if (value === null) return { after: 'there is no value yet' };
  const name = registered.valueName(layers);
  return { value, after: ` is ${name ?? 'the value'}` };
}
