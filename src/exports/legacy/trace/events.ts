/** Compatibility entry point: the trace events, with their deprecated names. */
export * from '../../../beyond/trace/events.ts';
export {
  /** @deprecated Use `validateTraceEvent`. */
  validateTraceEvent as wrongInEvent,
} from '../../../beyond/trace/events.ts';
export type {
  /** @deprecated Use `ReplicaEvent`. */
  ReplicaEvent as Decision,
} from '../../../replica-events.ts';
export type {
  /** @deprecated Use `EnvironmentEvent`. */
  EnvironmentEvent as WorldEvent,
} from '../../../wire/events.ts';
