/**
 * Finds the lines of a file that a page of the documentation quotes. The browser imports this file
 * too.
 */

/** A line with only this character marks lines that a quotation leaves out. */
const ELISION = /^ *…$/;

/**
 * Maps each line of a quotation to its index in `lines`, the lines of the quoted file. An elision
 * (`…`) and the blank lines around it map to null. The whole result is null if the file does not
 * contain the quotation.
 */
export function locateQuotation(
  quotation: readonly string[],
  lines: readonly string[],
): (number | null)[] | null {
  const indexes: (number | null)[] = quotation.map(() => null);
  let searchFrom = 0;
  for (const { offset, part } of splitAtElisions(quotation)) {
    const start = lines.findIndex((_, index) => {
      return index >= searchFrom && part.every((line, n) => lines[index + n] === line);
    });
    if (start === -1) return null;
    for (const n of part.keys()) indexes[offset + n] = start + n;
    searchFrom = start + 1;
  }
  return indexes;
}

/**
 * Splits a quotation into the parts between its elisions, without blank lines at their ends.
 * `offset` is the index of a part's first line in the quotation.
 */
function splitAtElisions(quotation: readonly string[]): { offset: number; part: string[] }[] {
  const elisions = [...quotation.keys()].filter((index) => ELISION.test(quotation[index] ?? ''));
  return [-1, ...elisions].flatMap((elision, n) => {
    const section = quotation.slice(elision + 1, elisions[n]);
    const first = section.findIndex((line) => line !== '');
    const last = section.findLastIndex((line) => line !== '');
    const part = section.slice(first, last + 1);
    return first === -1 ? [] : [{ offset: elision + 1 + first, part }];
  });
}
