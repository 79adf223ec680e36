/** Formats the servers' replies for the client's output, as text or as JSON. */

import type { Uid } from '../../composable-paxos.ts';
import type { ChosenReply, MasterTermReport, ValueReply } from '../../layers/clients/messages.ts';
import type { SessionRequest } from '../../layers/clients/session.ts';
import type { Reply } from '../../messages.ts';
import { validateCommand } from '../../store/machine/commands.ts';
import { formatUsage } from '../../store/machine/memory.ts';
import { formatResult, parseResult, type ResultCode } from '../../store/machine/results.ts';
import { splitWords } from '../../store/machine/state-machine.ts';
import type {
  AnsweredReply,
  FoundReply,
  LogReport,
  MembersReply,
  StatusReply,
} from '../../store/messages/messages.ts';
import { formatList, printable, shorten } from '../../trace/printable.ts';
import { formatId } from '../../trace/text-providers.ts';
import { wrap } from '../../trace/wrap-columns.ts';

const VALUE_COLUMNS_IN_ERROR = 40;
const VALUE_COLUMNS_IN_STATUS = 20;
const REPORT_COLUMNS = 80;
const REPORT_INDENT = ' '.repeat(12);
const CLAUSE = /.+?(?:[,;](?= )|$)/g;
/** Matches a word with the spaces before it. A quoted value is one word, however long it is. */
const WORD_OR_VALUE = /\s*(?:"(?:[^"\\]|\\.)*"|\S)+/g;
/** The results of a store's command that has succeeded. */
const SUCCESS_CODES: readonly ResultCode[] = ['done', 'doneAs', 'sum', 'token'];

/** The value of a key, and its version; both are null if there is no such key. */
export interface KeyState {
  readonly key: string;
  readonly value: string | null;
  readonly version: string | null;
}

/** A server and its status, which is null if the server did not answer. */
export type ServerStatus = readonly [Uid, StatusReply | null];

/** Formats the reply to `request`: a write, read, query, master transfer or membership change. */
export function formatClientReply(server: Uid, reply: Reply, request?: SessionRequest): string {
  // Single-value servers reply `chosen` or `value`. Key-value servers reply `answered` or `found`.
  if (reply.type === 'chosen') return formatChosen(server, reply);
  if (reply.type === 'value') return formatValueReply(server, reply);
  if (reply.type === 'answered') return formatCommandResult(server, reply, request);
  if (reply.type === 'found') return formatQueryResult(server, reply);
  if (reply.type === 'transferred') {
    return `${server} is master, for ${formatDuration(reply.leaseLeftMs)} if it is not renewed`;
  }
  if (reply.type === 'changed') {
    // For a change that was in effect already, the reply names the latest change of any kind.
    const { instanceNumber } = reply;
    return `done as of instance ${instanceNumber}, and a quorum of the members has it on disk`;
  }
  throw new Error(
    `cannot format the "${reply.type}" reply of server ${server}: ` +
      'expected the result of a write, read, query, master transfer or membership change',
  );
}

/** Breaks an answer into rows of at most `columns`. A value stays whole, so it can be copied. */
export function wrapAnswer(answer: string, columns: number): string[] {
  return wrap(answer, columns, { indent: '  ', part: WORD_OR_VALUE });
}

/**
 * Returns a suffix saying that the removed servers may be switched off, or '' if there are none.
 */
export function formatRemovedServers(removed: readonly Uid[]): string {
  return removed.length === 0 ? '' : `: ${removed.join(' and ')} may be switched off`;
}

function formatChosen(server: Uid, { instanceNumber }: ChosenReply): string {
  return `chosen in instance ${instanceNumber}, answered by ${server}`;
}

/**
 * Formats the result of a command to the key-value store. Leaderless servers report a version
 * instead of an instance. Only a plain "ok" to a `set` or a `swap` shows that the key got it:
 * another command may have failed, written no key, or been the second on its key in a batch.
 */
