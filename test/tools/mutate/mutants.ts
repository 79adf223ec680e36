/**
 * Mutants: small changes to the code, each of which should make some check fail. Those that survive
 * all checks are kept in a text file, each with an explanation.
 */
import { Failure } from '../../../src/io/cli/failure.ts';

/** Some lines of a file, and the lines that replace them. Indentation does not matter. */
export interface Mutant {
  readonly file: string;
  readonly before: readonly string[];
  readonly after: readonly string[];
}

/** A mutant that no check kills, and why that is acceptable. */
export interface Survivor extends Mutant {
  readonly reason: string;
}

/** Applies a mutant to a file's text. Throws unless its `before` lines occur exactly once. */
export function applyMutant({ file, before, after }: Mutant, text: string): string {
  const lines = text.split('\n');
  const [start, ...otherMatches] = findLineBlock(before, lines);
  if (start === undefined || otherMatches.length > 0) {
    const count = start === undefined ? 'nowhere' : `${1 + otherMatches.length} times`;
    throw new Failure(`"${before.join(' ')}" occurs ${count} in ${file}, not once`);
  }
  return [...lines.slice(0, start), ...after, ...lines.slice(start + before.length)].join('\n');
}

/** Returns the indexes at which the `block` lines occur, ignoring indentation. */
export function findLineBlock(
  block: readonly string[],
  lines: readonly string[],
): readonly number[] {
  const trimmedLines = lines.map((line) => line.trim());
  return trimmedLines.flatMap((_, start) => {
    const isMatch = block.every((line, offset) => trimmedLines[start + offset] === line);
    return isMatch ? [start] : [];
  });
}

/**
 * Finds each mutant where its lines are now: in its own file or, if they have moved, in the only
 * other source that contains them. `lost` are the mutants whose lines no longer exist.
 */
export function locateMutants<T extends Mutant>(
  mutants: readonly T[],
  sources: ReadonlyMap<string, string>,
): { readonly found: readonly T[]; readonly lost: readonly T[] } {
  const files = [...sources].map(([file, text]) => ({ file, lines: text.split('\n') }));
  const found: T[] = [];
  const lost: T[] = [];
  for (const mutant of mutants) {
    const candidates = files.filter(
      ({ lines }) => findLineBlock(mutant.before, lines).length === 1,
    );
    const match = candidates.find(({ file }) => file === mutant.file) ?? candidates[0];
    const isFound = match !== undefined && (match.file === mutant.file || candidates.length === 1);
    if (isFound) found.push({ ...mutant, file: match.file });
    else lost.push(mutant);
  }
  return { found, lost };
}

/** Formats a mutant as a small diff, which identifies it independently of line numbers. */
export function formatMutant({ file, before, after }: Mutant): string {
  return [
    `== ${file}`,
    ...before.map((line) => `- ${line}`),
    ...after.map((line) => `+ ${line}`),
  ].join('\n');
}

/** Reads a list as `formatSurvivors` writes it. */
export function parseSurvivors(text: string): readonly Survivor[] {
  const [, ...sections] = text.split(/^== /m);
  return sections.map((section) => {
    const [file = '', ...lines] = section.split('\n');
    const linesWithPrefix = (prefix: string) =>
      lines.flatMap((line) => (line.startsWith(prefix) ? [line.slice(prefix.length).trim()] : []));
    return {
      file,
      reason: linesWithPrefix('# ').join(' '),
      before: linesWithPrefix('- '),
      after: linesWithPrefix('+ '),
    };
  });
}

const FILE_HEADER = `\
Small changes of the protocol that no check of "npm run mutate" notices, each with the reason why
that may be so. With --write it takes out what is noticed, and adds what is not, without a reason:
find a check that notices, or take the line away, or say why neither is needed.
`;

export function formatSurvivors(survivors: readonly Survivor[]): string {
  const sections = survivors.map((survivor) => {
    const [heading = '', ...change] = formatMutant(survivor).split('\n');
    return [heading, ...formatReason(survivor.reason), ...change, ''].join('\n');
  });
  return [FILE_HEADER, ...sections].join('\n');
}

function formatReason(reason: string): readonly string[] {
  if (reason === '') return [];
  return (reason.match(/.{1,96}(?:\s|$)/g) ?? []).map((line) => `# ${line.trim()}`);
}
