/** The flags of parts II and III that part I needs for its short help and its error messages. */
import { TRAITS } from '../kinds.ts';

type Line = readonly [flags: string, help: string];

const KINDS = TRAITS.flatMap(({ flag, help, layer, needs }): Line[] => {
  const isLarge = help !== undefined && layer !== undefined && needs === undefined;
  return isLarge ? [[`--${flag}`, help]] : [];
});

export const SHORT_HELP: readonly Line[] = [
  ...KINDS,
  ['--http <ADDRESS>', 'answer over HTTP, for a database'],
  ['--help all', 'all flags, with examples'],
];

/** The flags for members and stores. */
export const SERVER_FLAGS: readonly Line[] = [
  ['--prefer <UID>', 'with --master: hand the lease to this server when it is level'],
  ['--keep-links <N>', 'with --store: keep at least this many links (default: 10000)'],
  ['--join <A=ADDRESS>', 'be let into the cluster of this server; needs --listen'],
  ['--passive', 'with --join: follow, and never vote'],
];

/** All flags that part I does not have, so that it can recognise them in a mistyped command. */
export const OTHER_FLAGS: readonly Line[] = [
  ...TRAITS.flatMap(({ flag, help }): Line[] => (help === undefined ? [] : [[`--${flag}`, help]])),
  ...SERVER_FLAGS,
  ['--http <ADDRESS>', ''],
  ['--http-token-file <FILE>', ''],
  ['--http-allow-origin <ORIGIN>', ''],
];