function formatCommandResult(server: Uid, reply: AnsweredReply, request?: SessionRequest): string {
  const { answer, instanceNumber, isVersion = false } = reply;
  const command = request?.type === 'request' ? request.value : '';
  const note = request !== undefined && hasFailed(request, reply) ? ' (a failure)' : '';
  const format = (...parts: string[]) =>
    [quote(answer) + note, ...parts, `answered by ${server}`].join(', ');
  if (!isVersion) return format(`chosen in instance ${instanceNumber}`);
  const [verb] = splitWords(command) ?? [];
  const hasVersion = answer === formatResult('done') && (verb === 'set' || verb === 'swap');
  return hasVersion ? format(`version ${instanceNumber}`) : format();
}

/** Returns whether a key-value command has failed; false for one of another state machine. */
export function hasFailed(request: SessionRequest, reply: Reply): boolean {
  if (request.type !== 'request' || reply.type !== 'answered') return false;
  const result = parseResult(reply.answer);
  if (result === null || SUCCESS_CODES.includes(result.code)) return false;
  return validateCommand(request.value) === null;
}

/**
 * Formats the result of a query to the key-value store. A key that does not exist gives null. The
 * reply's `instanceNumber` is left out: from a leaderless server it is no instance, and the reply
 * does not say which kind of server has sent it.
 */
function formatQueryResult(server: Uid, { found, isCurrent }: FoundReply): string {
  const result = found === null ? 'there is nothing' : quote(found);
  return isCurrent ? `${result}, answered by ${server}` : `${result} at ${server}; it may be stale`;
}

function formatValueReply(server: Uid, { value, isCurrent, instanceNumber }: ValueReply): string {
  const result = value === null ? 'there is no value yet' : `${quote(value)} is the value`;
  if (isCurrent) return `${result}, answered by ${server}`;
  return `${result} at ${server}, in instance ${instanceNumber}; it may be stale`;
}

/** Formats a reply as JSON. */
export function formatReplyJson(
  server: Uid,
  { type: _type, requestId: _requestId, ...fields }: Reply,
): string {
  return toAsciiJson({ server, ...fields });
}

/** Formats the current value and version of a key. */
export function formatKeyState({ key, value, version }: KeyState): string {
  if (value === null) return `there is no ${printable(key)}`;
  return `${printable(key)} is ${quote(value)}, version ${version}`;
}

/** Describes a write that timed out. It has not failed: the value may still be chosen. */
export function formatUnknownOutcome(value: string): string {
  const quoted = quoteTruncated(value, VALUE_COLUMNS_IN_ERROR);
  return `the outcome is unknown: ${quoted} may have been chosen, or may be chosen later`;
}

/** Quotes a value, truncated to `columns`. */
function quoteTruncated(value: string, columns: number): string {
  return `"${shorten(printable(escapeQuotes(value)), columns)}"`;
}

/** Formats the member list, one member per line. */
export function formatMemberList(server: Uid, { instanceNumber, members }: MembersReply): string {
  const lines = Object.entries(members).map(([uid, { address, role, open }]) => {
    const progress = open === null ? 'does not answer' : `#${open}`;
    return `  ${uid.padEnd(5)} ${role.padEnd(8)} ${(address ?? '').padEnd(22)} ${progress}`;
  });
  return [
    `server ${server} may be stale: it is at #${instanceNumber}, and these are the members`,
    ...lines,
  ].join('\n');
}

/** Formats the member list as JSON. */
export function formatMembersJson(server: Uid, report: MembersReply): string {
  const { instanceNumber, members } = report;
  return toAsciiJson({ server, instanceNumber, members });
}

/** Whether the report comes from a leaderless server, whose log has no total order. */
function isLeaderless(log: LogReport | null): boolean {
  return log?.hasOneOrder === false;
}

