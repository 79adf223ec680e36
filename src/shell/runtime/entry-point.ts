/** Tells a program from an imported module. This file imports nothing, so a browser can load it. */

/** Returns whether Node was started with the module whose `import.meta.url` is `url`. */
export function isEntryPoint(url: string): boolean {
  const script = globalThis.process?.argv[1];
  if (script === undefined) return false;
  // Let the program start on an unsupported Node, so that it can name the version that it needs.
  if (process.getBuiltinModule === undefined) return true;
  const { createRequire } = process.getBuiltinModule('node:module');
  const { fileURLToPath } = process.getBuiltinModule('node:url');
  try {
    // Like Node itself, `resolve` follows symbolic links and supplies a missing extension.
    const { resolve } = createRequire(url);
    return resolve(script) === resolve(fileURLToPath(url));
  } catch {
    return false; // the script or the module is not a file, as with `node --eval`
  }
}
