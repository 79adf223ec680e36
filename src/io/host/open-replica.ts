/**
 * Runs a replica on a real socket and real files. `server.ts` and `startNode` both call
 * `openReplica`. It prints nothing, handles no signal and never exits: that is up to the `Host`.
 */

import type { ReplicatedValue } from '../../replicated-value.ts';
import { isLoopback } from '../cluster.ts';
import { resolveStateDirectory } from '../disk/directories.ts';
import { lockFiles } from '../disk/file-lock.ts';
import { openPeerFiles } from '../disk/peer-files.ts';
import { StorageIdFile } from '../disk/storage-id-file.ts';
import { UdpMessenger } from '../udp/udp-messenger.ts';
import type { Host, ReplicaClass, ReplicaOptions } from './host.ts';
import { Lifetime } from './lifetime.ts';
import { ReplicaFiles } from './replica-files.ts';
import { Supervisor } from './supervisor.ts';
import { SystemEnvironment } from './system-environment.ts';
import { warnOncePerTopic } from './warnings.ts';

/**
 * Starts an instance of `Replica`, and resolves with it once it is running. No file is changed
 * before the port is bound and the files are locked. If it rejects, nothing is left open.
 */
export async function openReplica(
  Replica: ReplicaClass,
  options: ReplicaOptions,
  host: Host,
): Promise<ReplicatedValue> {
  const { uid, cluster } = options;
  const lifetime = new Lifetime(uid, host.sinks, (error) => host.onFailure(error));
  const { turns } = lifetime;
  const onWarning = warnOncePerTopic((warning) => host.onWarning(warning));
  try {
    // The socket.
    const { Tracker } = host;
    const isLoopbackOnly = Tracker === undefined && isUnauthenticatedLoopbackCluster(options);
    const settings = { ...options, Tracker, isLoopbackOnly, onWarning };
    const socket = lifetime.own(await UdpMessenger.open(uid, cluster, turns, settings));
    const messenger = await host.connect(socket, turns);

    // The storage.
    const directory = resolveStateDirectory(options.stateDirectory);
    lifetime.own(await lockFiles(directory, uid, options.hasExternalLock));
    const stateFile = lifetime.own(host.openStateFile(directory));
    const idFile = lifetime.own(new StorageIdFile(directory, uid));
    const files = new ReplicaFiles(directory, stateFile, idFile);
    const stored = files.load(options, host);
    const found = await host.findMembers?.(stored, socket);
    const members = found ?? { founders: [...cluster.keys()], cluster };
    const peerFiles = await openPeerFiles(directory, members);

    // The replica. The supervisor makes another one if the server has to rejoin.
    const parts = { options, host, lifetime, socket, files, peerFiles, members, onWarning };
    const supervisor = new Supervisor(parts, stored, (storage, extras) => {
      const environment = new SystemEnvironment(turns, messenger, storage, extras);
      return new Replica(uid, members.founders, environment);
    });
    lifetime.own({ salvage: () => supervisor.salvage() });
    return supervisor.start();
  } catch (error) {
    await lifetime.abort();
    throw error;
  }
}

/**
 * Returns true if all servers have loopback addresses of the same IP family, and this server has
 * neither an authentication key nor a separate address to bind.
 */
function isUnauthenticatedLoopbackCluster({
  cluster,
  listen,
  protection,
}: ReplicaOptions): boolean {
  const addresses = [...cluster.values()];
  const families = new Set(addresses.map(({ host }) => host.includes(':')));
  const isLoopbackOnly = addresses.every(isLoopback) && families.size === 1;
  return isLoopbackOnly && listen === null && protection.key === null;
}