/** Formats a server's status on several lines. Only a long value can exceed `columns`. */
export function formatStatusReport(
  server: Uid,
  report: StatusReply,
  columns = REPORT_COLUMNS,
): string {
  const { instanceNumber, value, waiting, uptimeMs } = report;
  const valueText = value === null ? 'none yet' : quote(value);
  const lines: (readonly [string, string])[] = [];
  lines.push([
    'instance',
    `${instanceNumber} is ${isLeaderless(report.log) ? 'the latest' : 'open'}`,
  ]);
  if (report.log === null) lines.push(['value', valueText]);
  else lines.push(...formatLogRows(report.log, instanceNumber));
  // A leaderless server has many open instances, so there is no single vote to show.
  if (!isLeaderless(report.log)) {
    lines.push(['promised', formatIdOr(report.promisedId, 'nothing yet')]);
    lines.push(['accepted', formatIdOr(report.acceptedId, 'nothing yet')]);
  }
  if (report.rejoin !== undefined) lines.push(['vote', formatRejoin(report.rejoin)]);
  if (report.waitsFor !== undefined)
    lines.push(['vote', `none yet: ${formatWait(report.waitsFor)}`]);
  lines.push(
    ['master', formatMaster(server, report)],
    ['queue', waiting === 0 ? 'empty' : `${waiting} queued`],
  );
  // A waiting server's replica hears nobody, whatever the network does.
  if (report.waitsFor === undefined)
    lines.push(['heard', formatLastContact(report) || 'there is no other server']);
  lines.push(['up', `for ${formatDuration(uptimeMs)}`]);
  const textColumns = columns - REPORT_INDENT.length;
  const rows = lines.map(([name, text]) => {
    const parts = name === 'value' ? [text] : wrap(text, textColumns, { part: CLAUSE });
    return `  ${name}`.padEnd(REPORT_INDENT.length) + parts.join(`\n${REPORT_INDENT}`);
  });
  return [`server ${server}`, ...rows].join('\n');
}

export function formatWait(peers: readonly Uid[]): string {
  return `it has asked ${formatList(peers)} to vouch for its state`;
}

/** Says in a few words why a server has no vote. Returns no words if it has one. */
function formatMissingVote({ rejoin, waitsFor }: StatusReply): string[] {
  if (waitsFor !== undefined) return [`waits for ${waitsFor.join(' ')}`];
  if (rejoin === undefined) return [];
  return [rejoin.isStuck ? 'may be stuck' : 'rejoining'];
}

/** Explains why a server that has lost its state cannot vote yet. */
function formatRejoin({ votesFrom, isStuck }: NonNullable<StatusReply['rejoin']>): string {
  if (isStuck) {
    const need =
      votesFrom === null
        ? 'a quorum of the others answers'
        : `the chain reaches instance ${votesFrom}`;
    const why = `too many servers have lost their state, so it cannot rejoin unless ${need}`;
    return `none: ${why}; its terminal says how to rescue the data or start over`;
  }
  if (votesFrom === null) return 'none yet: it is rejoining, and waits for a quorum of the others';
  return `none yet: it is rejoining, and votes from instance ${votesFrom} on`;
}

/** Returns the status rows for a key-value server's log, state and memory. */
function formatLogRows(log: LogReport, instanceNumber: number): [string, string][] {
  const { firstKept, snapshotAt, digest, size } = log;
  const state: [string, string][] = [['state', `${size}, digest ${digest}`]];
  if (log.usedBytes !== undefined && log.allowedBytes !== undefined) {
    state.push(['memory', `${formatUsage(log.usedBytes, log.allowedBytes)} used`]);
  }
  if (isLeaderless(log)) return state;
  const links =
    firstKept === instanceNumber ? 'no links' : `links ${firstKept} to ${instanceNumber - 1}`;
  return [['log', `${links}, a snapshot of everything before instance ${snapshotAt}`], ...state];
}

/** Formats a server's status as one line of at most `columns` columns. */
export function formatStatusLine([server, report]: ServerStatus, columns: number): string {
  if (report === null) return `${server}  does not answer`;
  const { instanceNumber, value, promisedId, acceptedId, waiting, uptimeMs } = report;
  const parts = [
    `#${instanceNumber}`.padEnd(6),
    `promised ${formatIdOr(promisedId, '-')}`.padEnd(13),
    `accepted ${formatIdOr(acceptedId, '-')}`.padEnd(13),
    formatMasterBriefly(server, report).padEnd(14),
    `queue ${waiting}`.padEnd(7),
    `up ${formatDuration(uptimeMs)}`.padEnd(10),
  ];
  parts.push(...formatMissingVote(report));
  const valueText = value === null ? 'no value' : quote(value);
  parts.push(report.log?.size ?? valueText);
  return shorten(`${server}  ${parts.join(' ')}`, columns);
}

