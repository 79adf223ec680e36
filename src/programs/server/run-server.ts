/**
 * Starts a server that supports all optional features: parses the options and selects the replica
 * class.
 */
import type { ReplicaClass } from '../../io/host/base-server.ts';
import { TRAITS } from '../../store/modes.ts';
import { type ExtendedOptions, toExtendedOptions } from './extension-options.ts';
import type { CommandLine } from './flags.ts';
import { FullServer } from './full-server.ts';
import { replicaFor } from './replica-for.ts';

/**
 * Parses the command line, and runs a server with the replica class that `selectReplica` returns.
 */
export async function runWithAllFlags(
  commandLine: CommandLine,
  selectReplica: (options: ExtendedOptions) => ReplicaClass,
): Promise<void> {
  const options = toExtendedOptions(commandLine);
  await runServer(options, selectReplica(options));
}

/** Starts a server with `BaseReplica`, or with a predefined class if the flags need one. */
export async function runServer(
  options: ExtendedOptions,
  BaseReplica: ReplicaClass,
): Promise<void> {
  const needsMoreLayers = TRAITS.some(
    ({ option, layer }) => layer !== undefined && options[option],
  );
  const Replica = needsMoreLayers ? replicaFor(options, BaseReplica) : BaseReplica;
  return new FullServer(options).run(Replica);
}
