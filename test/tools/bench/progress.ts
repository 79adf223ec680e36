/** The progress lines of `npm run bench`. */

/** Prints the step that begins now. Call it neither inside a measurement nor inside a table. */
export function progress(step: string): void {
  console.log(`${process.uptime().toFixed(0)} s: ${step}`);
}
