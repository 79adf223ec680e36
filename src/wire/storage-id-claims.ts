/**
 * Encodes a `Claim` as white space at the end of a datagram.
 *
 * A field in the JSON would be easier to read, but servers reject messages with unknown fields.
 * Every JSON parser skips white space after the closing brace, so a server that knows nothing of
 * storage ids needs no code to ignore them.
 *
 * The claim is first written as text, such as `A,1a2b3c4d,pC,B=5e6f7a8b,C=r7`. Its fields are:
 *
 *   - the sender's name, and its storage id;
 *   - `p` if `predatesId` is set, followed by the `olderPeers`; this field may be empty;
 *   - `NAME=ID` for each peer whose id the sender knows.
 *
 * So in the example, A has the id 1a2b3c4d and saved its state before it had one. C has sent A a
 * message without a claim. A knows the ids of B and C.
 *
 * Each character then becomes six bits, with a space for 0 and a tab for 1. One more bit follows: a
 * space if the sender has saved a state on disk, and otherwise a tab.
 */
import { type Claim, UNKNOWN_ID } from '../trouble/storage-ids.ts';

const ALPHABET = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789,=';
const BITS_PER_CHARACTER = 6;
const SPACE = 0x20;
const TAB = 0x09;
const NEWLINE = 0x0a;

/** The pattern of a `StorageId`. */
export const STORAGE_ID = '(?:[0-9a-f]{8}|r[1-9][0-9]{0,15})';
const NAME = '[A-Z][0-9]{0,4}';
/** One `NAME=ID` field. */
const PEER = `${NAME}=(?:${STORAGE_ID}|${UNKNOWN_ID})`;
/** Captures the name, the id, the `p` flag, the `olderPeers`, and the `,NAME=ID` entries. */
const CLAIM = new RegExp(`^(${NAME}),(${STORAGE_ID}?),(p?)((?:${NAME}){0,9})((?:,${PEER}){0,9})$`);

/** Returns the white space that stands for a claim. */
export function encodeClaim({ uid, id, hasState, predatesId, olderPeers, peers }: Claim): string {
  const upgradeField = (predatesId ? 'p' : '') + olderPeers.join('');
  const entries = Object.entries(peers).map(([peer, peerId]) => `${peer}=${peerId}`);
  const text = [uid, id ?? '', upgradeField, ...entries].join(',');
  const codes = Array.from(text, (character) => ALPHABET.indexOf(character));
  const bits = codes.map((code) => code.toString(2).padStart(BITS_PER_CHARACTER, '0')).join('');
  return bits.replaceAll('0', ' ').replaceAll('1', '\t') + (hasState ? ' ' : '\t');
}

/** Returns the spaces and tabs at the end of a datagram, before its final newlines. */
export function claimBytesOf(datagram: Uint8Array): Uint8Array {
  let end = datagram.length;
  while (datagram[end - 1] === NEWLINE) end -= 1;
  let start = end;
  while (datagram[start - 1] === SPACE || datagram[start - 1] === TAB) start -= 1;
  return datagram.subarray(start, end);
}

/** Parses the result of `claimBytesOf`. Returns null if it is only ordinary white space. */
export function decodeClaim(bytes: Uint8Array): Claim | null {
  if (bytes.length % BITS_PER_CHARACTER !== 1) return null; // 1 is for the final bit
  let text = '';
  for (let start = 0; start + BITS_PER_CHARACTER < bytes.length; start += BITS_PER_CHARACTER) {
    const bits = bytes.subarray(start, start + BITS_PER_CHARACTER);
    text += ALPHABET[bits.reduce((code, byte) => 2 * code + Number(byte === TAB), 0)];
  }
  const match = CLAIM.exec(text);
  if (match === null) return null;
  const [, uid = '', id = '', flag, older = '', list = ''] = match;
  const entries = list.split(',').slice(1);
  return {
    uid,
    id: id === '' ? null : id,
    hasState: bytes.at(-1) === SPACE,
    predatesId: flag === 'p',
    olderPeers: older.match(new RegExp(NAME, 'g')) ?? [],
    peers: Object.fromEntries(entries.map((entry) => entry.split('='))),
  };
}
