/**
 * `GET /watch`: streams changes of the store's keys and locks as server-sent events (SSE). A
 * watcher names the last change that it has seen, and gets all later ones. Each event has an id,
 * and a browser that reconnects sends the latest id back as `Last-Event-ID`.
 *
 * The first event, and every heartbeat, is a `progress` event. It carries an id only if the watcher
 * is a browser or named no starting point. Without the id, such a watcher would miss changes if it
 * reconnected before the first change. Other watchers get no id, so that they can treat every
 * event with an id as a change.
 *
 * The id `17:2` means that the watcher has the first two changes of instance 17, and
 * `17:10305419896` that it has all of them. The long number, the *history hash*, identifies that
 * instance's link. A cluster that was recreated with empty disks has a different link there, so it
 * can tell that an event id comes from the old cluster. A plain `17` also means all changes of
 * instance 17, but skips that check.
 *
 * The stream applies backpressure: it reads changes from the replica only as fast as the watcher
 * consumes them. If the watcher falls too far behind, or the server installs a snapshot, the stream
 * ends with the event `gone`.
 */
import type { ServerResponse } from 'node:http';
import { FNV_OFFSET, mixText } from '../../helpers/digest.ts';
import type { Change } from '../../store/machine/state-machine.ts';
import type { InstanceChanges, LockChange } from '../../store/watch.ts';
import type { ClientLog } from './client-log.ts';
import type { HttpResponse } from './context.ts';
import { HttpError } from './http-error.ts';
import { parseDecimal } from './target.ts';

/** The parsed parameters of a watch request. */
export interface WatchOptions {
  /** The name of the header or parameter that supplied `from`, for error messages. */
  readonly name: string;
  /** The event id or instance number after which the stream starts. */
  readonly from: string;
  /** The prefix of the keys to watch; null to watch no keys. */
  readonly keys: string | null;
  /** The prefix of the locks to watch; null to watch no locks. */
  readonly locks: string | null;
  readonly heartbeatMs: number;
  /** Whether the client accepts `text/event-stream`, as a browser's `EventSource` does. */
  readonly isEventSource?: boolean;
  /** The request named no starting point, so `from` is the server's latest instance. */
  readonly startsNow?: boolean;
  /** Fetches the cluster's open instance; null if no server answers. */
  readonly reached: () => Promise<number | null>;
}

/**
 * A position in the stream. The watcher has all changes before `instanceNumber`, and the first
 * `sentCount` changes of that instance.
 */
interface Position {
  readonly instanceNumber: number;
  readonly sentCount: number;
  /**
   * The client's history hash for the previous instance; null if it sent none, or it has been
   * verified.
   */
  readonly historyHash: number | null;
}

const RECONNECT_AFTER_MS = 1_000;
/**
 * The smallest history hash. No instance has this many changes, so hashes and counts never collide.
 */
const MIN_HISTORY_HASH = 10_000_000_000;

/**
 * Creates the streaming response. Throws an `HttpError` with status 400 if the starting point is
 * malformed, or 410 if this server cannot stream from there.
 */
export async function streamChanges(log: ClientLog, options: WatchOptions): Promise<HttpResponse> {
  const { from, name, reached } = options;
  const position = parsePosition(from);
  if (position === null) {
    throw new HttpError(
      400,
      `${name} must be an instance number or an event id, such as 17 or 17:2`,
    );
  }
  const isAheadOfServer = position.instanceNumber > log.instanceNumber;
  // This server may just be lagging, so ask an up-to-date server.
  const openInstance = isAheadOfServer ? await reached() : null;
  const isAheadOfCluster = openInstance !== null && position.instanceNumber > openInstance;
  if (isAheadOfCluster || isUnavailable(log, position)) {
    const { watchableFrom } = log;
    throw new HttpError(410, describeUnavailable(log, position), {
      extraFields: { watchableFrom },
    });
  }
  const headers = {
    'content-type': 'text/event-stream',
    'cache-control': 'no-store',
    'x-accel-buffering': 'no', // otherwise nginx buffers the events
  };
  const stream = (response: ServerResponse) =>
    new WatchStream(log, options, position, response).run();
  return { status: 200, headers, body: '', stream };
}

