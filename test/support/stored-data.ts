/** Finds the files that releases wrote. `test/stored-data/` has a folder for each such release. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { PROJECT } from './project.ts';

/** Returns the absolute path of a file or folder, such as `1.0/plain`. */
export function storedData(...path: readonly string[]): string {
  return join(PROJECT, 'test', 'stored-data', ...path);
}

/** Returns the releases, such as `1.0`, whose folder has this entry. Throws if none has. */
export function releasesWith(name: string): string[] {
  const releases = readdirSync(storedData()).filter((release) =>
    existsSync(storedData(release, name)),
  );
  if (releases.length === 0) throw new Error(`no folder of test/stored-data/ has ${name}`);
  return releases;
}
