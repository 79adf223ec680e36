/** The network of a generated schedule. Its time is simulated, and is measured in ticks. */
import type { Uid } from '../../../composable-paxos.ts';
import { PEER_SCHEMAS, type PeerMessage } from '../../../messages.ts';
import { Random } from '../../../simulator/world/random.ts';
import { TESTED_UID } from '../transcript.ts';

export interface Packet {
  readonly from: Uid;
  readonly to: Uid;
  readonly message: PeerMessage;
}

/** A probability for each type of message; 0 if the type is missing. */
type Rates = Readonly<Record<string, number>>;

/** How the network treats messages. One that meets no fault arrives within one tick. */
export interface Weather {
  /** The chance that a message to a peer is late or lost. */
  readonly faultsToPeers: Rates;
  readonly faultsToServer: Rates;
  /** The chance that such a message is late, and not lost. */
  readonly lateness: number;
  readonly duplication: number;
  /** The chance that a message to the server is preceded by a copy of an old one of its type. */
  readonly replay: number;
  /** All messages from and to this server are late or lost. */
  readonly cutOff: Uid | null;
  /** Whether the network works against a decision, so that an instance collects rival links. */
  readonly isStalling: boolean;
  /** Picks packets that are lost for certain. */
  readonly loses?: (packet: Packet) => boolean;
}

export const CALM: Weather = {
  faultsToPeers: {},
  faultsToServer: {},
  lateness: 0,
  duplication: 0,
  replay: 0,
  cutOff: null,
  isStalling: false,
};

/** A late message takes from 1 to `10 ** MAX_DELAY_EXPONENT` ticks. */
const MAX_DELAY_EXPONENT = 1.7;

/** Draws a rate for each type of message: some states arise only if one type keeps failing. */
export function drawWeather(random: Random, uids: readonly Uid[]): Weather {
  const drawRates = (choices: readonly number[]): Rates =>
    Object.fromEntries(Object.keys(PEER_SCHEMAS).map((type) => [type, random.pick(choices)]));
  const kind = random.pick(['stalling', 'stalling', 'server lags', 'plain']);
  const lag = kind === 'server lags' ? { accepted: random.pick([0.7, 1]), catchup: 1 } : {};
  return {
    faultsToPeers: drawRates(random.chance(0.6) ? [0] : [0, 0.3, 0.6]),
    faultsToServer: { ...drawRates(kind === 'plain' ? [0, 0.5, 1] : [0, 0, 0.5]), ...lag },
    lateness: random.pick([0.2, 0.8]),
    duplication: random.pick([0, 0.2]),
    replay: random.pick([0, 0.1, 0.5]),
    cutOff: random.chance(0.15) ? random.pick(uids) : null,
    isStalling: kind === 'stalling',
  };
}

export class Network {
  weather = CALM;
  tick = 0;
  /** All packets that the peers have sent to the server so far, including the lost ones. */
  readonly sentToServer: Packet[] = [];
  readonly #seed: string;
  /** Sorted by `dueTick`. */
  readonly #inFlight: { readonly packet: Packet; readonly dueTick: number }[] = [];
  readonly #randomByRoute = new Map<string, Random>();

  constructor(seed: string) {
    this.#seed = seed;
  }

  get inFlight(): readonly Packet[] {
    return this.#inFlight.map(({ packet }) => packet);
  }

  send(packet: Packet): void {
    const { from, to, message } = packet;
    if (to === TESTED_UID) this.sentToServer.push(packet);
    if (this.weather.loses?.(packet)) return;
    // With a stream for each route, the order in which the tester reads its sockets has no effect.
    const route = `${from} ${to}`;
    const random = this.#randomByRoute.get(route) ?? new Random(this.#seed, route);
    this.#randomByRoute.set(route, random);

    const { faultsToPeers, faultsToServer, lateness, duplication, cutOff } = this.weather;
    const faults = to === TESTED_UID ? faultsToServer : faultsToPeers;
    const drawDelay = () => random.powerOfTen(0, MAX_DELAY_EXPONENT);
    const hasFault = from === cutOff || to === cutOff || random.chance(faults[message.type] ?? 0);
    if (!hasFault) this.#schedule(packet, random.next());
    else if (random.chance(lateness)) this.#schedule(packet, drawDelay());
    if (random.chance(duplication)) {
      this.#schedule(packet, random.chance(0.5) ? random.next() : drawDelay());
    }
  }

  /** Removes the next packet that is due by `endTick`, and advances the time to its arrival. */
  take(endTick: number): Packet | undefined {
    const [next] = this.#inFlight;
    if (next === undefined || next.dueTick > endTick) return undefined;
    this.#inFlight.shift();
    this.tick = next.dueTick;
    return next.packet;
  }

  #schedule(packet: Packet, delayTicks: number): void {
    const dueTick = this.tick + delayTicks;
    const index = this.#inFlight.findLastIndex((other) => other.dueTick <= dueTick) + 1;
    this.#inFlight.splice(index, 0, { packet, dueTick });
  }
}
