/**
 * *Traps*: faults that are aimed at the safety rules of `HeartbeatLeases` and `ReadRounds`. Each
 * rule matters only if a few datagrams arrive in a certain order, which random faults almost never
 * bring about. So a trap watches the events, and holds back or drops datagrams by their type.
 *
 * Traps are not actions of the schedule. They depend on its seed and on its kinds of fault, and end
 * when all faults do.
 */

import { quorumOf, RESERVED_NUMBER, type Uid } from '../../composable-paxos.ts';
import { HOLDER_SHARE } from '../../heartbeat-strategy.ts';
import { isMembersLink } from '../../store/messages/members-link.ts';
import type { MembersChange } from '../../store/messages/messages.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { isHeartbeat } from '../../trace/heartbeats.ts';
import { currentMembers } from '../clients/members-clients.ts';
import type { RegisterOperation } from '../clients/store-clients.ts';
import { type CrashPoint, placeholderAddresses } from '../world/machine.ts';
import type { Datagram } from '../world/network.ts';
import { Random } from '../world/random.ts';
import type { Schedule } from './actions.ts';
import { FAULT } from './fault-names.ts';
import type { Nemesis } from './nemesis.ts';

/** The probability that a granted heartbeat sets a trap: about one in five seconds. */
const TRAP_PROBABILITY = 0.02;
/** The probability that a master crashes while it sends an accept. */
const CRASH_PROBABILITY = 0.05;
const QUICK_RESTART_MS = 20;
/** Enough time for an election, once the lease is over. */
const ELECTION_MS = 1_000;
/** Enough time for new members to join and to hear a heartbeat. */
const JOIN_MS = 1_000;
/** With a clock this slow, a master still trusts its lease when a successor confirms a write. */
const SLOW_CLOCK_RATE = 0.6;
/** The probability that a poll of such a master sets a trap. */
const POLL_TRAP_PROBABILITY = 0.3;
const POLL_TRAP_MS = 5_000;

interface Trap {
  readonly lastsMs: number;
  fateOf(datagram: Datagram): 'passes' | 'dropped' | 'held';
  /** Returns whether this event springs the trap, which releases the held datagrams. */
  isSprungBy(event: TraceEvent): boolean;
}

export class HeartbeatTraps {
  readonly #nemesis: Nemesis;
  readonly #schedule: Schedule;
  readonly #random: Random;
  #trap: Trap | null = null;
  #isSprung = false;
  readonly #held: Datagram[] = [];

  constructor(nemesis: Nemesis, schedule: Schedule) {
    this.#nemesis = nemesis;
    this.#schedule = schedule;
    this.#random = new Random(schedule.seed, 'traps');
    nemesis.world.intercept = (datagram) => this.#intercept(datagram);
  }

