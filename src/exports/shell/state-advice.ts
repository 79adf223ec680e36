/**
 * Compatibility entry point: everything that `node/state-advice.ts` exported in earlier releases.
 */
export { whyItStops } from '../../shell/plain-server.ts';
export * from '../../shell/startup-errors.ts';
