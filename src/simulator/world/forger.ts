/**
 * Forges messages for the simulator. A forged datagram claims to come from a server, and carries a
 * huge proposal or instance number, usually the maximum, which no genuine message could exceed. A
 * single such datagram must not stop a cluster permanently. (If datagrams are not authenticated, an
 * attacker can do more harm than this.)
 */

import { RESERVED_NUMBER, type Uid } from '../../composable-paxos.ts';
import { Leaderless } from '../../epaxos/leaderless.ts';
import { MAX_NUMBER } from '../../fields.ts';
import type { PeerMessage } from '../../messages.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { MAX_NUMBER_LEAP } from '../../validation/plausibility.ts';

/**
 * The kinds of forgery:
 *
 * - `prepare` and `nack`: that message, with the maximum proposal number.
 * - `catchup`: a message that brings a lagging server up to date, with the maximum instance number.
 *   (A leaderless server gets a prepare with that instance number instead.)
 * - `leap`: a prepare whose proposal number is `MAX_NUMBER_LEAP` above the victim's promise. The
 *   victim still considers that jump plausible, so repeated leaps drive the number ever higher.
 *   (For a leaderless server, the proposal number is always the same.)
 */
export const FORGERIES = ['prepare', 'nack', 'catchup', 'leap'] as const;
export type Forgery = (typeof FORGERIES)[number];

/** Builds a forged message to `victim` that claims to come from `from`. */
export function forge(type: Forgery, from: Uid, victim: ReplicatedValue): PeerMessage {
  if (victim instanceof Leaderless) return forgeLeaderless(type, from, victim);
  const { instanceNumber, chain } = victim;
  const proposalId = { number: MAX_NUMBER, uid: from };
  switch (type) {
    case 'prepare':
      return { type, instanceNumber, proposalId };
    case 'leap': {
      const highest = victim.acceptorState.promisedId?.number ?? RESERVED_NUMBER;
      const number = highest + MAX_NUMBER_LEAP;
      return { type: 'prepare', instanceNumber, proposalId: { number, uid: from } };
    }
    case 'nack':
      return { type, instanceNumber, proposalId, promisedProposalId: proposalId };
    case 'catchup':
      return { type, ...chain, instanceNumber: MAX_NUMBER };
  }
}

/** Builds a forgery for a leaderless server, which has many undecided instances at once. */
function forgeLeaderless(type: Forgery, from: Uid, victim: Leaderless): PeerMessage {
  const { uncommittedInstances, firstKept, uids } = victim;
  const openInstance = uncommittedInstances[0] ?? firstKept;
  const proposalId = { number: MAX_NUMBER, uid: from };
  switch (type) {
    case 'prepare':
      return { type, instanceNumber: openInstance, proposalId };
    case 'leap': {
      const number = RESERVED_NUMBER + MAX_NUMBER_LEAP;
      const lastInstance = uncommittedInstances.at(-1) ?? firstKept;
      // Servers own the instance numbers in rotation, so this is the same server's next instance.
      const nextInstance = lastInstance + uids.length;
      return { type: 'prepare', instanceNumber: nextInstance, proposalId: { number, uid: from } };
    }
    case 'nack':
      return { type, instanceNumber: openInstance, proposalId, promisedProposalId: proposalId };
    case 'catchup': {
      // EPaxos has no such message, so an ordinary prepare carries the huge instance number.
      const ordinaryId = { number: RESERVED_NUMBER + 1, uid: from };
      return { type: 'prepare', instanceNumber: MAX_NUMBER, proposalId: ordinaryId };
    }
  }
}
