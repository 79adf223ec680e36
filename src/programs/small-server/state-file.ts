/** The disk of the small server: one JSON file, which each save replaces as a whole. */
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import type { Storage } from '../../environment.ts';
import type { ServerState } from '../../state.ts';
import { formatId } from '../../trace/text-providers.ts';

export class SmallStateFile implements Storage {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
  }

  /**
   * Returns once the state would survive a power cut, except on Windows. Throws if a step fails,
   * which ends the server.
   */
  save(state: ServerState): void {
    const temporary = `${this.#path}.tmp`;
    const file = fs.openSync(temporary, 'w', 0o600);
    fs.writeFileSync(file, `${JSON.stringify(state, null, 2)}\n`); // step 1
    fs.fsyncSync(file); // step 2
    fs.closeSync(file);
    fs.renameSync(temporary, this.#path); // step 3
    this.#fsyncDirectory(); // step 4

    const ids = [state.promisedId, state.acceptedId];
    const [promised, accepted] = ids.map((id) => (id === null ? 'nothing' : formatId(id)));
    console.log(`·   saved #${state.instanceNumber}: promised ${promised}, accepted ${accepted}`);
  }

  /** Returns the state that was saved last, or the `null` of a new file. */
  load(): unknown {
    this.#fsyncDirectory(); // the last run may have been killed between steps 3 and 4
    return JSON.parse(fs.readFileSync(this.#path, 'utf8'));
  }

  #fsyncDirectory(): void {
    if (process.platform === 'win32') return; // Windows cannot do this
    const directory = fs.openSync(dirname(this.#path), 'r');
    fs.fsyncSync(directory);
    fs.closeSync(directory);
  }
}
