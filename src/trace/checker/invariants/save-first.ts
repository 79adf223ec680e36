/** Invariant 6: an acceptor saves its state before it reports that state in a message. */

import type { Accepted, PeerMessage, Prepare, Promised } from '../../../messages.ts';
import { compareIds } from '../specification.ts';
import type { Invariant } from './invariant.ts';
import { formatOptionalId } from './links.ts';
import { INVARIANT } from './numbers.ts';
import type { DiskState } from './observed-run.ts';

export const SAVE_BEFORE_SEND: Invariant = {
  number: INVARIANT.saveBeforeSend,
  name: 'Save it, then say it',
  sentence: 'no promise or accepted message is sent before the state that it reports is durable',
  paper: '"Paxos Made Simple", §2.5: an acceptor writes down its answer before it sends it',
  watch: () => ({
    send: ({ message }, { disk }) =>
      reportsSavedState(message) ? checkAgainstDisk(message, disk) : null,
  }),
};

function reportsSavedState(message: PeerMessage): message is Prepare | Promised | Accepted {
  return ['prepare', 'promise', 'accepted'].includes(message.type);
}

/**
 * Checks a message against the sender's disk. For a prepare or a promise, the disk must have a
 * promise for at least that proposal id. For a promise, it must also have the accepted proposal
 * that the message reports.
 */
function checkAgainstDisk(message: Prepare | Promised | Accepted, disk: DiskState): string | null {
  const { type, instanceNumber, proposalId } = message;
  if (disk.instanceNumber > instanceNumber) return null; // the instance is already decided
  if (disk.instanceNumber < instanceNumber) {
    return describeUnsaved(message, `is still at instance ${disk.instanceNumber}`);
  }
  if (type === 'accepted') {
    if (compareIds(disk.acceptedId, proposalId) === 0) return null;
    return describeUnsaved(message, `says accepted ${formatOptionalId(disk.acceptedId)}`);
  }
  if (compareIds(disk.promisedId, proposalId) < 0) {
    return describeUnsaved(message, `says promised ${formatOptionalId(disk.promisedId)}`);
  }
  if (type === 'prepare') return null;
  if (compareIds(disk.acceptedId, message.lastAcceptedId) >= 0) return null;
  const saved = formatOptionalId(disk.acceptedId);
  const reported = formatOptionalId(message.lastAcceptedId);
  return describeUnsaved(message, `says accepted ${saved}, not ${reported}`);
}

/**
 * Describes a violation, as in `the server sends promise 2.A in instance 1 before saving its state:
 * the disk says promised 1.B`. `diskContents` is the text after `the disk`.
 */
function describeUnsaved(message: Prepare | Promised | Accepted, diskContents: string): string {
  const { type, proposalId, instanceNumber } = message;
  const sent = `${type} ${formatOptionalId(proposalId)} in instance ${instanceNumber}`;
  return `the server sends ${sent} before saving its state: the disk ${diskContents}`;
}
