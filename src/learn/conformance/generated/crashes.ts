/**
 * Decides when the server crashes. A restart costs real time, so random crashes would be too few to
 * hit a rare path through the server's code. Instead, the server crashes once in each *situation*:
 * a kind of message, the state that the message meets, and the server's reaction.
 */
import { isUpdate, type Link } from '../../../chain.ts';
import { compareProposalIds, type ProposalId } from '../../../composable-paxos.ts';
import type { Message } from '../../../messages.ts';
import { withHighestId } from '../safety-checks.ts';
import { sentByServer, type Transcript } from '../transcript.ts';

/** What a message means to the server. */
export interface Situation {
  /** The type of the message, and how its id relates to the server's promise. */
  readonly request: string;
  /** How the message relates to the server's vote. */
  readonly vote: string;
  /** What is special about the data that the server may have to save. Each counts on its own. */
  readonly traits: readonly string[];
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
  if (message.type !== 'prepare' && message.type !== 'accept' && message.type !== 'promise') {
    return { request: message.type, vote, traits: [] };
  }
  const { proposalId } = message;
  const traits = [`from ${proposalId.uid}`, `${String(proposalId.number).length} digits`];
  if (message.type === 'accept') {
    traits.push(kindOf(message.proposalValue));
    if (message.proposalValue.id === lastVote?.proposalValue.id) vote = 'vote for this link';
  }
  const relation = relationOf(proposalId, promisedIdIn(instanceMessages));
  return { request: `${message.type} ${relation}`, vote, traits };
}

function relationOf(id: ProposalId, promisedId: ProposalId | null): string {
  if (promisedId === null) return 'first';
  const order = compareProposalIds(id, promisedId);
  if (order <= 0) return order < 0 ? 'lower' : 'equal';
  return id.number === promisedId.number ? 'higher by name' : 'higher';
}

function kindOf(link: Link): string {
  if (!isUpdate(link)) return 'read';
  if ('request' in link) return 'request';
  return link.update === '' ? 'empty update' : 'update';
}

/** The situations that have had their crash. All schedules of a run share one. */
export class Crashes {
  readonly #used = new Set<string>();

  /** Allows more crashes right after the server's own accept, whose fate differs each time. */
  startSchedule(): void {
    for (const key of this.#used) if (key.startsWith('kill: promise')) this.#used.delete(key);
  }

  /** Whether the disk breaks before the server gets the message. */
  breaksDisk({ request }: Situation): boolean {
    return this.#claim([`disk: ${request}`]);
  }

  /** Whether the server is killed after its reaction, which names what it has sent or learned. */
  killsAfter({ request, vote, traits }: Situation, reaction: string): boolean {
    if (reaction === '') return false;
    const traitKeys = reaction === 'accepted' ? traits : [];
    return this.#claim([`kill: ${request}, ${vote}, ${reaction}`, ...traitKeys]);
  }

  /** Marks these keys as used, and returns whether one was new. */
  #claim(keys: readonly string[]): boolean {
    const usedCount = this.#used.size;
    for (const key of keys) this.#used.add(key);
    return this.#used.size > usedCount;
  }
}
