/** The repair of a journal does not need the memory for a second whole state. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { readStateOnDisk } from '../../../src/io/disk/read-state.ts';
import type { ServerState } from '../../../src/state.ts';
import { TEST_TIMEOUT_MS, temporaryDirectory } from '../../support/processes.ts';

/** All parts are one string, so the snapshot takes 96 MB only on disk, or when it is read back. */
const REPAIR = `
  import { readFileSync, writeFileSync } from 'node:fs';
  import { JournalFile } from '../../../src/io/disk/journal-file.ts';
  import { stateAfterDiskLoss } from '../../../src/state.ts';
  const parts = Array(12_000).fill('x'.repeat(8_000));
  const state = { ...stateAfterDiskLoss('A', ['A']), kept: { snapshot: { parts } } };
  const file = new JournalFile(process.argv[1], 'A');
  file.identifyDirectoryBy(() => true);
  file.load();
  file.save(state);
  const older = readFileSync(file.path);
  file.save({ ...state, instanceNumber: 2 });
  writeFileSync(file.path, older);
  file.repair();
`;

test('JournalFile repairs an older copy that is larger than the heap', (t) => {
  const directory = temporaryDirectory(t);
  const flags = ['--max-old-space-size=64', '--import', 'tsx', '--input-type=module'];
  const options = { cwd: import.meta.dirname, timeout: TEST_TIMEOUT_MS };
  execFileSync(process.execPath, [...flags, '-e', REPAIR, directory], options);
  assert.equal((readStateOnDisk(directory, 'A') as ServerState).instanceNumber, 2);
});