  observe(event: TraceEvent): void {
    const { faults, healMs } = this.#schedule;
    if (event.at >= healMs) return;
    if (!this.#isSprung && this.#trap?.isSprungBy(event) === true) this.#release();
    if (event.event === 'lead' && event.proposalId.number === RESERVED_NUMBER) {
      if (this.#random.chance(CRASH_PROBABILITY)) this.#restart(event.server, 'half a broadcast');
    }
    if (this.#trap !== null || !faults.includes(FAULT.partitions)) return;
    this.#trap = this.#pickTrap(event);
    if (this.#trap === null) return;
    this.#isSprung = false;
    this.#nemesis.world.later(Math.min(this.#trap.lastsMs, healMs - event.at), () => {
      this.#trap = null;
      this.#release();
    });
  }

  /** Returns the trap that this event sets, or null. */
  #pickTrap(event: TraceEvent): Trap | null {
    const { server } = event;
    if (event.event === 'send' && event.message.type === 'extent_request') {
      const isSlow = (this.#schedule.clockRates[server] ?? 1) < SLOW_CLOCK_RATE;
      return isSlow && this.#random.chance(POLL_TRAP_PROBABILITY)
        ? this.#delayReports(server)
        : null;
    }
    const isGranted = event.event === 'lease' && event.what === 'extended';
    if (!isGranted || !this.#random.chance(TRAP_PROBABILITY)) return null;
    const windowMs = event.lastsMs / HOLDER_SHARE;
    const aimsAtMembers = this.#nemesis.hasChangingMembers && this.#random.chance(0.5);
    return aimsAtMembers ? this.#hideChange(server, windowMs) : this.#isolate(server, windowMs);
  }

  #intercept(datagram: Datagram): boolean {
    const fate = datagram.from === null ? 'passes' : (this.#trap?.fateOf(datagram) ?? 'passes');
    if (fate === 'dropped') this.#nemesis.world.lose(datagram, 'on the way');
    if (fate === 'held') this.#held.push(datagram);
    return fate !== 'passes';
  }

  #release(): void {
    const { world } = this.#nemesis;
    this.#isSprung = true;
    for (const datagram of this.#held.splice(0)) world.later(0, () => world.carry(datagram));
  }

  #restart(uid: Uid, point: CrashPoint): void {
    if (!this.#schedule.faults.includes(FAULT.crashes)) return;
    const crash = { do: 'crash', uid, point, power: false, skip: 0 } as const;
    this.#nemesis.beginAction({ ...crash, atMs: 0, downMs: QUICK_RESTART_MS });
  }

  /**
   * Cuts the master off. Either its heartbeats arrive just after a promise to a rival, or the
   * answers arrive after the rival has won. Its peers may restart, and so forget their grants.
   */
  #isolate(server: Uid, windowMs: number): Trap {
    const { world } = this.#nemesis;
    const heldType = this.#random.chance(0.7) ? 'heartbeat' : 'heartbeat_answer';
    const restartsPeers = heldType === 'heartbeat' && this.#random.chance(0.5);
    const restarted = restartsPeers ? world.uids.filter((uid) => uid !== server) : [];
    for (const uid of restarted) world.later(0, () => this.#restart(uid, 'now'));
    return {
      lastsMs: 2 * windowMs + ELECTION_MS,
      fateOf: ({ from, to, message }) => {
        if (from !== server && to !== server) return 'passes';
        if (!isHeartbeat(message)) return 'dropped';
        return message.type === heldType && !this.#isSprung ? 'held' : 'passes';
      },
      isSprungBy: (event) =>
        heldType === 'heartbeat'
          ? event.event === 'promise' && event.to !== event.server
          : event.event === 'lease' && event.what === 'ours' && event.server !== server,
    };
  }

  /**
   * Cuts the master off while it polls for a read. A client writes at its successor, and then reads
   * at the old master. Only then do the reports arrive.
   */
  #delayReports(master: Uid): Trap {
    const key = `trap${Math.round(this.#nemesis.world.nowMs)}`;
    const ask = (server: Uid, question: RegisterOperation) => {
      const options = { server, timeoutMs: ELECTION_MS, mayMove: false };
      this.#nemesis.beginAction({ atMs: 0, do: 'ask', client: 'c0', question, options, key });
    };
    return {
      lastsMs: POLL_TRAP_MS,
      fateOf: ({ from, to, message }) => {
        if (from !== master && to !== master) return 'passes';
        if (message.type === 'extent') return this.#isSprung ? 'passes' : 'held';
        return message.type === 'extent_request' ? 'passes' : 'dropped';
      },
      isSprungBy: (event) => {
        if (event.event === 'lease' && event.what === 'ours' && event.server !== master) {
          this.#nemesis.world.later(0, () => {
            ask(event.server, { type: 'request', value: key });
            ask(master, { type: 'read', isLocal: false });
          });
        }
        return (
          event.event === 'receive' && 'query' in event.message && event.message.query.endsWith(key)
        );
      },
    };
  }

  /**
   * Lets servers join, and keeps heartbeats from them for a window. Then gives them all a vote, in
   * a change whose outcome the *unaware* servers do not learn: the master, or a bare quorum that
   * includes it. The new voters can form a quorum without the servers that still hear the master.
   */
  #hideChange(master: Uid, windowMs: number): Trap {
    const { world, membersClients } = this.#nemesis;
    const { voters, others, used } = currentMembers(world);
    const unused = world.uids.filter((uid) => !used.includes(uid));
    const followers = voters.filter((uid) => uid !== master);
    const remove = this.#random.chance(0.5) ? [] : followers.slice(0, quorumOf(voters.length) - 1);
    const unaware = [master, ...remove];
    const hearers = remove.length === 0 ? voters : unaware;
    const vote = Object.fromEntries([...others, ...unused].map((uid) => [uid, null]));
    const joinedAtMs = world.nowMs + JOIN_MS;
    const changeAfterMs = JOIN_MS + windowMs;
    const request = (change: Partial<MembersChange>) => {
      if (world.nowMs < this.#schedule.healMs) membersClients.request(master, change);
    };
    if (unused.length > 0) world.later(0, () => request({ join: placeholderAddresses(unused) }));
    world.later(changeAfterMs, () => request({ remove, vote }));
    return {
      lastsMs: changeAfterMs + windowMs + ELECTION_MS,
      fateOf: ({ from, to, message }) => {
        const isDeaf = from === master && world.nowMs >= joinedAtMs && !hearers.includes(to);
        if (isHeartbeat(message)) return isDeaf ? 'dropped' : 'passes';
        if (from === master && message.type === 'accept') return 'passes';
        return this.#isSprung && unaware.includes(to) ? 'dropped' : 'passes';
      },
      isSprungBy: (event) =>
        event.at >= joinedAtMs + windowMs &&
        event.event === 'send' &&
        event.message.type === 'accept' &&
        isMembersLink(event.message.proposalValue),
    };
  }
}
