/** The errors with which a simulated machine injects a fault into a turn. The turn catches them. */

/** Thrown to abort a turn when a crash is injected. */
export class InjectedCrashError extends Error {}

/** A simulated disk error. */
export class DiskError extends Error {}
