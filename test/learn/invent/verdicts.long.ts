/** Tests the verdicts of `npm run invent` on protocols that pass the three-server trials. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkText, paxosWith, type VerdictCase } from '../../support/learner-protocols.ts';

const CASES: readonly VerdictCase[] = [
  [
    'recognises Paxos even if the code renames the promised-id field and mutates its arguments',
    {
      prepare: 'if (id < (memory.newest ?? 0)) return null; memory.newest = id; return memory;',
      accept: `console.log(new Date());
        if (id < (memory.newest ?? 0)) return null;
        return Object.assign(memory, { newest: id, accepted: { id, value } });`,
      propose: `const best = accepted.sort((a, b) => a.id - b.id).pop();
        if (best) best.id = 0;
        return best?.value ?? own;`,
    },
    /^This is Paxos/m,
    /✓ four rounds: 31,400 states/,
    /✓ two rounds with every message order and loss/,
  ],
  [
    'finds that proposing the most frequent accepted value is unsafe with five servers',
    {
      propose: `const count = (a) => accepted.filter((b) => b.value === a.value).length;
        return accepted.toSorted((a, b) => count(b) - count(a) || b.id - a.id)[0]?.value ?? own;`,
    },
    /^✗ five servers: "pear" is chosen, and then "plum"/m,
    /A →BCDE accept/,
  ],
  [
    'finds that comparing only the first and the last promise is unsafe',
    {
      propose: `const first = accepted[0], last = accepted.at(-1);
        return first === undefined ? own : (last.id > first.id ? last : first).value;`,
    },
    /^✗ five servers: "pear" is chosen, and then "plum"/m,
    /"plum" under 2\.A\n.*"pear" under 3\.B\n.*"plum" under 2\.A\n/,
  ],
  [
    'recognises Flexible Paxos, and shows its quorums',
    { quorum: 'const few = Math.min(2, servers); return phase === 2 ? few : servers - few + 1;' },
    /no violation found.*This is Flexible Paxos/s,
    /phase 1 {2}1 {2}1 {2}2 {2}3 {2}4 {2}5 {2}6 {2}7 {2}8\n {2}phase 2 {2}1( {2}2){8}$/,
  ],
  [
    'reports that a safe variant is not Paxos, and shows how the two differ',
    { accept: 'return id === memory.promised ? { promised: id, accepted: { id, value } } : null;' },
    /✓ five servers.*no violation found.*A larger cluster or a longer run may still fail/s,
    /A server receives accept 2 "plum"\.\n {2}Your rules: no\n {2}Paxos: +yes$/,
  ],
  [
    'finds a bug that only a duplicate message triggers, and shows console.log output',
    {
      prepare: `if (id < memory.promised) return null;
        if (id > memory.promised || memory.accepted === null) return { ...memory, promised: id };
        console.log('forgetting');
        return { promised: id, accepted: null };`,
      accept: `if (id !== memory.promised) return null;
        return { promised: id, accepted: { id, value } };`,
    },
    /^✗ two rounds with every message.*\n {2}step \d+, prepare: forgetting$/ms,
  ],
];

for (const [title, changes, ...expected] of CASES) {
  test(`npm run invent ${title}`, async (t) => {
    const output = await checkText(t, paxosWith(changes));
    for (const pattern of expected) assert.match(output, pattern);
    assert.equal(output.includes('This is Paxos'), title.startsWith('recognises Paxos '));
  });
}
