/**
 * Extends `state-order.ts` to EPaxos, where a server votes in many instances at once. A store or a
 * node needs no extension, because its log follows from its instance number.
 */

import type { LinkId } from '../../chain.ts';
import { UNTOUCHED } from '../../composable-paxos.ts';
import type { SavedInstances } from '../../epaxos/compaction.ts';
import type { InstanceState } from '../../epaxos/instance.ts';
import { ExecutedSet, type SerializedExecutedSet } from '../../epaxos/order.ts';
import type { ServerState } from '../../state.ts';
import type { Snapshot } from '../../store/log/snapshot.ts';
import { haveCommonRun, isAcceptorAhead, isSameOnDisk } from './state-order.ts';

const UNKNOWN_INSTANCE: InstanceState = { ...UNTOUCHED, seen: null, chosen: null };

/** Tests whether `a` is ahead of `b` in any EPaxos instance. A Multi-Paxos state has none. */
export function isLeaderlessStateAhead(a: ServerState, b: ServerState): boolean {
  const [ofA, ofB] = [instancesOf(a), instancesOf(b)];
  const isBeyondSnapshot = (number: number) => number > 0 && !ofB.inSnapshot.has(number);
  if (ofA.inSnapshot.serialized.flat().some(isBeyondSnapshot)) return true;
  return [...ofA.states].some(
    ([key, state]) => isBeyondSnapshot(Number(key)) && isInstanceAhead(state, ofB.states.get(key)),
  );
}

/**
 * Tests whether `a` is ahead of `b` in an EPaxos instance, and shows that it has its history. A
 * snapshot removes the links whose ids show that, so a later state of the same cluster can fail.
 */
export function continuesLeaderlessState(a: ServerState, b: ServerState): boolean {
  return isLeaderlessStateAhead(a, b) && haveCommonRun(linkIdsOf(a), linkIdsOf(b));
}

function linkIdsOf(state: ServerState): LinkId[] {
  return [...instancesOf(state).states.values()].flatMap(
    ({ chosen, acceptedValue, seen }) => (chosen ?? acceptedValue ?? seen?.link)?.id ?? [],
  );
}

function isInstanceAhead(a: InstanceState, b = UNKNOWN_INSTANCE): boolean {
  if (a.chosen !== null) return !isSameOnDisk(a.chosen, b.chosen);
  if (b.chosen !== null) return false;
  return isAcceptorAhead(a, b) || (a.seen !== null && !isSameOnDisk(a.seen, b.seen));
}

function instancesOf({ kept, members }: ServerState) {
  const { instances, snapshot } = (kept ?? {}) as Partial<SavedInstances>;
  const inSnapshot = new ExecutedSet(members.length);
  if (instances && snapshot) inSnapshot.merge(readExecutedSet(snapshot));
  const states = new Map(Object.values(instances ?? {}).flatMap((page) => Object.entries(page)));
  return { inSnapshot, states };
}

/** Reads the instances that a snapshot covers: its first piece, in the line after the header. */
function readExecutedSet({ parts }: Snapshot): SerializedExecutedSet {
  let text = '';
  for (const part of parts) {
    text += part;
    if (/\n.*\n/.test(text)) break;
  }
  const [_header, firstPiece = ''] = text.split('\n');
  const [_tag, executed] = JSON.parse(firstPiece);
  return executed;
}
