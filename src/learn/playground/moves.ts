/**
 * The user's moves. A *move* is what one press adds to the script: a command or a wait, and the
 * deliveries of the sync requests that change nothing. Those would bury the messages that matter.
 */
import { summarizeEvents } from './event-summary.ts';
import { isNoOpSyncRequest, serversWithWork } from './next-move.ts';
import type { StorySession } from './story-session.ts';

/** The move that lets time pass until a timer has a visible effect. Other moves are commands. */
export const WAIT = Symbol('wait');
export type Move = string | typeof WAIT;

/** One wait fires at most this many timers to find one with a visible effect. */
const MAX_TIMERS_PER_WAIT = 20;

/** Plays a move. Throws an `Error` for the user if it is invalid, or if no timer is running. */
export function playMove(session: StorySession, move: Move): void {
  if (move === WAIT) return wait(session);
  session.execute(move);
  deliverNoOpSyncRequests(session);
}

function wait(session: StorySession): void {
  for (let timers = 0; timers < MAX_TIMERS_PER_WAIT; timers += 1) {
    const messageCountBefore = session.stage?.inFlight.length ?? 0;
    const step = session.waitForTimer();
    if (step === null && timers === 0) throw new Error('No timer is running.');
    if (step === null) return;
    const hasEffect = summarizeEvents(session.events.slice(step.firstEvent)) !== '';
    deliverNoOpSyncRequests(session);
    const cluster = session.stage;
    if (hasEffect || cluster === null || cluster.inFlight.length > messageCountBefore) return;
    if (!cluster.hasLeases && serversWithWork(cluster).length === 0) return;
  }
}

function deliverNoOpSyncRequests(session: StorySession): void {
  for (;;) {
    const cluster = session.stage;
    const request = cluster?.inFlight.find((message) => isNoOpSyncRequest(message, cluster));
    if (request === undefined) return;
    session.execute(`deliver ${request.name}`);
  }
}