/** Parses an event id. `17` is after instance 17, and `17:2` is after its second change. */
function parsePosition(text: string): Position | null {
  // Matches `INSTANCE` or `INSTANCE:COUNT`, where COUNT may be a history hash.
  const [, instance = '', count] = /^([0-9]+)(?::([0-9]+))?$/.exec(text) ?? [];
  const number = parseDecimal(instance, 0);
  const sentCount = parseDecimal(count ?? '0', 0);
  if (number === null || sentCount === null) return null;
  if (sentCount >= MIN_HISTORY_HASH)
    return { instanceNumber: number + 1, sentCount: 0, historyHash: sentCount };
  const instanceNumber = count === undefined ? number + 1 : number;
  return { instanceNumber, sentCount, historyHash: null };
}

/** Returns whether the changes at this position were evicted, or may be another history's. */
function isUnavailable(log: ClientLog, position: Position): boolean {
  return position.instanceNumber < log.watchableFrom || failsHashCheck(log, position);
}

/** Returns whether this server has a different history hash than the watcher, or none any more. */
function failsHashCheck(log: ClientLog, { instanceNumber, historyHash }: Position): boolean {
  if (historyHash === null || instanceNumber > log.instanceNumber) return false;
  return historyHashOf(log, instanceNumber - 1) !== historyHash;
}

function historyHashOf(log: ClientLog, instanceNumber: number): number | null {
  const linkId = log.linkIdAt(instanceNumber);
  if (linkId === null) return null;
  const fnvHash = mixText(FNV_OFFSET, linkId) >>> 0; // as an unsigned 32-bit number
  return MIN_HISTORY_HASH + fnvHash;
}

/** Returns the event id that means "all changes up to and including this instance". */
function formatEventId(log: ClientLog, instanceNumber: number): string {
  const historyHash = historyHashOf(log, instanceNumber);
  return historyHash === null ? `${instanceNumber}` : `${instanceNumber}:${historyHash}`;
}

/** Says why this server cannot stream from a position, and what to do. */
function describeUnavailable(log: ClientLog, position: Position): string {
  return `${whyUnavailable(log, position)}: read the keys again`;
}

function whyUnavailable(log: ClientLog, { instanceNumber, historyHash }: Position): string {
  const { watchableFrom } = log;
  if (instanceNumber < watchableFrom) {
    return `changes before instance ${watchableFrom} are no longer kept on this server`;
  }
  if (historyHash === null) return 'this cluster has not reached that instance';
  const lastSeen = instanceNumber - 1;
  if (lastSeen < log.instanceNumber && log.linkIdAt(lastSeen) === null) {
    return `this server no longer has instance ${lastSeen}, so it cannot verify that event id`;
  }
  return 'that event id is from a different history than this cluster has';
}

class WatchStream {
  readonly #log: ClientLog;
  readonly #options: WatchOptions;
  readonly #response: ServerResponse;
  #position: Position;
  #isBufferFull = false;
  #isScheduled = false;

  constructor(log: ClientLog, options: WatchOptions, position: Position, response: ServerResponse) {
    this.#log = log;
    this.#options = options;
    this.#position = position;
    this.#response = response;
  }

