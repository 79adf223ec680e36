/**
 * Starts a server that supports all optional features: parses the options and selects the replica
 * class.
 */
import type { ReplicaClass } from '../../io/host/base-server.ts';
import { TRAITS } from '../../store/modes.ts';
import { FullServer } from './full-server.ts';
import { replicaFor } from './replica-for.ts';
import { readServerOptions, type ServerOptions } from './server-options.ts';

/**
 * Parses the command line, and runs a server with the replica class that `selectReplica` returns.
 */
export async function runWithAllFlags(
  args: readonly string[],
  selectReplica: (options: ServerOptions) => ReplicaClass,
): Promise<void> {
  const options = readServerOptions(args);
  await runServer(options, selectReplica(options));
}

/** Starts a server with `BaseReplica`, or with a predefined class if the flags need one. */
export async function runServer(options: ServerOptions, BaseReplica: ReplicaClass): Promise<void> {
  const needsMoreLayers = TRAITS.some(
    ({ option, layer }) => layer !== undefined && options[option],
  );
  const Replica = needsMoreLayers ? replicaFor(options, BaseReplica) : BaseReplica;
  return new FullServer(options).run(Replica);
}
