/** Prints a table of measurements, whose columns are as wide as their content. */
import { columnsOf } from '../trace/printable.ts';
import { proseColumns } from '../trace/wrap-columns.ts';
import { Progress } from './simulate/progress.ts';

/** A label, and the cells to its right. */
type Row = readonly string[];

const GAP = '  ';

/**
 * Returns the lines of a table. Cells that do not fit into `columns` continue in another table
 * below it, which repeats the labels.
 */
export function formatTable(
  rows: readonly Row[],
  columns = proseColumns(process.stdout),
): string[] {
  const [labels = [], ...cellColumns] = (rows[0] ?? []).map((_, column) => {
    const texts = rows.map((row) => row[column] ?? '');
    const width = Math.max(...texts.map(columnsOf));
    const padding = (text: string) => ' '.repeat(width - columnsOf(text));
    return texts.map((text) => (column === 0 ? text + padding(text) : GAP + padding(text) + text));
  });
  const finished: string[] = [];
  let lines = labels;
  for (const cells of cellColumns) {
    if (lines !== labels && columnsOf(`${lines[0]}${cells[0]}`) > columns) {
      finished.push(...lines, '');
      lines = labels;
    }
    lines = lines.map((line, index) => line + cells[index]);
  }
  return [...finished, ...lines].map((line) => line.trimEnd());
}

/** Measures a row for each subject, and then prints the table. A terminal shows the progress. */
export function printTable<T>(
  heading: Row,
  subjects: readonly T[],
  measure: (subject: T) => Row,
): void {
  const progress = new Progress();
  const rows = subjects.map((subject, index) => {
    if (process.stdout.isTTY) progress.show(`measuring row ${index + 1} of ${subjects.length}`, 0);
    return measure(subject);
  });
  progress.end();
  console.log(formatTable([heading, ...rows]).join('\n'));
}
