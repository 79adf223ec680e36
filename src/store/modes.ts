/**
 * The cluster modes ("kinds"). A kind is a set of traits, such as leases or a journal, that the
 * servers of a cluster have. Each trait is one row in the table below, from which the programs
 * derive their validation and descriptions.
 */

interface Trait {
  /** The trait's key in a `Kind`. */
  readonly name: string;
  /**
   * The command-line flag, as a key of the parsed options: `leaseReads` for `--lease-reads`. The
   * server, the simulator and the chaos tool share these flags.
   */
  readonly flag: string;
  /** The trait's property in the server options. */
  readonly option: string;
  /** The words with which `describeKind` describes the trait, such as `with leases`. */
  readonly phrase?: string;
  /** The name of the layer that the trait needs. Missing if every replica supports it. */
  readonly layer?: string;
  /** Another trait that this one requires. */
  readonly needs?: string;
  /** The traits that are incompatible with this one, each with the reason. */
  readonly excludes?: Readonly<Record<string, string>>;
}

/** The table of traits. */
const TRAIT_ROWS = [
  // The servers elect a master by leases. Despite its name, the option `isMaster` is set on every
  // server, not only on the master.
  { name: 'leases', flag: 'master', option: 'isMaster', phrase: 'with leases' },
  {
    name: 'heartbeats',
    flag: 'heartbeats',
    option: 'hasHeartbeats',
    phrase: 'with heartbeats',
    needs: 'leases',
    excludes: { leaderless: 'a leaderless cluster has no master' },
  },
  {
    name: 'leaseReads',
    flag: 'leaseReads',
    option: 'hasLeaseReads',
    phrase: 'with lease reads',
    needs: 'leases',
  },
  {
    name: 'store',
    flag: 'store',
    option: 'isStore',
    layer: 'Store',
  },
  {
    name: 'leaderless',
    flag: 'leaderless',
    option: 'isLeaderless',
    phrase: 'without a leader',
    layer: 'Leaderless',
    excludes: {
      leases: 'a leaderless cluster has no master',
      store: 'a leaderless cluster is already a store',
      members: 'a leaderless cluster has fixed members',
    },
  },
  {
    name: 'thrifty',
    flag: 'thrifty',
    option: 'isThrifty',
    phrase: 'thrifty',
    layer: 'Thrifty',
    needs: 'leaderless',
  },
  {
    name: 'journal',
    flag: 'journal',
    option: 'hasJournal',
    phrase: 'with journals',
  },
  {
    name: 'members',
    flag: 'members',
    option: 'hasMembers',
    phrase: 'whose members change',
    layer: 'Members',
  },
] as const satisfies readonly Trait[];

type TraitName = (typeof TRAIT_ROWS)[number]['name'];
type TraitOption = (typeof TRAIT_ROWS)[number]['option'];

type TraitRow = Trait & { readonly name: TraitName; readonly option: TraitOption };

export const TRAITS: readonly TraitRow[] = TRAIT_ROWS;

/** The traits that a cluster has. */
export type Kind = { readonly [name in TraitName]?: boolean };
/** A kind as it appears in the server options. */
export type KindOptions = { readonly [option in TraitOption]: boolean };

/** Builds the kind with the traits for which `has` returns true. Heartbeats imply leases. */
export function kindWith(has: (trait: TraitRow) => boolean): Kind {
  const kind: Kind = Object.fromEntries(TRAITS.filter(has).map(({ name }) => [name, true]));
  return kind.heartbeats === true ? { leases: true, ...kind } : kind;
}

/** Converts a kind to server options. */
export function kindToOptions(kind: Kind): KindOptions {
  const options = TRAITS.map(({ name, option }) => [option, kind[name] === true]);
  return Object.fromEntries(options);
}

/** Returns a trait's flag as a user types it, such as `--lease-reads`. */
export function flagOf(traitName: string): string {
  const { flag = '' } = TRAITS.find(({ name }) => name === traitName) ?? {};
  return `--${flag.replaceAll(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** Checks that the traits are compatible. Returns an error message that names flags, or null. */
export function findTraitConflict(kind: Kind): string | null {
  const enabled = TRAITS.filter(({ name }) => kind[name] === true);
  const has = (traitName: string) => enabled.some(({ name }) => name === traitName);
  for (const { name, needs = name, excludes = {} } of enabled) {
    if (!has(needs)) return `${flagOf(name)} requires ${flagOf(needs)}`;
    const [other, why] = Object.entries(excludes).find(([excluded]) => has(excluded)) ?? [];
    if (other === undefined) continue;
    return `${flagOf(name)} cannot be used with ${flagOf(other)}: ${why}`;
  }
  return null;
}

/** Describes a kind in words, like `stores with leases, whose members change`. */
export function describeKind(kind: Kind): string {
  const { store, leases, leaderless } = kind;
  const noun = store === true && leaderless !== true ? 'stores' : 'servers';
  const leaseNote = leases === true || leaderless === true ? [] : ['without leases'];
  const phrases = TRAITS.flatMap(({ name, phrase = '' }) => (kind[name] === true ? [phrase] : []));
  return `${noun} ${[...leaseNote, ...phrases.filter((phrase) => phrase !== '')].join(', ')}`;
}