  /** Streams events until the connection closes. */
  async run(): Promise<void> {
    const response = this.#response;
    const stopWatching = this.#log.watch(() => this.#scheduleSend());
    const heartbeatTimer = setInterval(() => this.#sendHeartbeat(), this.#options.heartbeatMs);
    response.on('drain', () => {
      this.#isBufferFull = false;
      this.#sendChanges();
    });
    const preamble = `retry: ${RECONNECT_AFTER_MS}\n: server ${this.#log.uid}\n`;
    this.#write(`${preamble}${this.#formatProgress()}`);
    this.#sendChanges();
    await new Promise<void>((resolve) => response.once('close', resolve));
    clearInterval(heartbeatTimer);
    stopWatching();
  }

  /** Schedules sending, so that it does not run inside a turn of the replica. */
  #scheduleSend(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    setImmediate(() => {
      this.#isScheduled = false;
      this.#sendChanges();
    });
  }

  #sendChanges(): void {
    while (!this.#isBufferFull && !this.#response.writableEnded) {
      if (isUnavailable(this.#log, this.#position)) return this.#endWithGone();
      const isHashVerified = this.#position.instanceNumber <= this.#log.instanceNumber;
      if (isHashVerified) this.#position = { ...this.#position, historyHash: null };
      const changed = this.#log.changesFrom(this.#position.instanceNumber);
      if (changed === null) return;
      this.#sendInstance(changed);
    }
  }

  #sendInstance(changed: InstanceChanges): void {
    const { instanceNumber, changes } = changed;
    const { keys, locks } = this.#options;
    const firstUnsent =
      instanceNumber === this.#position.instanceNumber ? this.#position.sentCount : 0;
    const allChanges = [
      ...(keys === null ? [] : changes),
      ...(locks === null ? [] : changed.locks),
    ];
    const matching = [...allChanges.entries()].filter(([index, change]) => {
      if (index < firstUnsent) return false;
      return 'lock' in change
        ? change.lock.startsWith(locks ?? '')
        : change.key.startsWith(keys ?? '');
    });
    const lastIndex = matching.at(-1)?.[0];
    const texts = matching.map(([index, change]) => {
      const isLast = index === lastIndex;
      const id = isLast
        ? formatEventId(this.#log, instanceNumber)
        : `${instanceNumber}:${index + 1}`;
      return formatChangeEvent(id, instanceNumber, change);
    });
    this.#position = { instanceNumber: instanceNumber + 1, sentCount: 0, historyHash: null };
    if (texts.length > 0) this.#write(texts.join(''));
  }

  #sendHeartbeat(): void {
    if (!this.#isBufferFull && !this.#response.writableEnded) this.#write(this.#formatProgress());
  }

  #formatProgress(): string {
    const text = this.#formatProgressWithId();
    const { isEventSource, startsNow } = this.#options;
    return isEventSource || startsNow ? text : text.replace(/^id: .*\n/, '');
  }

  /**
   * Formats a `progress` event: a heartbeat with the position up to which all changes were sent.
   */
  #formatProgressWithId(): string {
    const { instanceNumber, sentCount, historyHash } = this.#position;
    const data = { instance: instanceNumber - 1 };
    if (sentCount > 0) return formatEvent(`${instanceNumber}:${sentCount}`, 'progress', data);
    if (historyHash !== null)
      return formatEvent(`${data.instance}:${historyHash}`, 'progress', data);
    const isUpToDate = this.#log.changesFrom(instanceNumber) === null;
    const instance = Math.max(isUpToDate ? this.#log.instanceNumber : 0, instanceNumber) - 1;
    return formatEvent(formatEventId(this.#log, instance), 'progress', { instance });
  }

  #endWithGone(): void {
    const data = JSON.stringify({ detail: describeUnavailable(this.#log, this.#position) });
    this.#response.end(`event: gone\ndata: ${data}\n\n`);
  }

  #write(text: string): void {
    this.#isBufferFull = !this.#response.write(text);
  }
}

function formatChangeEvent(id: string, instance: number, change: Change | LockChange): string {
  if ('lock' in change) {
    const { lock, owner, token, isHeld } = change;
    return formatEvent(id, isHeld ? 'lock' : 'unlock', { lock, owner, token, instance });
  }
  const { key, value, version } = change;
  if (value === null) return formatEvent(id, 'delete', { key, instance, version });
  return formatEvent(id, 'set', { key, value, instance, version });
}

function formatEvent(id: string, event: string, data: object): string {
  return `id: ${id}\nevent: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
}
