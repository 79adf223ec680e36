/**
 * How much long-lived data fits into this process.
 *
 * Such data lives in V8's old space. V8 reports only the limit of the whole heap, which includes
 * the young generation: 3 to 192 MiB, depending on the version of Node and on the machine. So the
 * size of the old space is derived from the flags that set it.
 */
import { totalmem } from 'node:os';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';

const MIB = 2 ** 20;
/** Without flags, the young generation takes less than a tenth of the heap. */
const DEFAULT_OLD_SPACE_SHARE = 0.9;
/** The young generation takes three times `--max-semi-space-size`. */
const SEMI_SPACES = 3;
/** What a server needs outside of the old space: Node itself, buffers, young objects. */
const NON_OLD_SPACE_BYTES = 64 * MIB;

/** The settings and limits of a process. */
export interface ProcessLimits {
  /** The flags of Node, separated by spaces. A later one overrides an earlier one. */
  readonly flags: string;
  /** V8's limit for the whole heap. */
  readonly heapBytes: number;
  /** The memory of the machine, or the limit of the container if that is less. */
  readonly systemBytes: number;
}

/** Returns the size to which the old space can grow before V8 or the OS kills the process. */
export function oldSpaceBytes({ flags, heapBytes, systemBytes } = readProcessLimits()): number {
  const flagValue = (name: string): number => {
    // Node accepts `-` or `_` in a flag's name, and `=` or a space before its value.
    const pattern = new RegExp(`--${name.replaceAll('-', '[-_]')}[= ]"?([0-9.]+)`, 'g');
    return Number([...flags.matchAll(pattern)].at(-1)?.[1] ?? 0);
  };
  const configuredBytes =
    (flagValue('max-old-space-size-percentage') / 100) * systemBytes ||
    flagValue('max-old-space-size') * MIB;
  const youngBytes = SEMI_SPACES * flagValue('max-semi-space-size') * MIB;
  const oldBytes =
    configuredBytes || Math.min(DEFAULT_OLD_SPACE_SHARE * heapBytes, heapBytes - youngBytes);
  return Math.floor(Math.min(oldBytes, heapBytes, systemBytes - NON_OLD_SPACE_BYTES));
}

/**
 * Makes V8 collect garbage when the old space has grown by 30 %. By default it may wait until the
 * space is four times as large as its live data. This affects the whole process.
 */
export function limitHeapGrowth(): void {
  setFlagsFromString('--heap-growing-percent=30');
}

function readProcessLimits(): ProcessLimits {
  return {
    flags: [process.env['NODE_OPTIONS'] ?? '', ...process.execArgv].join(' '),
    heapBytes: getHeapStatistics().heap_size_limit,
    systemBytes: Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY),
  };
}
