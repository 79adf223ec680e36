/// <reference lib="dom" />
/** The servers' colours, which are the same as in the space-time diagram. */
import { MOST_HUES, variablePaints } from '../../diagram/palette.ts';

export const PAINTS = variablePaints();

type Named = readonly { readonly uid: string }[];

/**
 * Returns the servers that get a colour: the first few, so that colours are stable during a run.
 */
export function huedOf(uids: readonly string[]): readonly string[] {
  return uids.slice(0, MOST_HUES);
}

function placeOf(servers: Named, uid: string): number {
  const place = servers.findIndex((server) => server.uid === uid);
  return place < MOST_HUES ? place : -1;
}

export function hueOf(servers: Named, uid: string): string {
  return PAINTS.hue(placeOf(servers, uid));
}

/** Returns CSS variables for a server's colour, its pale variant, and the text colour on it. */
export function huesOf(servers: Named, uid: string): string {
  const place = placeOf(servers, uid);
  const [hue, pale, onHue] = [PAINTS.hue(place), PAINTS.pale(place), PAINTS.onHue(place)];
  return `--hue:${hue};--pale:${pale};--onHue:${onHue}`;
}
