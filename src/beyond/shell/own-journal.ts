/** Notices that another program has changed a running server's journal: see `own-files.ts`. */
import type { Uid } from '../../composable-paxos.ts';
import { OwnFile } from '../../shell/storage/own-files.ts';
import type { FileSystem } from '../../shell/storage/state-directory.ts';
import type { ServerState } from '../../state.ts';
import { FILLER } from '../store/journal-lines.ts';
import { journalFormat } from './journal-format.ts';

/** An `OwnFile` that is recognised by its last line, and by the filler that must follow it. */
export class OwnJournal extends OwnFile<ServerState> {
  readonly #fs: FileSystem;
  #last: { readonly line: Uint8Array; readonly at: number } | null = null;

  constructor(path: string, uid: Uid, fs: FileSystem) {
    super(path, fs, journalFormat(uid, fs));
    this.#fs = fs;
  }

  /** Notes that the journal's last line is at the offset `at`. */
  rememberLastLine(line: Uint8Array, at: number): void {
    this.remember(line, at);
    this.#last = { line, at };
  }

  override hasContents(file: number): boolean {
    if (this.#last === null || this.#fs.readSync === undefined) return super.hasContents(file);
    const { line, at } = this.#last;
    const found = Buffer.allocUnsafe(line.length + 1);
    for (let length = 0; length < found.length; ) {
      const count = this.#fs.readSync(file, found, length, found.length - length, at + length);
      if (count === 0) return false;
      length += count;
    }
    return found.at(-1) === FILLER && found.subarray(0, -1).equals(line);
  }
}