/** Formats the status of all servers as one line. */
export function formatClusterStatus(reports: readonly ServerStatus[]): string {
  const summaries = reports.map(([server, report]) => {
    if (report === null) return `${server} does not answer`;
    const valueText =
      report.value === null ? 'no value' : quoteTruncated(report.value, VALUE_COLUMNS_IN_STATUS);
    const value = report.log === null ? valueText : `${report.log.size}, ${report.log.digest}`;
    const isMaster = report.hasLeases && report.master === server;
    const masterText = isMaster ? ` ${formatMasterBriefly(server, report)}` : '';
    const voteText = formatMissingVote(report)
      .map((why) => ` (${why})`)
      .join('');
    return `${server} #${report.instanceNumber} ${value}${masterText}${voteText}`;
  });
  return summaries.join(' | ');
}

/** Formats a status as JSON in plain ASCII, so that a value cannot send terminal control codes. */
export function formatStatusJson([server, report]: ServerStatus): string {
  if (report === null) return toAsciiJson({ server, isAnswered: false });
  const { type: _type, requestId: _requestId, ...fields } = report;
  return toAsciiJson({ server, isAnswered: true, ...fields });
}

export function toAsciiJson(content: object | string): string {
  // Escape everything outside printable ASCII.
  return JSON.stringify(content).replaceAll(/[^ -~]/g, (unit) => {
    return `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}

/** Quotes a value, and escapes the quotes and backslashes in it. */
function quote(value: string): string {
  return `"${printable(escapeQuotes(value))}"`;
}

function escapeQuotes(value: string): string {
  return value.replaceAll(/["\\]/g, '\\$&');
}

function formatIdOr(id: StatusReply['promisedId'], otherwise: string): string {
  return id === null ? otherwise : formatId(id);
}

/** Describes the master and its term. A follower knows only whose lease it honours. */
function formatMaster(server: Uid, { hasLeases, master, leaseLeftMs, reign }: StatusReply): string {
  if (!hasLeases) return 'none: any server proposes';
  if (master === null) return 'none that it knows of';
  const masterName =
    master === server
      ? `itself, for ${formatDuration(leaseLeftMs)} more`
      : `${master}, as far as it knows`;
  return reign == null ? masterName : `${masterName}, ${formatTerm(reign)}`;
}

/** Formats how long the master has held its lease, as far as the reporting server knows. */
function formatTerm({ since, forMs }: MasterTermReport): string {
  const sinceText = since === null ? '' : `since instance ${since}, `;
  return `${sinceText}elected at least ${formatDuration(forMs)} ago`;
}

function formatMasterBriefly(server: Uid, { hasLeases, master, reign }: StatusReply): string {
  if (!hasLeases) return 'leases off';
  if (master === null) return 'no master';
  const masterName = master === server ? 'master' : `follows ${master}`;
  return reign == null ? masterName : `${masterName} ${formatDuration(reign.forMs)}`;
}

/** Formats the time since the server last heard from each peer. */
function formatLastContact({ heardMs }: StatusReply): string {
  return Object.entries(heardMs)
    .map(([uid, ms]) => `${uid} ${ms === null ? 'never' : `${formatDuration(ms)} ago`}`)
    .join(', ');
}

const SECOND_MS = 1_000;
const MINUTE_MS = 60 * SECOND_MS;
const HOUR_MS = 60 * MINUTE_MS;

function formatDuration(ms: number): string {
  if (ms < 10 * SECOND_MS) return `${(ms / SECOND_MS).toFixed(1)} s`;
  if (ms < 2 * MINUTE_MS) return `${Math.round(ms / SECOND_MS)} s`;
  if (ms < 2 * HOUR_MS) return `${Math.round(ms / MINUTE_MS)} min`;
  return `${Math.round(ms / HOUR_MS)} h`;
}
