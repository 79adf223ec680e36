/** Reads how much processor time the benchmark's processes have used. */
import { existsSync, readFileSync } from 'node:fs';

/** Linux reports processor time in hundredths of a second. */
const MICROS_PER_TICK = 10_000;

/** Returns the user and system time of all threads of a process in µs; NaN except on Linux. */
export function cpuMicrosOf(pid: number | undefined): number {
  const file = `/proc/${pid}/stat`;
  if (!existsSync(file)) return Number.NaN;
  // The fields are counted from the end of the program's name, which may contain spaces.
  const fields = readFileSync(file, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
  const [userTicks, systemTicks] = fields.slice(11, 13);
  return (Number(userTicks) + Number(systemTicks)) * MICROS_PER_TICK;
}
