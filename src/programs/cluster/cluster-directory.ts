/**
 * The files of a `LocalCluster`:
 *
 *     cluster.json        the servers' own addresses
 *     cluster-of-A.json   the addresses as server A sees them, if they lead through a relay
 *     A.ndjson            the trace of A
 *     state/              the servers' state files
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import type { Cluster } from '../../io/cluster.ts';
import { readStateOnDisk } from '../../io/disk/read-state.ts';
import { LOOPBACK, type Ports } from '../../io/processes/free-port.ts';
import type { ServerState } from '../../state.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { readRecord } from '../rescue/mixed-clusters.ts';
import { TraceReader } from './trace-reader.ts';

export class ClusterDirectory {
  readonly path: string;
  readonly clusterFile: string;
  readonly stateDirectory: string;
  readonly #traces = new Map<Uid, TraceReader>();

  /** The directory at `path` must exist. The caller removes it. */
  constructor(path: string) {
    this.path = path;
    this.clusterFile = join(path, 'cluster.json');
    this.stateDirectory = join(path, 'state');
  }

  clusterFileOf(uid: Uid): string {
    return join(this.path, `cluster-of-${uid}.json`);
  }

  traceFileOf(uid: Uid): string {
    return join(this.path, `${uid}.ndjson`);
  }

  /** Returns all events that a server has traced so far, across restarts. */
  eventsOf(uid: Uid): readonly TraceEvent[] {
    const trace = this.#traces.get(uid) ?? new TraceReader(this.traceFileOf(uid));
    this.#traces.set(uid, trace);
    return trace.read();
  }

  /** Returns a server's saved state, or null if there is none yet. */
  stateOf(uid: Uid): ServerState | null {
    return readStateOnDisk(this.stateDirectory, uid);
  }

  /** Whether a server is past the founding: its peers have vouched for it. */
  hasVote(uid: Uid): boolean {
    return readRecord(this.stateDirectory, uid)?.isNew === false;
  }
}

/** Writes a cluster file with these ports of the loopback address, and returns its addresses. */
export function writeClusterFile(path: string, ports: Ports): Cluster {
  const entries = [...ports].map(([uid, port]) => [uid, `${LOOPBACK}:${port}`]);
  writeFileSync(path, JSON.stringify(Object.fromEntries(entries)));
  return new Map([...ports].map(([uid, port]) => [uid, { host: LOOPBACK, port }]));
}
