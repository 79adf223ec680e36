/// <reference lib="dom" />
/** The servers' colours, which are the same as in the space-time diagram. */
import { cssVariablePalette, MAX_HUES } from '../../../trace/diagram/palette.ts';

/** The palette, as references to CSS variables that follow the theme. */
export const PALETTE = cssVariablePalette();

type ServerList = readonly { readonly uid: string }[];

/**
 * Returns the servers that get a colour: the first few, so that colours are stable during a run.
 */
export function colouredServers(uids: readonly string[]): readonly string[] {
  return uids.slice(0, MAX_HUES);
}

/** Returns a server's index in the palette, or -1 for the neutral colour. */
function hueIndex(servers: ServerList, uid: string): number {
  const index = servers.findIndex((server) => server.uid === uid);
  return index < MAX_HUES ? index : -1;
}

/** Returns a server's CSS colour. Servers beyond the first few share a neutral one. */
export function hueOf(servers: ServerList, uid: string): string {
  return PALETTE.hue(hueIndex(servers, uid));
}

/** Returns CSS variables for a server's colour, its pale variant, and text on the full colour. */
export function hueVariables(servers: ServerList, uid: string): string {
  const index = hueIndex(servers, uid);
  const hue = PALETTE.hue(index);
  const pale = PALETTE.pale(index);
  const onHue = PALETTE.onHue(index);
  return `--hue:${hue};--pale:${pale};--onHue:${onHue}`;
}
