/** A function that the book's generator exported in version 1.3. */

/** Captures the name that a line declares, after any keywords such as `export function`. */
const DECLARED_NAME = /^ *(?:[a-z]+ )*(#?\w+)(?=[(<:]| [={]| extends)/;

/**
 * Returns the index of the line that an exercise asks the reader to edit: the line that contains
 * `text` and most closely follows a declaration of `name`, such as a function. If no such line
 * follows a declaration, returns the first line that contains `text`, or null if there is none.
 */
export function locateChange(text: string, name: string, lines: readonly string[]): number | null {
  let best: { index: number; distance: number } | null = null;
  let declaredAt = Number.NEGATIVE_INFINITY;
  for (const [index, line] of lines.entries()) {
    if (DECLARED_NAME.exec(line)?.[1] === name) declaredAt = index;
    const distance = index - declaredAt;
    if (line.includes(text) && (best === null || distance < best.distance)) {
      best = { index, distance };
    }
  }
  return best?.index ?? null;
}
