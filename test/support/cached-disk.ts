/**
 * A simulated file system with a page cache, for crash tests. Writes stay in memory and reach the
 * disk sector by sector, in any order, during or before an fsync. After a power cut, only the
 * sectors that reached the disk remain. A failed fsync is reported once, and the lost sectors then
 * count as clean: reads still return their contents, and the next fsync succeeds.
 */
import * as fs from 'node:fs';
import { basename } from 'node:path';
import { getSystemErrorMap } from 'node:util';
import type { Random } from '../../src/learn/simulation/random.ts';
import type { FileSystem } from '../../src/shell/storage/state-directory.ts';

const SECTOR_BYTES = 512;
const PLAIN_FILE = { isFile: () => true } as fs.Stats;

/** A file: its cached contents (`seen`), its contents on disk (`kept`), and its dirty sectors. */
interface Inode {
  seen: Buffer;
  kept: Buffer;
  readonly dirty: Set<number>;
}

type Names = ReadonlyMap<string, Inode>;

/** Thrown to simulate that the process dies during a system call. */
export class Killed extends Error {}

export type Trouble = 'the power is cut' | 'it is killed' | 'it fails';

export class CachedDisk {
  /** Every version of the directory since its last fsync, oldest first. */
  #names: Names[] = [new Map()];
  readonly #open = new Map<number, Inode | null>();
  #file = 100;
  /** The number of calls until the fault is injected. If `#of` is set, only such calls count. */
  #after = Number.POSITIVE_INFINITY;
  #of: string | null = null;
  #trouble: Trouble = 'it fails';
  /** Whether the process has been killed. Further writes and syncs then throw `Killed`. */
  #isKilled = false;
  /** The faults injected so far, each as "call: fault". */
  readonly disturbed = new Set<string>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Injects a fault after `after` successful calls. With `of`, only calls of that kind count. */
  disturb(trouble: Trouble, after: number, of: string | null = null): void {
    this.#after = after;
    this.#of = of;
    this.#trouble = trouble;
  }

  /** Returns what a process would read now, including unsynced writes. */
  contentOf(path: string): Buffer {
    return this.#seen.get(path)?.seen ?? Buffer.alloc(0);
  }

  /** Drops the cache. A random part of the unsynced sectors and directory changes survives. */
  cutPower(): void {
    const random = this.#random;
    this.kill();
    this.#names = [new Map(this.#names[random.below(this.#names.length)])];
    for (const inode of new Set(this.#names[0]?.values())) {
      this.#flushRandomSectors(inode);
      inode.seen = Buffer.from(inode.kept);
    }
  }

  /** Simulates a killed process: its files are closed, but the cache survives. */
  kill(): void {
    this.#after = Number.POSITIVE_INFINITY;
    this.#isKilled = false;
    this.#open.clear();
  }

  readonly system: FileSystem = {
    ...fs,
    mkdirSync: (() => undefined) as FileSystem['mkdirSync'],
    openSync: (path, flags = 0) => {
      if (!`${path}`.includes('.')) return this.#opened(null);
      const named = this.#seen.get(`${path}`);
      if ((Number(flags) & fs.constants.O_CREAT) === 0) {
        if (named === undefined) throw errorOf('ENOENT');
        return this.#opened(named);
      }
      if (named !== undefined) throw errorOf('EEXIST');
      this.#injectFaultIfDue('open', () => {});
      const inode = { seen: Buffer.alloc(0), kept: Buffer.alloc(0), dirty: new Set<number>() };
      this.#rename((names) => names.set(`${path}`, inode));
      return this.#opened(inode);
    },
    closeSync: (file) => void this.#open.delete(file),
    fstatSync: (() => PLAIN_FILE) as unknown as FileSystem['fstatSync'],
    readFileSync: ((file: number) => Buffer.from(this.#inode(file).seen)) as never,
    readdirSync: (() => [...this.#seen.keys()].map((path) => basename(path))) as never,
    readSync: ((file: number, into: Buffer, from: number, length: number, place: number) => {
      return this.#inode(file)
        .seen.subarray(place, place + length)
        .copy(into, from);
    }) as never,
    writeSync: (file, bytes, from, length, place) => {
      const inode = this.#inode(file);
      const write = (written: number) => {
        writeInto(inode, bytes.subarray(from, from + written), place);
        return written;
      };
      this.#injectFaultIfDue('write', () => write(length >> 1));
      return write(length);
    },
    fsyncSync: (file) => this.#sync('fsync', file),
    fdatasyncSync: (file) => this.#sync('fdatasync', file),
    ftruncateSync: (file, length) => {
      this.#injectFaultIfDue('truncate', () => {});
      const inode = this.#inode(file);
      inode.seen = inode.seen.subarray(0, length ?? 0);
      const last = sectorOf(length ?? 0);
      for (const sector of inode.dirty) if (sector > last) inode.dirty.delete(sector);
      inode.dirty.add(last);
    },
    renameSync: (from, to) => {
      this.#injectFaultIfDue('rename', () => {});
      this.#rename((names) => {
        const inode = names.get(`${from}`);
        if (inode === undefined) throw errorOf('ENOENT');
        names.set(`${to}`, inode);
        names.delete(`${from}`);
      });
    },
    rmSync: (path) => {
      this.#injectFaultIfDue('remove', () => {});
      this.#rename((names) => names.delete(`${path}`));
    },
  };

  get #seen(): Names {
    return this.#names.at(-1) as Names;
  }

  #rename(change: (names: Map<string, Inode>) => void): void {
    const names = new Map(this.#seen);
    change(names);
    this.#names.push(names);
  }

  #opened(inode: Inode | null): number {
    this.#file += 1;
    this.#open.set(this.#file, inode);
    return this.#file;
  }

  #inode(file: number): Inode {
    const inode = this.#open.get(file);
    if (inode === undefined || inode === null) throw errorOf('EBADF');
    return inode;
  }

