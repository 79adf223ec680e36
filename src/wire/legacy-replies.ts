/**
 * Legacy reply formats, for compatibility with early releases. Clients of those releases reject
 * replies with unknown fields. Servers of those releases omit the fields that were added later.
 */
import { isRecord } from '../checks/shapes.ts';

/** The fields that were added to replies later. Their names are part of the wire format. */
type LaterField =
  | 'isFinal' // in a refusal: the client should stop retrying
  | 'isProvisional' // in a refusal: a copy of the request may still take effect
  | 'isFull' // in a refusal: the key-value store is full
  | 'isVersion' // in an answer: `instanceNumber` holds a key's version, not an instance
  | 'freeFrom' // in a list of members: server names are unused from this number on (4 in D4)
  | 'reign' // in a status report: since when the current master has been master
  | 'rejoin' // in a status report: how far a server that has lost its disk has recovered
  | 'log'; // in a status report: the size and range of the stored log
/** Any reply. The type `Reply` would not do: it is `never` until another module extends it. */
type AnyReply = { readonly type: string } & { readonly [Field in LaterField]?: unknown };

/** The defaults of fields that older servers omit, by reply type. */
const DEFAULTS: Readonly<Record<string, object>> = {
  refused: { isFinal: false },
  status_report: { log: null },
};

/** Adds the default for each field that an older server omitted from a reply. */
export function withReplyDefaults(type: string, fields: object): object {
  return { ...DEFAULTS[type], ...fields };
}

/** Converts a reply to the legacy format. Returns null if its type needs no conversion. */
export function toLegacyReply(reply: AnyReply): object | null {
  if (reply.type === 'refused') {
    const { isFinal: _isFinal, isProvisional: _isProvisional, isFull: _isFull, ...legacy } = reply;
    return legacy;
  }
  if (reply.type === 'answered' && reply.isVersion !== undefined) {
    const { isVersion: _isVersion, ...legacy } = reply;
    return legacy;
  }
  if (reply.type === 'members_report' && reply.freeFrom !== undefined) {
    const { freeFrom: _freeFrom, ...legacy } = reply;
    return legacy;
  }
  if (reply.type !== 'status_report') return null;
  const { rejoin: _rejoin, ...report } = reply;
  // Early clients accept the fields `reign` and `log` only if the server stores a log.
  if (isRecord(report.log)) {
    // In `log`, they expect only the oldest entry's instance, the snapshot's instance, the digest
    // and the size.
    const { firstKept, snapshotAt, digest, size } = report.log;
    return { ...report, log: { firstKept, snapshotAt, digest, size } };
  }
  const { reign: _reign, log: _log, ...legacy } = report;
  return legacy;
}
