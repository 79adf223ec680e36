/** The interfaces through which a replica reaches a network, a disk and a clock. */
export type {
  ClientAddress,
  Clock,
  Environment,
  LayerEnvironment,
  Messenger,
  Storage,
  Timer,
} from '../../environment.ts';
export type { ReplicaEvent } from '../../events/replica-events.ts';
