/**
 * The kinds of fault that the simulator can inject. Each value is the name by which the flag
 * `--faults` selects the fault. `simulator/schedules/faults.ts` generates the faults.
 */
export const FAULT = {
  messageLoss: 'loss',
  duplication: 'duplication',
  /** All datagrams take longer. */
  highLatency: 'delay',
  /** A few datagrams arrive very late. */
  lateDatagrams: 'lateness',
  partitions: 'cuts',
  crashes: 'crashes',
  powerCuts: 'power',
  failedSaves: 'saves',
  gracefulShutdowns: 'stops',
  processPauses: 'pauses',
  machineSleeps: 'sleeps',
  wallClockJumps: 'clocks',
  /** Clocks run slightly too fast or too slow: by at most `MAX_DRIFT` of `schedule.ts`. */
  clockDrift: 'drift',
  /** Some clocks run up to four times too fast or too slow. */
  extremeClockDrift: 'wild clocks',
  masterTransfers: 'transfers',
  /** All servers restart with master leases toggled on or off. */
  leaseToggling: 'switches',
  /** More clients write than the servers can remember for detecting duplicate requests. */
  manyClients: 'crowds',
  loadBursts: 'rushes',
  /** Fewer than half of the servers fail permanently. */
  faultyMinority: 'bad minority',
  slowDisks: 'slow disks',
  slowNetwork: 'slow network',
  /** A server loses its disk for good. It restarts with `--rejoin`, which tells it of the loss. */
  lostDisks: 'lost disks',
  bitFlips: 'bit flips',
  forgedMessages: 'forgeries',
  /** Some servers run with master leases, and some without. */
  mismatchedLeaseFlags: 'mixed flags',
  /**
   * A server restarts without its state and without `--rejoin`, and later gets its disk back.
   * Other servers keep their state, but lose another file.
   */
  temporarilyEmptyDisks: 'wiped disks',
  /** A server answers a read before any write, restarts, and then cannot reach the reader. */
  earlyRestarts: 'early restarts',
  /** A server receives its datagrams seconds late, and then its own datagrams are lost. */
  fadingConnections: 'fading',
  /** Busy clients at every server, while some types of message are lost or late. */
  storms: 'storms',
} as const;

/** Kinds of fault. Each seed has some of them in its mix. */
export type Fault = (typeof FAULT)[keyof typeof FAULT];
