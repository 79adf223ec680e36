/**
 * Selects the replica class for flags like `--store` and `--leaderless`.
 *
 * `server.ts` composes the default replica class, and the user may have edited that file to add or
 * remove layers. Flags such as `--store` need more layers, so they select one of the *predefined*
 * replica classes instead.
 */

import { leaderlessReplicaFor } from '../../epaxos/replicas.ts';
import { UsageError } from '../../io/cli/failure.ts';
import type { ReplicaClass } from '../../io/host/host.ts';
import { HeartbeatReplica, MasterReplica, PlainReplica } from '../../layers/default-replicas.ts';
import { type KindOptions, TRAITS } from '../../store/modes.ts';
import { selectReplicaClass } from '../../store/replicas.ts';
import '../../trace/all-modes.ts'; // registers the messages and events of all optional features

type Flags = Parameters<typeof selectReplicaClass>[0] &
  Parameters<typeof leaderlessReplicaFor>[0] &
  Partial<KindOptions>;

/**
 * The layers that every predefined Multi-Paxos replica has. A leaderless replica has only
 * `ClientAnswers`. The user may have removed one of these layers from `server.ts`.
 */
const COMMON_LAYERS = ['ClientAnswers', 'UpdateQueue', 'BackoffResolution', 'CatchUp'];

interface Layer {
  readonly name: string;
  /**
   * The source text. Each call of a mixin makes a new class, and an edited copy of a standard layer
   * keeps its name and its methods. So only the text tells the two apart.
   */
  readonly source: string;
}

/** Matches a class that only names a stack. Each compiler may add a block that sets the name. */
const EMPTY_CLASS = /^[^{]*\{\s*(static\s*\{[^{}]*\}\s*)*\}$/;

/** Lists the layers of a replica, outermost first. */
function listLayers(Replica: ReplicaClass): readonly Layer[] {
  const layers: Layer[] = [];
  for (let Class = Replica; Class !== Function.prototype; Class = Object.getPrototypeOf(Class)) {
    layers.push({ name: Class.name, source: String(Class) });
  }
  return layers;
}

/** Lists the layers of an unedited `server.ts`. A predefined replica may lack some of them. */
function listDefaultLayers({ hasHeartbeats }: Flags): readonly Layer[] {
  // Without the flag, `HeartbeatLeases` is the user's edit, which a predefined class would lose.
  const replicas = [PlainReplica, MasterReplica, ...(hasHeartbeats ? [HeartbeatReplica] : [])];
  return replicas.flatMap(listLayers);
}

/**
 * Returns `UserReplica` if it has all layers that the flags need. Otherwise returns the predefined
 * store or leaderless replica: the missing layer must be applied before other layers, so it cannot
 * be added to the finished class. Throws a `UsageError` if the predefined class would drop a layer
 * that the user added, or restore one that the user removed.
 */
export function replicaFor(options: Flags, UserReplica: ReplicaClass): ReplicaClass {
  const layers = listLayers(UserReplica);
  const has = (candidates: readonly Layer[], name: string) =>
    candidates.some((layer) => layer.name === name);
  const unsupportedTrait = TRAITS.find(({ option, layer }) => {
    return layer !== undefined && options[option] === true && !has(layers, layer);
  });
  if (unsupportedTrait === undefined) return UserReplica;
  const PredefinedReplica =
    leaderlessReplicaFor(options) ?? selectReplicaClass(options) ?? UserReplica;
  const predefinedLayers = listLayers(PredefinedReplica);
  const standardLayers = [...predefinedLayers, ...listDefaultLayers(options)];
  const isStandard = ({ source }: Layer) => standardLayers.some((one) => one.source === source);
  const lostNames = layers
    .filter((layer) => !EMPTY_CLASS.test(layer.source) && !isStandard(layer))
    .map(({ name }) => name);
  const restoredNames = COMMON_LAYERS.filter(
    (name) => !has(layers, name) && has(predefinedLayers, name),
  );
  if (lostNames.length + restoredNames.length === 0) return PredefinedReplica;
  const consequence =
    lostNames.length > 0
      ? `lose your ${lostNames.join(', ')}`
      : `restore ${restoredNames.join(', ')}, which you removed`;
  const file = options.isLeaderless ? 'src/epaxos/replicas.ts' : 'src/store/replicas.ts';
  throw new UsageError(
    `--${unsupportedTrait.flag} uses a predefined replica class, ` +
      `so the server would ${consequence}: make the same change in ${file}`,
  );
}
