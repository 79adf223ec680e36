/** One seeded run of the textbook log: faults, and then none. The ledger judges every turn. */

import { Cluster, type Packet } from '../../../src/learn/textbook/cluster.ts';
import { findStuckLog, findTwoValues } from '../../../src/learn/textbook/harm.ts';
import { LogServer, NO_OP, type Outgoing } from '../../../src/learn/textbook/textbook-log.ts';
import { Random } from '../../../src/simulator/world/random.ts';

const EPISODES = 40;

/** A property of the log does not hold. Any other error is a crash of the code. */
export class Harm extends Error {}

/** Throws a `Harm` if the run goes wrong. `onTurn` sees everything that is sent. */
export function runSeed(
  seed: number,
  serverCount: number,
  Server = LogServer,
  onTurn: (uid: string, outgoing: Outgoing, cluster: Cluster) => void = () => {},
): void {
  const random = new Random('textbook log', seed, serverCount);
  const cluster = new Cluster([...'ABCDE'.slice(0, serverCount)], Server);
  const commands = new Set([NO_OP]);
  cluster.onTurn = (uid, outgoing) => {
    onTurn(uid, outgoing, cluster);
    check(cluster, uid, commands);
  };
  const submit = (uid: string) => {
    const command = `c${commands.size}`;
    commands.add(command);
    cluster.turn(uid, (server) => server.submit(command));
    return command;
  };
  runWithFaults(cluster, random, submit);
  runWithoutFaults(cluster, random.pick(cluster.uids), submit);
}

/**
 * In each episode one server acts, and only some servers can talk. So old leaders live on, and logs
 * grow ragged, which uniformly random delivery seldom achieves. A message may also arrive twice, or
 * many episodes late.
 */
function runWithFaults(cluster: Cluster, random: Random, submit: (uid: string) => void): void {
  const { uids, inFlight } = cluster;
  const reach = random.between(0.35, 0.8);
  const loss = random.pick([0, 0.1, 0.3]);
  const delays = random.pick([0, 0.1, 0.3]);
  const crashes = random.pick([0, 0.01, 0.05]);
  const late: Packet[] = [];
  const takeAny = (packets: Packet[]) => packets.splice(random.below(packets.length), 1);
  for (let episode = 0; episode < EPISODES; episode += 1) {
    const leaders = uids.filter((uid) => cluster.server(uid).isLeading);
    const campaigns = leaders.length === 0 || random.chance(0.2);
    const actor = random.pick(campaigns ? uids : leaders);
    if (campaigns) cluster.turn(actor, (server) => server.campaign());
    else if (random.chance(0.45)) cluster.turn(actor, (server) => server.heartbeat());
    else for (let burst = random.below(3); burst >= 0; burst -= 1) submit(actor);

    const reachable = uids.filter((uid) => uid === actor || random.chance(reach));
    while (random.chance(0.6)) inFlight.push(...takeAny(late));
    while (inFlight.length > 0) {
      const [packet] = takeAny(inFlight) as [Packet];
      if (random.chance(crashes)) cluster.restart(random.pick(uids));
      if (random.chance(0.05)) late.push(packet); // a duplicate
      if (random.chance(delays)) late.push(packet);
      else if (reachable.includes(packet.to) && !random.chance(loss)) cluster.deliver(packet);
    }
  }
  inFlight.push(...late);
}

/** With a good network and one leader, every server must apply the log up to a last command. */
function runWithoutFaults(cluster: Cluster, leader: string, submit: (uid: string) => string): void {
  cluster.flush();
  // The first attempt may only find out how high an id must be.
  for (let attempt = 0; attempt < 2; attempt += 1) {
    cluster.turn(leader, (server) => server.campaign());
    cluster.flush();
  }
  const last = submit(leader);
  cluster.settle(leader);
  const laggard = cluster.uids.find((uid) => cluster.server(uid).learner.applied.at(-1) !== last);
  if (laggard === undefined) return;
  throw new Harm(findStuckLog(cluster, leader) ?? `${laggard} does not apply the last command.`);
}

function check(cluster: Cluster, uid: string, commands: ReadonlySet<string>): void {
  const twoValues = findTwoValues(cluster);
  if (twoValues !== null) throw new Harm(twoValues);
  const truth = new Map(cluster.ledger.decisions.map(({ slot, value }) => [slot, value]));
  for (const value of truth.values()) {
    if (!commands.has(value)) throw new Harm(`"${value}" is chosen, but was never submitted.`);
  }
  const { chosen, applied } = cluster.server(uid).learner;
  for (const [slot, value] of chosen) {
    if (truth.get(slot) === value) continue;
    throw new Harm(`${uid} learns "${value}" in slot ${slot}, where it is not chosen.`);
  }
  const order: (string | undefined)[] = [];
  for (let slot = 1; truth.has(slot); slot += 1) {
    if (truth.get(slot) !== NO_OP) order.push(truth.get(slot));
  }
  const early = applied.find((value, index) => value !== order[index]);
  if (early !== undefined) throw new Harm(`${uid} applies "${early}" out of turn.`);
}
