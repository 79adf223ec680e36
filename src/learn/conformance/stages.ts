/**
 * The *stages* of the conformance test: its test cases, in the order in which one writes a Paxos
 * server. A stage only sends messages and waits. The safety checks judge the replies.
 */
import type { Uid } from '../../composable-paxos.ts';
import { generateScenarios } from './generated/scenarios.ts';
import type { Scenario } from './peers.ts';
import * as acceptor from './stages/acceptor.ts';
import * as catchUp from './stages/catch-up.ts';
import * as learner from './stages/learner.ts';
import * as proposer from './stages/proposer.ts';

export interface Stage extends Scenario {
  /** The position among all stages, from 1. */
  readonly number: number;
  /** The part of a server that the stage tests. */
  readonly topic: string;
  readonly title: string;
  /**
   * Returns the scenarios of a generated stage. `run` is then only one of them, for the default
   * seed.
   */
  readonly generate?: (seed: number, startEpisode: () => boolean) => readonly Scenario[];
}

export const DEFAULT_SEED = 1;

const THREE_SERVERS = ['A', 'B', 'C'];
/**
 * The cluster for the stages that test how promises are handled. With three servers, the first
 * promise from a peer already completes a quorum, so a server that miscounts would still pass.
 */
const FIVE_SERVERS = ['A', 'B', 'C', 'D', 'E'];

const TABLE: readonly (readonly [
  topic: string,
  title: string,
  run: Scenario['run'],
  uids?: readonly Uid[],
])[] = [
  ['acceptor', 'Promise, then accept', acceptor.promiseAndAccept],
  ['acceptor', 'Refuse lower ids', acceptor.refuseLowerIds],
  ['acceptor', 'Treat a vote as a promise', acceptor.treatVoteAsPromise],
  ['acceptor', 'Report the accepted link', acceptor.reportVote],
  ['durability', 'Survive kill -9', acceptor.surviveKill],
  ['durability', 'Save before you answer', acceptor.saveBeforeAnswering],
  ['learner', 'Count votes by server and id', learner.countVotes],
  ['learner', 'Open the next instance', learner.openNextInstance],
  ['proposer', "Propose a client's value", proposer.proposeValue],
  ['proposer', 'Retry after a loss or a nack', proposer.retry],
  ['proposer', 'Count promises by server and id', proposer.countPromises, FIVE_SERVERS],
  ['proposer', 'Adopt the link with the highest id', proposer.adoptHighest, FIVE_SERVERS],
  ['proposer', 'Use each id for one link', proposer.useIdOnce],
  ['chain', 'Get each value chosen once', proposer.chooseEachValueOnce],
  ['chain', 'Apply reads; skip repeated writes', learner.applyLinks],
  ['catch-up', 'Help a server that is behind', catchUp.helpLaggingPeer],
  ['catch-up', 'Catch up, and never go back', catchUp.catchUpWhenBehind],
  ['catch-up', 'Apply new links after catching up', catchUp.continueAfterCatchUp],
  ['network', 'Ignore what is not for you', catchUp.ignoreStrayDatagrams],
  ['optional', 'Reject invalid values', catchUp.rejectInvalidValues],
];

export const STAGES: readonly Stage[] = [
  ...TABLE.map(([topic, title, run, uids = THREE_SERVERS], index) => {
    return { number: index + 1, topic, title, uids, run };
  }),
  {
    number: TABLE.length + 1,
    topic: 'everything',
    title: 'Survive generated schedules',
    uids: FIVE_SERVERS,
    run: async (peers) => {
      const scenarios = generateScenarios(FIVE_SERVERS, DEFAULT_SEED, () => true);
      await scenarios.find(({ uids }) => uids.length === FIVE_SERVERS.length)?.run(peers);
    },
    generate: (seed, startEpisode) => generateScenarios(FIVE_SERVERS, seed, startEpisode),
  },
];

/** The stages that run by default. They let a server assume that clients send valid values. */
export const REQUIRED_STAGES = STAGES.filter(({ topic }) => topic !== 'optional');

/** What a server can get wrong and still pass every stage. */
export const BLIND_SPOTS: readonly string[] = [
  'a missing fsync, or a save that is not atomic: kill -9 is not a power cut',
  "whether it polls its peers to catch up, or finishes a dead proposer's round",
  'a race between threads, or an order of messages that no test has produced',
  'a leak that shows only under a long load',
  'whether it ignores messages of another cluster',
  'whether it answers a rejoin_request, which a peer sends after a disk loss',
];
