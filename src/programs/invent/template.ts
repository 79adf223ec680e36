/** The starter file that `npm run invent` writes: a protocol in which all servers say yes. */
export const TEMPLATE = `\
/**
 * Three servers must agree on one value. These four functions decide how.
 *
 * At first, every server says yes to everything, so two values can be chosen. Change the functions
 * until that is impossible: \`npm run invent\` checks them whenever you save this file.
 * Each attempt to get a value chosen has an id, a number that is higher for later attempts.
 * A server says yes by returning its new memory, and no by returning null. All servers share this
 * file, so keep state only in the memory, and use neither random numbers nor the clock.
 */
interface Accepted {
  id: number;
  value: string;
}

interface Memory {
  promised: number; // 0 at first. Use it as you like, or add fields of your own
  accepted: Accepted | null;
}

/** A proposer asks this server: may I propose under this id? */
export function prepare(memory: Memory, id: number): Memory | null {
  return memory;
}

/** Then the proposer asks: please accept this value. */
export function accept(memory: Memory, id: number, value: string): Memory | null {
  return { ...memory, accepted: { id, value } };
}

/** How many servers must say yes? Phase 1 is \`prepare\`, and phase 2 is \`accept\`. */
export function quorum(servers: number, phase: 1 | 2): number {
  return 1;
}

/** Which value is proposed? \`accepted\` lists what the servers that said yes had accepted. */
export function propose(own: string, accepted: readonly Accepted[]): string {
  return own;
}
`;
