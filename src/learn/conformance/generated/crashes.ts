/**
 * Decides when the server crashes. A restart costs real time, so random crashes would be too few to
 * hit a rare path through the server's code. Instead, the server crashes once in each *situation*:
 * a kind of message, the state that the message meets, and the server's reaction.
 */
import { compareProposalIds, type ProposalId } from '../../../composable-paxos.ts';
import type { Message } from '../../../messages.ts';
import type { Random } from '../../simulation/random.ts';
import { withHighestId } from '../safety-checks.ts';
import { sentByServer, type Transcript } from '../transcript.ts';

/** The chance that a new situation is used. Below 1, so that all schedules get some crashes. */
const CRASH_CHANCE = 0.3;

/** What a message means to the server. */
export interface Situation {
  /** The type of the message, and how its id relates to the server's promise. */
  readonly request: string;
  /** How the message relates to the server's vote. */
  readonly vote: string;
}

/** Returns the highest id that the server has visibly promised, given one instance's messages. */
export function promisedIdIn(instanceMessages: Transcript): ProposalId | null {
  const promises = sentByServer(instanceMessages, 'prepare', 'promise', 'accepted');
  return withHighestId(promises)?.message.proposalId ?? null;
}

/** Classifies a message, given the earlier messages of the server's open instance. */
export function situationOf(instanceMessages: Transcript, message: Message): Situation {
  const lastVote = sentByServer(instanceMessages, 'accepted').at(-1)?.message;
  let vote = lastVote === undefined ? 'no vote' : 'vote';
  if (message.type !== 'prepare' && message.type !== 'accept') {
    return { request: message.type, vote };
  }
  if (message.type === 'accept' && message.proposalValue.id === lastVote?.proposalValue.id) {
    vote = 'vote for this link';
  }
  const relation = relationOf(message.proposalId, promisedIdIn(instanceMessages));
  return { request: `${message.type} ${relation}`, vote };
}

function relationOf(id: ProposalId, promisedId: ProposalId | null): string {
  if (promisedId === null) return 'first';
  const order = compareProposalIds(id, promisedId);
  if (order <= 0) return order < 0 ? 'lower' : 'equal';
  return id.number === promisedId.number ? 'higher by name' : 'higher';
}

/** The situations that have had their crash. All schedules of a run share one. */
export class Crashes {
  readonly #used = new Set<string>();

  /** Whether the disk breaks before the server gets the message. */
  breaksDisk({ request }: Situation, random: Random): boolean {
    return this.#claim(`disk: ${request}`, random);
  }

  /** Whether the server is killed after its reaction, which names what it has sent or learned. */
  killsAfter({ request, vote }: Situation, reaction: string, random: Random): boolean {
    return reaction !== '' && this.#claim(`kill: ${request}, ${vote}, ${reaction}`, random);
  }

  #claim(key: string, random: Random): boolean {
    if (this.#used.has(key) || !random.chance(CRASH_CHANCE)) return false;
    this.#used.add(key);
    return true;
  }
}
