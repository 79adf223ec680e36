/** One server's log as a row of slots, like `1:plum★ 2:_ 3:fig`. */
import { columnsOf, printable, shorten } from '../../trace/printable.ts';
import { clientValue } from './log-clients.ts';
import type { LogReplica } from './log-replica.ts';
import type { Command, Slot } from './textbook-log.ts';

export const ROW_LEGEND = '★ known to be chosen, _ empty, (x) a retry, which is skipped';

const MAX_VALUE_COLUMNS = 10;
/** A cell and its space take at least this many columns. */
const MIN_CELL_COLUMNS = 4;

export function formatValue(command: Command): string {
  return shorten(printable(clientValue(command)), MAX_VALUE_COLUMNS);
}

/** Formats the slots from `first` to `last`, one by one. */
export function formatSlots({ log, clients }: LogReplica, first: Slot, last: Slot): string[] {
  const { acceptor, learner } = log;
  return Array.from({ length: last - first + 1 }, (_, index) => {
    const slot = first + index;
    const command = learner.chosen.get(slot) ?? acceptor.entries[slot]?.proposalValue;
    if (command === undefined) return `${slot}:_`;
    const isRetry = (clients.executed.get(command) ?? slot) < slot;
    const value = isRetry ? `(${formatValue(command)})` : formatValue(command);
    return `${slot}:${value}${learner.chosen.has(slot) ? '★' : ''}`;
  });
}

/** Formats the end of the log. If the row is too long, applied slots are left out first. */
export function formatRow(replica: LogReplica, columns: number): string {
  const { acceptor, learner } = replica.log;
  const lastSlot = Number(Object.keys(acceptor.entries).at(-1) ?? 0); // integer keys are sorted
  let slot = Math.max(1, learner.commitIndex - Math.ceil(columns / MIN_CELL_COLUMNS));
  const cells = formatSlots(replica, slot, lastSlot);
  const join = () => [...(slot > 1 ? ['…'] : []), ...cells].join(' ');
  for (; slot <= learner.commitIndex && columnsOf(join()) > columns; slot += 1) cells.shift();
  return shorten(join(), columns) || 'empty';
}
