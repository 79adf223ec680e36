/** Helpers that compare and format links and ids. */

import {
  isLease,
  isUpdate,
  type Link,
  parseRequestId,
  type RequestId,
  unbatchLink,
} from '../../../chain.ts';
import type { ProposalId } from '../../../composable-paxos.ts';
import { type BatchLink, isBatch } from '../../../store/messages/links.ts';
import {
  formatRoster,
  isMembersLink,
  type MembersLink,
} from '../../../store/messages/members-link.ts';
import { formatValue } from '../../event-text.ts';
import { formatList } from '../../printable.ts';
import { formatId } from '../../text-providers.ts';

const MAX_LISTED_COMMANDS = 4;
/** A longer list loses its last commands. None is cut: two may differ only at their ends. */
const MAX_LISTED_CHARACTERS = 100;

export function isSameLink(a: Link, b: Link): boolean {
  if (a === b) return true;
  if (a.id !== b.id) return false;
  if (isBatch(a)) return isBatch(b) && isSameBatch(a, b);
  if (isUpdate(a)) return isUpdate(b) && a.update === b.update && requestOf(a) === requestOf(b);
  if (isLease(a)) return isLease(b) && a.lease === b.lease;
  if (isMembersLink(a)) return isMembersLink(b) && isSameChange(a, b);
  // `a` is a read, which has no content besides its id.
  return 'read' in b;
}

function isSameBatch(a: BatchLink, b: BatchLink): boolean {
  return (
    a.batch.length === b.batch.length &&
    a.batch.every((link, index) => isSameLink(link, b.batch[index] as Link))
  );
}

/** Compares two membership changes. */
function isSameChange(a: MembersLink, b: MembersLink): boolean {
  if (a.of !== b.of || a.by !== b.by || a.used.join(' ') !== b.used.join(' ')) return false;
  return formatRoster(a.members) === formatRoster(b.members);
}

function requestOf(link: Link): RequestId | null {
  return 'request' in link ? link.request : null;
}

/** Returns a key that consists of the client id and the request number. */
export function requestKeyOf(request: RequestId): string {
  const { client, number } = parseRequestId(request);
  return `${client}-${number}`;
}

export function formatOptionalId(id: ProposalId | null): string {
  return id === null ? 'nothing' : formatId(id);
}

/** Formats a link's content without cutting it, and lists the first few commands of a batch. */
export function formatLink(link: Link): string {
  return formatWithCommands(link, JSON.stringify);
}

/** Like `formatValue`, but lists the first few commands of a batch instead of one. */
export function formatWithCommands(value: Link | string, quote: (text: string) => string): string {
  const text = formatValue(value, quote);
  const links = typeof value === 'string' ? [] : unbatchLink(value);
  if (links.length < 2) return text;
  const commands = links.slice(0, MAX_LISTED_COMMANDS).map((link) => formatValue(link, quote));
  while (commands.length > 1 && commands.join('').length > MAX_LISTED_CHARACTERS) commands.pop();
  if (links.length > commands.length) commands.push(`${links.length - commands.length} more`);
  return text.replace(commands[0] ?? '', () => formatList(commands));
}

/** Formats two links that differ. They get their ids only if nothing else tells them apart. */
export function formatLinks(a: Link, b: Link): [string, string] {
  const format = formatLink(a) === formatLink(b) ? describeLink : formatLink;
  return [format(a), format(b)];
}

/** Formats a link's content and id, as in `"plum" (A-1036006e-1)`. */
export function describeLink(link: Link): string {
  return `${formatLink(link)} (${link.id})`;
}
