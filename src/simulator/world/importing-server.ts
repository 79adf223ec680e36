/**
 * Tells `server.ts` that the simulator imports it only for its classes. Any other import starts a
 * server, as process managers and wrapper scripts expect. A browser can load this file.
 */
export const simulator = { isImportingServer: false };
