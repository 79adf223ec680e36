/**
 * The record of a scenario: the messages that the server under test sent and received, and the
 * faults that were injected.
 */
import type { Uid } from '../../composable-paxos.ts';
import { isPeerMessage } from '../../datagrams.ts';
import type { Message, PeerMessage, PeerMessages } from '../../messages.ts';
import { type ColourScheme, formatLine, NO_COLOURS } from '../../trace/line.ts';
import { type LineContent, lineContent } from '../../trace/line-content.ts';
import { messageContent, sentMessageContent } from '../../trace/message-text.ts';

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
    return (types as readonly string[]).includes(entry.message.type);
  });
}

/** The messages of each instance, among the first `length` entries of a transcript. */
const INDEXES = new WeakMap<
  Transcript,
  { length: number; byInstance: Map<number, TranscriptEntry[]> }
>();

/**
 * Returns the messages between servers that belong to one instance. A transcript only grows, so
 * each call indexes just the new entries.
 */
export function inInstance(transcript: Transcript, instanceNumber: number): Transcript {
  const index = INDEXES.get(transcript) ?? {
    length: 0,
    byInstance: new Map<number, TranscriptEntry[]>(),
  };
  INDEXES.set(transcript, index);
  for (const entry of transcript.slice(index.length)) {
    const instance = instanceOf(entry);
    if (instance === null) continue;
    if (!index.byInstance.has(instance)) index.byInstance.set(instance, []);
    index.byInstance.get(instance)?.push(entry);
  }
  index.length = transcript.length;
  return index.byInstance.get(instanceNumber)?.slice() ?? [];
}

function instanceOf(entry: TranscriptEntry): number | null {
  return 'message' in entry && isPeerMessage(entry.message) ? entry.message.instanceNumber : null;
}

/**
 * Returns `evidence` in the order of the transcript, with the likely causes from the same period:
 * the last crash, a broken disk, and a `catchup` that leads from one of its instances to another.
 */
export function excerptOf(transcript: Transcript, evidence: Transcript): Transcript {
  const first = transcript.findIndex((entry) => evidence.includes(entry));
  const last = transcript.findLastIndex((entry) => evidence.includes(entry));
  const period = transcript.slice(first, last + 1);
  const faults = transcript
    .slice(0, first)
    .filter(({ kind }) => kind === 'disk' || kind === 'kill');
  const causes = [
    // A disk stays broken until the next crash.
    faults.at(-1)?.kind === 'disk' ? faults.at(-1) : period.findLast(({ kind }) => kind === 'disk'),
    period.findLast(({ kind }) => kind === 'kill'),
    receivedByServer(period, 'catchup').findLast(({ message }) => {
      const isEarlier = (entry: TranscriptEntry) =>
        (instanceOf(entry) ?? Infinity) < message.instanceNumber;
      return evidence.some(isEarlier) && inInstance(evidence, message.instanceNumber).length > 0;
    }),
  ];
  return transcript.filter((entry) => evidence.includes(entry) || causes.includes(entry));
}

/** The word that a fault's line shows in the column for the message type. */
const FAULT_VERBS = { kill: 'kill -9', disk: 'disk', bytes: 'bytes' } as const;
/** The width of a short timestamp and the gap after it. */
const TIME_COLUMNS = 10;

/** Formats an entry as a line of a server's terminal, without the time. */
export function formatEntry(entry: TranscriptEntry, colours: ColourScheme = NO_COLOURS): string {
  const rows = formatLine(
    { at: 0, server: TESTED_UID, turn: 0 },
    directionOf(entry),
    { ...contentOf(entry), mood: 'plain' },
    {
      paint: { ...colours, tag: NO_COLOURS.tag },
      time: 'short',
      tagColumns: 3,
      directionColumns: 3,
    },
  );
  return rows.map((row) => row.slice(TIME_COLUMNS).trim()).join(' ');
}

function directionOf(entry: TranscriptEntry): string {
  if (!('message' in entry)) return '✗';
  if (entry.peer === CLIENT) return '←';
  return `${entry.kind === 'sent' ? '→' : '←'}${entry.peer}`;
}

function contentOf(entry: TranscriptEntry): LineContent {
  if (!('message' in entry)) {
    return lineContent(FAULT_VERBS[entry.kind], { words: { before: entry.text } });
  }
  const { message, peer } = entry;
  if (!isPeerMessage(message)) return messageContent(message);
  // The server's reason for its proposal is unknown here.
  if (peer !== CLIENT) return sentMessageContent(message, /* isAdoptedValue */ false);
  return { ...messageContent(message), words: { before: 'from a port outside the cluster' } };
}