  #flushRandomSectors(inode: Inode): void {
    const chance = this.#random.pick([0, 0.5, 0.8, 1]);
    flushSectors(
      inode,
      [...inode.dirty].filter(() => this.#random.chance(chance)),
    );
    inode.dirty.clear();
  }

  /** If the fsync of a directory fails, its entries stay unsynced. */
  #sync(call: string, file: number): void {
    const inode = this.#open.get(file) ?? null;
    const fail = () => inode !== null && this.#flushRandomSectors(inode);
    this.#injectFaultIfDue(inode === null ? `${call} directory` : call, fail);
    if (inode === null) this.#names.splice(0, this.#names.length - 1);
    else flushSectors(inode, [...inode.dirty]);
    inode?.dirty.clear();
  }

  #injectFaultIfDue(call: string, actPartially: () => void): void {
    if (this.#isKilled) throw new Killed();
    if (this.#of !== null && this.#of !== call) return;
    this.#after -= 1;
    if (this.#after !== -1) return;
    this.disturbed.add(`${call}: ${this.#trouble}`);
    this.#isKilled = this.#trouble !== 'it fails';
    if (call === 'write' || !this.#isKilled) actPartially();
    if (this.#isKilled) throw new Killed();
    throw errorOf(call === 'write' ? 'ENOSPC' : 'EIO');
  }
}

function sectorOf(place: number): number {
  return Math.floor(place / SECTOR_BYTES);
}

function writeInto(inode: Inode, bytes: Uint8Array, place: number): void {
  const end = place + bytes.length;
  if (inode.seen.length < end) {
    inode.seen = Buffer.concat([inode.seen, Buffer.alloc(end - inode.seen.length)]);
  }
  inode.seen.set(bytes, place);
  for (let at = sectorOf(place); at * SECTOR_BYTES < end; at += 1) inode.dirty.add(at);
}

/** Writes these sectors to the disk, and updates the file's length on disk to match. */
function flushSectors(inode: Inode, sectors: readonly number[]): void {
  const { seen } = inode;
  const end = (Math.max(-1, ...sectors) + 1) * SECTOR_BYTES;
  const length = end > seen.length ? seen.length : Math.max(inode.kept.length, end);
  if (sectors.length === 0) return;
  const kept = Buffer.alloc(length);
  inode.kept.copy(kept);
  for (const sector of sectors) {
    const from = sector * SECTOR_BYTES;
    kept.set(seen.subarray(from, from + SECTOR_BYTES), from);
  }
  inode.kept = kept;
}

function errorOf(code: string): Error {
  const [errno] = [...getSystemErrorMap()].find(([, [name]]) => name === code) ?? [];
  return Object.assign(new Error(code), { code, errno });
}
