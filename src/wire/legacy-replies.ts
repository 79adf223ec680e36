/**
 * Legacy reply formats, for compatibility with early releases. Their clients reject replies with
 * unknown fields, and their servers omit the fields that were added later.
 */
import { isRecord } from './shapes.ts';

/**
 * The fields that were added later. In a refusal, `isFinal` means that a retry is useless, and
 * `isFull` that the store is full. `isVersion` marks a leaderless answer, and `freeFrom` is the
 * first unused number for server names. In a status report, `reign` is the master's term, `rejoin`
 * the progress of a rejoin, and `log` describes a store's log.
 */
type LaterField = 'isFinal' | 'isFull' | 'isVersion' | 'freeFrom' | 'reign' | 'rejoin' | 'log';
/** A reply of any layer. `Reply` would not do: it is `never` until a layer adds a reply to it. */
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
    const { isFinal: _, isFull: __, ...legacy } = reply;
    return legacy;
  }
  if (reply.type === 'answered' && reply.isVersion !== undefined) {
    const { isVersion: _, ...legacy } = reply;
    return legacy;
  }
  if (reply.type === 'members_report' && reply.freeFrom !== undefined) {
    const { freeFrom: _, ...legacy } = reply;
    return legacy;
  }
  if (reply.type !== 'status_report') return null;
  const { rejoin: _, ...report } = reply;
  if (isRecord(report.log)) {
    const { firstKept, snapshotAt, digest, size } = report.log;
    return { ...report, log: { firstKept, snapshotAt, digest, size } };
  }
  const { reign: __, log: ___, ...legacy } = report;
  return legacy;
}
