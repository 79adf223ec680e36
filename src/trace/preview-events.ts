/**
 * Upgrades trace events of the preview release, which predates the first numbered trace format. Its
 * events held the whole state instead of the changes, and did not name the cluster.
 */

import type { Uid } from '../composable-paxos.ts';
import { CHAIN_SCHEMA, validateStateFields } from '../fields.ts';
import type { ServerState } from '../state.ts';
import { chainOf, digestOf } from '../store/messages/links.ts';
import { ANY_UID, isRecord, validateFields } from '../validation/shapes.ts';

/** One line of a trace file, parsed as JSON but not validated. */
type Line = Readonly<Record<string, unknown>>;

/** A placeholder for the digest, which sync requests lacked. */
const NO_DIGEST = '00000000';

/**
 * Returns whether this line is a start event of the preview. Such an event lists the server's
 * `layers`, but not the servers of the cluster (`uids`).
 */
export function isPreviewStartEvent(line: Line): boolean {
  return line['event'] === 'start' && 'layers' in line && !('uids' in line);
}

/**
 * Converts a line to the current format. `uids` names the servers of the cluster. Invalid lines are
 * left as is.
 */
export function upgradePreviewEvent(line: Line, uids: readonly Uid[]): Line {
  const { event, state, chain, message, ...fields } = line;
  const fullState = parseState(state, uids);
  if (event === 'start' && fullState !== null) return { ...fields, event, uids, state: fullState };
  if (event === 'save' && fullState !== null) {
    const { instanceNumber, votesFrom, promisedId, acceptedId, acceptedValue } = fullState;
    const acceptor = { promisedId, acceptedId, acceptedValue };
    const digest = digestOf(fullState);
    return { ...fields, event, instanceNumber, votesFrom, digest, ...acceptor };
  }
  if (event === 'advance' && isRecord(chain)) {
    const chainFields = { instanceNumber: line['instanceNumber'], ...chain };
    if (validateFields(chainFields, CHAIN_SCHEMA, ANY_UID) !== null) return line;
    const digest = digestOf(chainOf(chainFields as unknown as ServerState));
    // In the current format, `advance` includes `chain` only if the server has caught up from a
    // peer. Such an event has a null `link`.
    return { ...fields, event, chain: line['link'] === null ? chain : null, digest };
  }
  // The preview did not record what a power cut destroyed.
  if (event === 'crash') return { lost: null, ...line };
  return isRecord(message) ? { ...line, message: upgradeMessage(message) } : line;
}

function parseState(state: unknown, uids: readonly Uid[]): ServerState | null {
  if (!isRecord(state)) return null;
  // `votesFrom` is always 1, because in the preview a server that lost its disk could not rejoin.
  const fullState = { members: uids, votesFrom: 1, ...state };
  return validateStateFields(fullState, ANY_UID) === null
    ? (fullState as unknown as ServerState)
    : null;
}

/** Adds defaults for the message fields that the preview did not have. */
function upgradeMessage(message: Line): Line {
  switch (message['type']) {
    case 'sync_request':
      return { digest: NO_DIGEST, ...message };
    case 'refused':
      return { isFinal: false, ...message }; // the client may retry
    case 'status_report':
      return { log: null, ...message }; // the server stores only its current state, and no log
    default:
      return message;
  }
}
