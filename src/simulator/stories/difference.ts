/** Finds the first lines in which a run differs from the output that its story has recorded. */
import type { ReplayedStep } from './replay.ts';

/** Two entries show a decision and the message that follows it. The rest are its effects. */
const MAX_ENTRIES = 2;
/** A label takes the columns of the time, so that a labelled line still fits a terminal. */
const LABEL_COLUMNS = 10;
const TIME = /^\d\d:\d\d\.\d{3} /;
const TIME_OR_GAP = new RegExp(`${TIME.source}|^ {${LABEL_COLUMNS}}`);
/** Matches the list of layers that a server prints at startup: `Outer(Inner(Base))`, indented. */
const LAYER_LIST = /^ +\w+\([\w()]*(?:\n +[\w()]+)*$/gm;
const ABSENT = '(this does not happen)';
const ABSENT_HERE = '(this does not happen at this point)';

/** A section of a verdict, whose rows have the output of both runs, with labels. */
interface Difference {
  readonly stepIndex: number;
  readonly claim: string;
  readonly rows: readonly string[];
  /** Whether the steps that were compared differ in nothing but the servers' lists of layers. */
  readonly isOnlyInLayers?: boolean;
}

/** Groups lines into *entries*: a line, with the indented lines that continue it. */
export function toEntries(lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : lines.join('\n').split(/\n(?! )/);
}

/** Whether a step has printed anything else than the story records. */
export function hasChanged({ recorded, printed }: ReplayedStep): boolean {
  return recorded !== null && recorded.join('\n') !== printed.join('\n');
}

/** Whether an entry is a report of the checker. In a server's line, a `✗` never comes first. */
export function isReport(entry: string): boolean {
  return entry.startsWith('✗ ');
}

/**
 * Returns the first difference from `firstIndex` on, or null if the servers have printed what was
 * recorded. A new report of the checker is no difference. A new layer shows at every start, so it
 * is returned only if nothing else differs.
 */
export function findDifference(steps: readonly ReplayedStep[], firstIndex = 0): Difference | null {
  const withoutLayers = (entry: string) => entry.replaceAll(LAYER_LIST, '').trimEnd();
  const indexed = [...steps.entries()].slice(firstIndex);
  const inBehaviour = compareSteps(indexed, withoutLayers, MAX_ENTRIES);
  if (inBehaviour !== null) return inBehaviour;
  const inLayers = compareSteps(indexed, (entry) => entry, 1);
  return inLayers && { ...inLayers, claim: 'the list of layers differs', isOnlyInLayers: true };
}

function compareSteps(
  steps: readonly [number, ReplayedStep][],
  simplify: (entry: string) => string,
  maxEntries: number,
): Difference | null {
  for (const [stepIndex, step] of steps) {
    const recorded = toEntries(step.recorded ?? step.printed).map(simplify);
    const recordedClaims = recorded.filter(isReport).map(claimOf);
    const printed = toEntries(step.printed)
      .map(simplify)
      .filter((entry) => !isReport(entry) || recordedClaims.includes(claimOf(entry)));
    const longer = recorded.length > printed.length ? recorded : printed;
    const start = longer.findIndex((_, index) => recorded[index] !== printed[index]);
    if (start === -1) continue;
    const [before, now] = selectChanges(recorded.slice(start), printed.slice(start), maxEntries);
    const rows = formatSides(before, now, findContext(printed[start - 1], now[0] ?? before[0]));
    return { stepIndex, claim: 'the output differs', rows };
  }
  return null;
}

/** Returns the start of a report, such as `✗ violates 5`, which outlasts a change of its words. */
function claimOf(report: string): string {
  return report.split('.', 1).join();
}

/** Returns the first entries of each run that the other lacks, or that come in another order. */
function selectChanges(
  recorded: string[],
  printed: string[],
  maxEntries: number,
): [string[], string[]] {
  const leadingEntries = (own: string[], other: string[]) => {
    const end = own.findIndex((entry) => other.includes(entry));
    return own.slice(0, end === -1 ? undefined : end).slice(0, maxEntries);
  };
  const [before, now] = [leadingEntries(recorded, printed), leadingEntries(printed, recorded)];
  if (before.length + now.length > 0) return [before, now];
  return [recorded.slice(0, maxEntries), printed.slice(0, maxEntries)];
}

/** Returns the entry above the difference, if the server goes on from it. */
function findContext(common: string | undefined, next: string | undefined): string[] {
  const wordsOf = (entry = '') => entry.replace(TIME, '').split(/ +/);
  const [uid, arrow = ''] = wordsOf(next);
  return common === undefined || wordsOf(common)[0] !== uid || arrow.startsWith('←')
    ? []
    : [common];
}

function formatSides(before: string[], now: string[], context: string[]): string[] {
  const [first = '', second = ''] = [before[0], now[0]];
  if (first.replace(TIME, '') === second.replace(TIME, '')) {
    const timeOf = (entry: string) => [`at ${TIME.exec(entry)?.[0].trim()}`];
    const times = [...label('recorded:', timeOf(first)), ...label('now:', timeOf(second))];
    return [...label('in both:', toRows([first])), ...times];
  }
  // Two entries may begin alike, and differ in a further row.
  const [recorded, current] = [toRows(before), toRows(now)];
  const count = Math.max(
    0,
    recorded.findIndex((row, index) => row !== current[index]),
  );
  const common = label('in both:', [...toRows(context), ...recorded.slice(0, count)]);
  const recordedRows = label('recorded:', recorded.slice(count));
  const currentRows = label('now:', current.slice(count));
  if (currentRows.length === 0) return [...common, ...recordedRows, ...label('now:', [ABSENT])];
  if (recordedRows.length > 0) return [...common, ...recordedRows, ...currentRows];
  return [...common, ...currentRows, ...label('recorded:', [ABSENT_HERE])];
}

/** Returns the rows of an entry of this run, in the layout of a difference. */
export function quoteEntry(entry: string): string[] {
  return label('', toRows([entry]));
}

/** Whether these rows, in the layout of a difference, have a server's line. */
export function isQuoted(line: string, rows: readonly string[]): boolean {
  return rows.some((row) => row.slice(LABEL_COLUMNS) === line.replace(TIME, ''));
}

/** Returns the rows of these entries, without the columns of the time. */
function toRows(entries: readonly string[]): string[] {
  return entries.flatMap((entry) =>
    entry.split('\n').map((row) => (TIME.test(entry) ? row.replace(TIME_OR_GAP, '') : row)),
  );
}

/** Indents rows, and puts a label before the first. */
function label(text: string, rows: readonly string[]): string[] {
  return rows.map((row, index) => (index === 0 ? `${text} ` : '').padStart(LABEL_COLUMNS) + row);
}
