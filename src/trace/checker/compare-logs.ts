/**
 * Checks that all servers have the same log and the same state. It compares what their traces
 * report: the links that the servers decided, and the digests of their state.
 */

import type { Link } from '../../chain.ts';
import type { ReplicaEvent, TraceEvent } from '../events.ts';
import { describeLink } from './invariants/links.ts';

/** One server's log, as its trace reports it. */
export class TracedLog {
  readonly name: string;
  /** The reported links, by instance number. */
  readonly links = new Map<number, Link>();
  /** The digest of the server's state just before each instance. */
  readonly digests = new Map<number, string>();
  /** The server's open instance. */
  end = 1;
  /**
   * Describes the first instance for which the server reported two links; null if there is none.
   */
  contradiction: string | null = null;

  constructor(name: string) {
    this.name = name;
  }

  /** Records the links and digests of an event. Pass the events in order. */
  observe(event: ReplicaEvent | TraceEvent): void {
    if (event.event === 'apply') return this.#recordDigest(event.instanceNumber + 1, event.digest);
    if (event.event === 'snapshot') {
      const { instanceNumber, digest } = event;
      // A snapshot that is still being downloaded says nothing about this server's state.
      if (event.what === 'reading') return;
      this.end = Math.max(this.end, instanceNumber);
      if (digest !== null) this.#recordDigest(instanceNumber, digest);
    }
    if (event.event !== 'advance') return;
    this.end = Math.max(this.end, event.instanceNumber);
    if (event.link !== null) this.#recordLink(event.instanceNumber - 1, event.link);
  }

  /**
   * Returns the digest of the state before this instance, or null if it is unknown. A link without
   * commands leaves the state unchanged, so the digest before such a link still applies. The digest
   * may be unknown because a killed server did not trace its last digests.
   */
  digestBefore(instanceNumber: number): string | null {
    for (let candidate = instanceNumber; candidate > 0; candidate -= 1) {
      const digest = this.digests.get(candidate);
      if (digest !== undefined) return digest;
      const link = this.links.get(candidate - 1);
      if (link === undefined) return null;
      const hasCommands = 'update' in link || 'batch' in link;
      if (hasCommands) return null;
    }
    return null;
  }

  #recordLink(instanceNumber: number, link: Link): void {
    const previous = this.links.get(instanceNumber);
    this.links.set(instanceNumber, link);
    if (previous === undefined || areLinksEqual(previous, link)) return;
    const details = `${describeLink(previous)} and ${describeLink(link)}`;
    this.contradiction ??= `${this.name} has two links in instance ${instanceNumber}: ${details}`;
  }

  /** Records a digest. If an instance has several, the last one counts. */
  #recordDigest(instanceNumber: number, digest: string): void {
    this.digests.set(instanceNumber, digest);
  }
}

/** The result of comparing the logs of several servers. */
export interface Comparison {
  /** Whether no two reports conflict. */
  readonly isSame: boolean;
  /** Whether the logs agree and every server has caught up to the same instance. */
  readonly isLevel: boolean;
  /** A one-line description of the result. */
  readonly sentence: string;
}

/** Compares the logs pairwise. Reports the earliest difference, or else each log's progress. */
export function compareLogs(logs: readonly TracedLog[]): Comparison {
  const mismatch = { isSame: false, isLevel: false };
  for (const { contradiction } of logs) {
    if (contradiction !== null) return { ...mismatch, sentence: contradiction };
  }
  const differences = logs.flatMap((log, index) =>
    logs.slice(index + 1).flatMap((otherLog) => findDifferences(log, otherLog)),
  );
  const [first] = differences.sort((a, b) => a.instanceNumber - b.instanceNumber);
  if (first !== undefined) return { ...mismatch, sentence: first.sentence };

  const names = logs.map(({ name }) => name).join(', ');
  const end = Math.max(...logs.map((log) => log.end));
  const lagging = logs.filter((log) => log.end < end);
  if (lagging.length === 0) {
    const unknown = logs.filter((log) => log.digestBefore(end) === null).map(({ name }) => name);
    if (unknown.length > 0) {
      const skipped = `the last state of ${unknown.join(', ')} is unknown, and was not compared`;
      const sentence = `${names} have the same log: they are at instance ${end}; ${skipped}`;
      return { isSame: true, isLevel: true, sentence };
    }
    const digest = logs[0]?.digestBefore(end);
    const sentence = `${names} have the same log and the same state: they are at instance ${end}`;
    return { isSame: true, isLevel: true, sentence: `${sentence}, digest ${digest}` };
  }
  const behind = lagging.map((log) => `${log.name} is at instance ${log.end}`).join(', ');
  const sentence = `${names} have no conflicting links, but ${behind}, not yet at ${end}`;
  return { isSame: true, isLevel: false, sentence };
}

interface Difference {
  readonly instanceNumber: number;
  readonly sentence: string;
}

function findDifferences(log: TracedLog, otherLog: TracedLog): Difference[] {
  return [findLinkDifference(log, otherLog), findStateDifference(log, otherLog)].filter(
    (difference) => difference !== null,
  );
}

function findLinkDifference(log: TracedLog, otherLog: TracedLog): Difference | null {
  for (const [instanceNumber, link] of [...log.links].sort(([a], [b]) => a - b)) {
    const otherLink = otherLog.links.get(instanceNumber);
    if (otherLink === undefined || areLinksEqual(link, otherLink)) continue;
    const first = `${log.name} has ${describeLink(link)}`;
    const details = `${first}, and ${otherLog.name} has ${describeLink(otherLink)}`;
    return {
      instanceNumber,
      sentence: `the logs differ: in instance ${instanceNumber} ${details}`,
    };
  }
  return null;
}

function findStateDifference(log: TracedLog, otherLog: TracedLog): Difference | null {
  const instanceNumbers = new Set([...log.digests.keys(), ...otherLog.digests.keys()]);
  for (const instanceNumber of [...instanceNumbers].sort((a, b) => a - b)) {
    const ownDigest = log.digestBefore(instanceNumber);
    const otherDigest = otherLog.digestBefore(instanceNumber);
    if (ownDigest === null || otherDigest === null || ownDigest === otherDigest) continue;
    const digests = `${ownDigest} at ${log.name}, and ${otherDigest} at ${otherLog.name}`;
    return {
      instanceNumber,
      sentence: `the states differ before instance ${instanceNumber}: the digest is ${digests}`,
    };
  }
  return null;
}

/** Compares two links, ignoring the order of their fields. */
function areLinksEqual(link: Link, otherLink: Link): boolean {
  return canonicalJson(link) === canonicalJson(otherLink);
}

function canonicalJson(link: Link): string {
  return JSON.stringify(Object.entries(link).sort(([a], [b]) => (a < b ? -1 : 1)));
}
