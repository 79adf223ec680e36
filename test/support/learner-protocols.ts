/** Protocols that a learner might write, as changes to Paxos, and a way to check them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import 'tsx'; // a learner writes TypeScript
import { formatResult } from '../../src/programs/invent/format-result.ts';
import { SLOT_COUNT } from '../../src/programs/invent/results.ts';
import { checkFile } from '../../src/programs/invent/worker.ts';
import { temporaryDirectory } from './processes.ts';

/** The bodies of the four functions, and the code above them. */
const PAXOS_SOURCE = {
  top: '',
  prepare: 'return id < memory.promised ? null : { ...memory, promised: id };',
  accept: 'return id < memory.promised ? null : { promised: id, accepted: { id, value } };',
  quorum: 'return Math.floor(servers / 2) + 1;',
  propose: 'return accepted.toSorted((a, b) => b.id - a.id)[0]?.value ?? own;',
};

export type Changes = Partial<typeof PAXOS_SOURCE>;

/** A test case: its title, how it differs from Paxos, and patterns that the output must match. */
export type VerdictCase = readonly [title: string, changes: Changes, ...expected: RegExp[]];

/** Returns a file with `prepare` in line 2, `accept` in 3, `quorum` in 4 and `propose` in 5. */
export function paxosWith(changes: Changes): string {
  const { top, prepare, accept, quorum, propose } = { ...PAXOS_SOURCE, ...changes };
  const lines = [
    top,
    `export function prepare(memory, id) { ${prepare} }`,
    `export function accept(memory, id, value) { ${accept} }`,
    `export function quorum(servers, phase) { ${quorum} }`,
    `export function propose(own, accepted) { ${propose} }`,
  ];
  return lines.map((line) => `${line.replaceAll('\n', ' ')}\n`).join('');
}

/** Checks a file with this text in the current thread. Returns what `npm run invent` prints. */
export async function checkText(t: TestContext, text: string, name = 'mine.mts'): Promise<string> {
  const path = join(temporaryDirectory(t), name);
  writeFileSync(path, text);
  const lines: string[] = [];
  await checkFile(path, new Int32Array(SLOT_COUNT), (result) => {
    lines.push(...formatResult(result, 'mine.ts'));
  });
  return lines.join('\n');
}
