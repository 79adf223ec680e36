/** The starter file that `npm run invent` writes: a protocol in which all servers say yes. */
export const TEMPLATE = `\
/**
 * Three servers must agree on one value. These four functions decide how.
 *
 * At first, everybody says yes to everything, and that goes wrong. Change the functions until
 * nothing goes wrong any more: \`npm run invent\` checks them whenever you save this file.
 *
 * Each attempt to get a value chosen has an id. Ids are numbers, and later attempts have higher
 * ones. A server answers with what it remembers from now on, or with null, which means "no".
 */
interface Accepted {
  id: number;
  value: string;
}

interface Memory {
  promised: number; // 0 at first. What you keep here is up to you
  accepted: Accepted | null;
}

/** A proposer asks this server: may I propose under this id? */
export function prepare(memory: Memory, id: number): Memory | null {
  return memory;
}

/** Then it asks: please accept this value. */
export function accept(memory: Memory, id: number, value: string): Memory | null {
  return { ...memory, accepted: { id, value } };
}

/** How many servers must say yes, to either question? */
export function quorum(servers: number): number {
  return 1;
}

/** What does it propose? \`accepted\`: what those who said yes had accepted, if anything. */
export function propose(own: string, accepted: readonly Accepted[]): string {
  return own;
}
`;
