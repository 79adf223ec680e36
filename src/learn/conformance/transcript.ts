/**
 * The record of one test case of the conformance test: the messages that the server under test sent
 * and received, and the faults that were injected.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Message, PeerMessage, PeerMessages } from '../../messages.ts';
import { type ColourScheme, formatLine, NO_COLOURS } from '../../trace/line.ts';
import { type LineContent, lineContent } from '../../trace/line-content.ts';
import { messageContent, sentMessageContent } from '../../trace/message-text.ts';
import { isPeerMessage } from '../../wire/datagrams.ts';

/** The name under which the server under test runs. */
export const TESTED_UID: Uid = 'C';
/** The sender of datagrams that come from a port outside the cluster. */
export const CLIENT = 'client';

/** A message that the server under test has sent to `peer`, or that `peer` has sent to it. */
export interface MessageEntry<M extends Message = Message> {
  readonly kind: 'sent' | 'received';
  readonly peer: Uid;
  readonly message: M;
}

/** A fault that the test has injected. */
export interface FaultEntry {
  /**
   * The server was killed, its disk was broken, or it was sent raw bytes that are no valid message.
   */
  readonly kind: 'kill' | 'disk' | 'bytes';
  /** The description of the fault, as it is printed. */
  readonly text: string;
}

export type TranscriptEntry = MessageEntry | FaultEntry;
export type Transcript = readonly TranscriptEntry[];
export type MessageType = keyof PeerMessages;
export type EntryOf<Type extends MessageType> = MessageEntry<Extract<PeerMessage, { type: Type }>>;

/** Returns the messages of these types that the server under test has sent. */
export function sentByServer<Type extends MessageType>(
  transcript: Transcript,
  ...types: readonly Type[]
): EntryOf<Type>[] {
  return select(transcript, 'sent', types);
}

/** Returns the messages of these types that the server under test has received from peers. */
export function receivedByServer<Type extends MessageType>(
  transcript: Transcript,
  ...types: readonly Type[]
): EntryOf<Type>[] {
  return select(transcript, 'received', types);
}

function select<Type extends MessageType>(
  transcript: Transcript,
  kind: MessageEntry['kind'],
  types: readonly Type[],
): EntryOf<Type>[] {
  return transcript.filter((entry): entry is EntryOf<Type> => {
    if (entry.kind !== kind || entry.peer === CLIENT) return false;
    return types.some((type) => type === entry.message.type);
  });
}

/** Returns the messages between servers that belong to one instance. */
export function inInstance(transcript: Transcript, instanceNumber: number): Transcript {
  return transcript.filter((entry) => {
    if (!('message' in entry) || !isPeerMessage(entry.message)) return false;
    return entry.message.instanceNumber === instanceNumber;
  });
}

/**
 * Returns the entries that show a server's mistake (`evidence`), in the order of the transcript.
 * Also includes likely causes from the same period: each time that the server was killed or
 * received a `catchup` message.
 */
export function excerptOf(transcript: Transcript, evidence: Transcript): Transcript {
  const first = transcript.findIndex((entry) => evidence.includes(entry));
  const last = transcript.findLastIndex((entry) => evidence.includes(entry));
  const catchUps: Transcript = receivedByServer(transcript, 'catchup');
  return transcript.filter((entry, index) => {
    if (evidence.includes(entry)) return true;
    // A broken disk has lasting effects, so it is shown even if it broke before the first entry.
    if (entry.kind === 'disk') return index < last;
    return index > first && index < last && (entry.kind === 'kill' || catchUps.includes(entry));
  });
}

/** The word that a fault's line shows in the column for the message type. */
const FAULT_VERBS = { kill: 'kill -9', disk: 'disk', bytes: 'bytes' } as const;
/** The width of a short timestamp and the gap after it. */
const TIME_COLUMNS = 10;

/** Formats an entry as a line of a server's terminal, without the time. */
export function formatEntry(entry: TranscriptEntry, colours: ColourScheme = NO_COLOURS): string {
  const [line = ''] = formatLine(
    // `at` and `turn` say when an event happened. A transcript records neither, so both are 0.
    { at: 0, server: TESTED_UID, turn: 0 },
    directionOf(entry),
    // `mood` selects the highlighting of the line: none.
    { ...contentOf(entry), mood: 'plain' },
    {
      // Leaves the server's name (`tag`) uncoloured.
      paint: { ...colours, tag: NO_COLOURS.tag },
      time: 'short',
      tagColumns: 3,
      directionColumns: 3,
    },
  );
  return line.slice(TIME_COLUMNS);
}

function directionOf(entry: TranscriptEntry): string {
  if (!('message' in entry)) return '✗';
  if (entry.peer === CLIENT) return '←';
  return `${entry.kind === 'sent' ? '→' : '←'}${entry.peer}`;
}

function contentOf(entry: TranscriptEntry): LineContent {
  if (!('message' in entry)) {
    // `words.before` is the free text of a line.
    return lineContent(FAULT_VERBS[entry.kind], { words: { before: entry.text } });
  }
  const { message, peer } = entry;
  if (!isPeerMessage(message)) return messageContent(message);
  const mustAdoptValue = false; // the server's reason for its proposal is unknown here
  if (peer !== CLIENT) return sentMessageContent(message, mustAdoptValue);
  return { ...messageContent(message), words: { before: 'from a port outside the cluster' } };
}
