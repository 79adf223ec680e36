/**
 * Groups: several writes that travel as one request.
 *
 * A batch shares the round trip and the sync. But each of its requests still has its own timers,
 * its place in the queue, its link and its reply. So a server that gets many writes at once, over
 * HTTP or from its own program, joins them into the value of one request, a line for each:
 *
 *     a group of 2
 *     set color blue
 *     add visits 1
 *
 * To Paxos, and to every layer below `Store`, that is an ordinary value. The store takes it apart,
 * and applies each write as if it had come alone, under an id that follows from the group's id and
 * the write's position. So a write has its own answer and its own entry in the client table. Its
 * caller can retry it alone, at any server: whichever copy is chosen second changes nothing.
 *
 * A server admits a group whole, or refuses it whole. After a refusal, the sender sends each write
 * alone, so that one write cannot fail another.
 */
import {
  isUpdate,
  type Link,
  type RequestId,
  type UpdateLink,
  type UpdateWithRequestId,
  unbatchLink,
} from '../chain.ts';

/** The maximum number of writes in a group. All their answers must fit into one reply. */
export const MAX_GROUP_WRITES = 100;

/** A client id has 16 digits. In a group's id the last three are 0; in a write's, its position. */
const SENDER_DIGITS = 13;
const GROUP_DIGITS = '000';
const HEADER = /^a group of ([1-9][0-9]{0,2})(?:\n|$)/;

/** Turns a client id into one under which groups may be sent. */
export function toGroupClient(client: string): string {
  return client.slice(0, SENDER_DIGITS) + GROUP_DIGITS;
}

/** Returns the id of the write at this index of a group. */
export function writeIdOf(group: RequestId, index: number): RequestId {
  return withPosition(group, `${index + 1}`.padStart(GROUP_DIGITS.length, '0'));
}

/** Returns the id of the group in which this request travels, if it travels in one. */
export function groupIdOf(write: RequestId): RequestId {
  return withPosition(write, GROUP_DIGITS);
}

function withPosition(request: RequestId, digits: string): RequestId {
  return request.slice(0, SENDER_DIGITS) + digits + request.slice(SENDER_DIGITS + digits.length);
}

/** Returns the first line of a group. It is also the group's own answer in the client table. */
export function formatGroupHeader(size: number): string {
  return `a group of ${size}`;
}

/** Joins commands into the value of one request. No command may contain a line break. */
export function formatGroup(commands: readonly string[]): string {
  return `${formatGroupHeader(commands.length)}\n${commands.join('\n')}`;
}

/** Returns the number of writes that the value or the answer of a group names; otherwise null. */
export function parseGroupSize(request: RequestId, text: string): number | null {
  const size = Number(HEADER.exec(text)?.[1]);
  return size <= MAX_GROUP_WRITES && request.startsWith(GROUP_DIGITS, SENDER_DIGITS) ? size : null;
}

/** Returns the commands in the value of a request; null if the request is no group. */
export function parseGroup(request: RequestId, value: string): readonly string[] | null {
  const size = parseGroupSize(request, value);
  if (size === null) return null;
  const commands = value.split('\n').slice(1);
  return commands.length === size ? commands : null;
}

/** Tests only the first line of a link's value. `ungroup` also checks the number of lines. */
export function isGroup(link: Link): boolean {
  return isUpdate(link) && 'request' in link && parseGroupSize(link.request, link.update) !== null;
}

/** Returns the writes of a group, each as a link with its own request id; null for other links. */
export function ungroup(link: Link): readonly UpdateWithRequestId[] | null {
  if (!isUpdate(link) || !('request' in link)) return null;
  const { request, id } = link;
  const commands = parseGroup(request, link.update);
  return commands?.map((update, i) => ({ update, id, request: writeIdOf(request, i) })) ?? null;
}

/** Counts what `writesOf` returns, but reads only the first line of a group. */
export function countWrites(link: Link): number {
  let count = 0;
  for (const update of unbatchLink(link).filter(isUpdate)) {
    count += ('request' in update ? parseGroupSize(update.request, update.update) : null) ?? 1;
  }
  return count;
}

/** Returns the writes in a link, in order: also those in a batch, and those in a group. */
export function writesOf(link: Link): readonly (UpdateLink | UpdateWithRequestId)[] {
  return unbatchLink(link)
    .filter(isUpdate)
    .flatMap((update) => ungroup(update) ?? update);
}
