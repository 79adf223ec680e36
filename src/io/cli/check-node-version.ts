/**
 * Exits with a clear error if Node is too old. Import this module first, before any module that may
 * need a newer Node.
 */
const isNodeTooOld = import.meta.dirname === undefined; // a feature that old versions lack
if (isNodeTooOld) {
  const why = `this program needs Node 20.19 or later, but you are running ${process.version}`;
  process.stderr.write(`error: ${why}: see https://nodejs.org\n`);
  process.exit(1);
}

export {};
