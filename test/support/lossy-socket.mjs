/**
 * A preload that gives a server's UDP sockets the faults in its URL's query:
 *
 *   lossy                   Loses every 13th long packet to a peer. A datagram needs all its packets.
 *   follower                Loses each prepare, so that the server never becomes master.
 *   dies-after-long-accept  Kills the server when it has saved a long link, and wants to say so.
 */
import { Socket } from 'node:dgram';
import { readFileSync } from 'node:fs';

const PACKET_BYTES = 1_400;
const LONG_BYTES = 1_000;
const LOSS_PERIOD = 13;

const faults = new URL(import.meta.url).searchParams;
const cluster = JSON.parse(readFileSync(process.argv[process.argv.indexOf('--cluster') + 1]));
const peerPorts = Object.values(cluster).map((address) => Number(address.split(':')[1]));
/** The number of long packets that were sent to each port. */
const packetCounts = new Map();
let hasReceivedLong = false;

function isLost({ length }, port) {
  if (length < LONG_BYTES || !peerPorts.includes(port)) return false;
  const before = packetCounts.get(port) ?? 0;
  const after = before + Math.ceil(length / PACKET_BYTES);
  packetCounts.set(port, after);
  return Math.floor(after / LOSS_PERIOD) > Math.floor(before / LOSS_PERIOD);
}

const { send, emit } = Socket.prototype;
Object.assign(Socket.prototype, {
  emit(name, ...args) {
    hasReceivedLong ||= name === 'message' && args[0].length >= LONG_BYTES;
    return emit.call(this, name, ...args);
  },
  send(bytes, port, ...rest) {
    const hasType = (type) => Buffer.from(bytes).includes(`{"type":"${type}`);
    if (faults.has('dies-after-long-accept') && hasReceivedLong && hasType('accepted')) {
      process.kill(process.pid, 'SIGKILL');
    }
    if (faults.has('follower') && hasType('prepare')) return;
    if (faults.has('lossy') && isLost(bytes, port)) return;
    send.call(this, bytes, port, ...rest);
  },
});
