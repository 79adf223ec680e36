/** `rescue` tells a cluster from the one before its reset, and from no other state of its own. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { refuseMixedClusters } from '../../../src/programs/rescue/mixed-clusters.ts';
import { stateAfterDiskLoss } from '../../../src/state.ts';
import { temporaryDirectory } from '../../support/processes.ts';

/** A copy of one server's files. */
interface Copy {
  /** The server's own id, and then those of its peers, as in `A=1 B=r7`. A digit is a random id. */
  readonly ids: string;
  /** The file that has the ids. */
  readonly ending?: string;
  readonly votesFrom?: number;
  readonly members?: readonly string[];
}

function save(t: TestContext, copy: Copy | string) {
  const fields = typeof copy === 'string' ? { ids: copy } : copy;
  const { ids, ending = 'ids', votesFrom = 1, members = ['A', 'B', 'C'] }: Copy = fields;
  const pairs = ids.split(' ').map((pair) => pair.replace(/(?<==)\d/, '0000000$&').split('='));
  const [[uid = '', id] = [], ...peers] = pairs;
  const record = { id, hasState: true, predatesId: false, olderPeers: [] };
  const directory = temporaryDirectory(t);
  const text = JSON.stringify({ ...record, peers: Object.fromEntries(peers) });
  writeFileSync(join(directory, `${uid}.${ending}`), text);
  const state = { ...stateAfterDiskLoss(uid, members), votesFrom };
  return { path: join(directory, `${uid}.json`), state };
}

const FIRST = 'A=1 B=2 C=3';
const AFTER_RESET = 'A=4 B=5 C=6';
const ALONE = { members: ['A'] };

suite('refuseMixedClusters', () => {
  const refused: Record<string, readonly (Copy | string)[]> = {
    'one server, before and after a reset': [FIRST, AFTER_RESET],
    'two servers, with a reset between them': [FIRST, 'C=6 B=5'],
    'two clusters with one server in common': ['A=1 B=2', 'C=6 B=5'],
    'two clusters with a rejoin in the same instance': ['A=1 B=r7 C=3', 'A=4 B=r7 C=6'],
    'two clusters, one of them with two rejoins': ['A=1 B=r7 C=r9', AFTER_RESET],
    'two clusters, if only a marker has the ids': [FIRST, { ids: AFTER_RESET, ending: 'mark' }],
    'two clusters of a single server': [
      { ids: 'A=1', ...ALONE },
      { ids: 'A=4', ...ALONE },
    ],
  };
  for (const [title, copies] of Object.entries(refused)) {
    test(`names the states of ${title}`, (t) => {
      const files = copies.map((copy) => save(t, copy));
      const paths = files.map(({ path }) => path).join(' and ');
      assert.throws(
        () => refuseMixedClusters(files),
        ({ message }: Error) => message.startsWith(paths),
      );
    });
  }

  const accepted: Record<string, readonly (Copy | string)[]> = {
    'of all servers': [FIRST, 'B=2 A=1 C=3', 'C=3 B=2'],
    'from before and after a rejoin': [FIRST, 'B=2 A=1', { ids: 'B=7 A=1 C=3', votesFrom: 7 }],
    'from before and after all have rejoined': [FIRST, { ids: 'A=7 B=r9 C=r12', votesFrom: 7 }],
    'from before and after a change of members': [FIRST, 'D=4 C=3 E=5', 'E=5 D=4 F=6'],
    'of which one began on an empty disk, and met no peer': [FIRST, 'B=5'],
    'that agree on one id, but not on another': [FIRST, 'C=3 B=5'],
    'of a peer that had no state yet': ['A=1 B=0', 'C=3 B=2'],
    'of peers that sent no ids': ['A=1 B=unknown C=unknown', 'B=2 A=unknown C=3'],
    'that have no ids': [FIRST, { ids: AFTER_RESET, ending: 'other' }],
    'whose ids are damaged': [FIRST, 'A=damaged B=5 C=6'],
  };
  for (const [title, copies] of Object.entries(accepted)) {
    test(`accepts states ${title}`, (t) => {
      refuseMixedClusters(copies.map((copy) => save(t, copy)));
    });
  }
});
