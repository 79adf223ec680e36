/** Formats a server's metrics in the Prometheus text format. */

import { memoryUsage } from 'node:process';
import type { Uid } from '../../composable-paxos.ts';
import type { StatusReply } from '../../store/messages/messages.ts';
import type { HttpCounters, ServedReplica } from './context.ts';
import type { Sample } from './histogram.ts';

const REJECTED_HELP =
  'Malformed requests, responses with status 401, 403, 421 or 500, connections refused at the ' +
  'limit, and listener errors.';
const PEER_UP_HELP =
  '1 if the peer can vote with this server. While this server waits: 1 if the peer answers, and ' +
  'has vouched for it.';

/** Returns the body of `/metrics`. The metric names are stable, because dashboards use them. */
export function formatMetrics(
  { uid, uids, firstKept, watchableFrom, masterChanges = 0 }: ServedReplica,
  status: StatusReply,
  { answered, connections, watchers, rejected, requestTimes, saveTimes }: HttpCounters,
  requestsInFlight: number,
  reached: ReadonlySet<Uid>,
): string {
  const { instanceNumber, master, leaseLeftMs, uptimeMs, hasLeases } = status;
  const { reign, waiting, log, waitsFor, rejoin } = status;
  const { usedBytes = 0, allowedBytes = 0 } = log ?? {};
  const isMaster = hasLeases && leaseLeftMs > 0 ? 1 : 0;
  const gauges: readonly (readonly [name: string, help: string, value: number])[] = [
    [
      'paxos_open_instance',
      'The first undecided instance; all before it are chosen.',
      instanceNumber,
    ],
    ['paxos_first_kept_link', 'The oldest instance that is kept in the log.', firstKept],
    [
      'paxos_watchable_from',
      'The first instance whose changes a client can still watch.',
      watchableFrom,
    ],
    ['paxos_is_master', '1 if this server is master.', isMaster],
    [
      'paxos_vote_suspended',
      '1 while this server has no vote, because it waits for its peers or rejoins.',
      waitsFor === undefined && rejoin === undefined ? 0 : 1,
    ],
    ['paxos_knows_master', '1 if this server knows of a master.', master === null ? 0 : 1],
    [
      'paxos_master_seconds',
      'Seconds for which this server has known the same master.',
      (reign?.forMs ?? 0) / 1_000,
    ],
    [
      'paxos_master_since_instance',
      'The instance in which the current master took over, or 0 if unknown.',
      reign?.since ?? 0,
    ],
    ['paxos_waiting', 'Values and reads that wait for an instance.', waiting],
    ['paxos_store_used_bytes', 'Estimated memory of the keys and values.', usedBytes],
    ['paxos_store_allowed_bytes', 'The memory limit of the keys and values.', allowedBytes],
    ['paxos_uptime_seconds', 'Seconds since this server started.', uptimeMs / 1_000],
    ['paxos_http_connections', 'Open connections.', connections],
    ['paxos_http_watchers', 'Open watch streams.', watchers],
    ['paxos_http_asking', 'HTTP reads and writes in flight.', requestsInFlight],
    ['process_resident_memory_bytes', 'Resident memory of the process.', memoryUsage.rss()],
  ];
  const peers = uids
    .filter((peer) => peer !== uid)
    .map((peer): Sample => [`{peer="${peer}"}`, Number(reached.has(peer))]);
  const requests = [...requestTimes].flatMap(([labels, times]) => times.samples(labels));
  return [
    ...gauges.map(([name, help, value]) => formatMetric(name, 'gauge', help, [['', value]])),
    formatMetric('paxos_http_rejected_total', 'counter', REJECTED_HELP, [['', rejected]]),
    formatMetric('paxos_http_requests_total', 'counter', 'Requests answered.', [...answered]),
    formatMetric('paxos_peer_up', 'gauge', PEER_UP_HELP, peers),
    formatMetric('paxos_master_changes_total', 'counter', 'Elections that this server has seen.', [
      ['', masterChanges],
    ]),
    formatMetric(
      'paxos_http_request_duration_seconds',
      'histogram',
      'Time from the head of a request to the head of its response.',
      requests,
    ),
    formatMetric(
      'paxos_disk_sync_duration_seconds',
      'histogram',
      'Time to write the state and sync it to disk.',
      saveTimes.samples(),
    ),
  ].join('');
}

function formatMetric(
  name: string,
  type: string,
  help: string,
  samples: readonly Sample[],
): string {
  const lines = samples.map(([suffix, value]) => `${name}${suffix} ${value}\n`);
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join('')}`;
}
