export * from '../../trace/events.ts';
export {
  /** @deprecated Use `validateTraceEvent`. */
  validateTraceEvent as wrongInEvent,
} from '../../trace/events.ts';
export type {
  /** @deprecated Use `EnvironmentEvent`. */
  EnvironmentEvent as WorldEvent,
} from '../../wire/events.ts';
