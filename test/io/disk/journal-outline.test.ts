import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import { readJournalOutline } from '../../../src/io/disk/journal-outline.ts';
import { stateAfterDiskLoss } from '../../../src/state.ts';
import { temporaryDirectory } from '../../support/processes.ts';

test('readJournalOutline returns the latest counts and ids, and none of the data', (t) => {
  const directory = temporaryDirectory(t);
  assert.equal(readJournalOutline(join(directory, 'A.journal')), null);
  const file = new JournalFile(directory, 'A');
  t.after(() => file.close());
  const outlineAt = (count: number) => ({
    members: ['A', 'B'],
    instanceNumber: count,
    votesFrom: 1,
    saves: { A: count, 'B 0000000b': count - 1 },
    storageIds: { id: '0000000a', peers: { B: '0000000b' }, moves: { B: count >> 1 } },
  });
  const links: object[] = [];
  for (let count = 1; count <= 5; count += 1) {
    const acceptedValue = { update: `${count}`.repeat(1_000), id: `A-00000000-${count}` };
    const data = { acceptedValue, kept: { links: [...links] } };
    file.save({ ...stateAfterDiskLoss('A', ['A', 'B']), ...outlineAt(count), ...data });
    links.push(acceptedValue);
    assert.deepEqual(readJournalOutline(join(directory, 'A.journal')), outlineAt(count));
  }
});
