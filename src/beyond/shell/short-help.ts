/** The flags of parts II and III that part I needs for its short help and its error messages. */
import { TRAITS } from '../kinds.ts';

type Line = readonly [flags: string, help: string];

const KINDS = TRAITS.flatMap(({ flag, help, layer, needs }): Line[] => {
  const isLarge = help !== undefined && layer !== undefined && needs === undefined;
  return isLarge ? [[`--${flag}`, help]] : [];
});

export const SHORT_HELP: readonly Line[] = [
  ...KINDS,
  ['--http <ADDRESS>', 'serve HTTP (for a key-value store)'],
  ['--help all', 'all flags, with examples'],
];

/** The flags for members and stores. */
export const SERVER_FLAGS: readonly Line[] = [
  ['--prefer <UID>', 'with --master: hand the lease to this server once it has caught up'],
  ['--keep-links <N>', 'with --store: keep at least this many links (default: 10000)'],
  ['--join <A=ADDRESS>', 'join the cluster through this server; needs --listen'],
  ['--passive', 'with --join: replicate, but never vote'],
];

/** All flags that part I does not have, so that it can recognise them in a mistyped command. */
export const OTHER_FLAGS: readonly Line[] = [
  ...TRAITS.flatMap(({ flag, help }): Line[] => (help === undefined ? [] : [[`--${flag}`, help]])),
  ...SERVER_FLAGS,
  ['--http <ADDRESS>', ''],
  ['--http-token-file <FILE>', ''],
  ['--http-allow-origin <ORIGIN>', ''],
];
