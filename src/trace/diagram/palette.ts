/**
 * The colours of diagrams: one hue per proposer, and a few colours with a fixed meaning.
 *
 * The hues must be easy to tell apart, including for colour-blind readers. They meet two criteria:
 *
 * - Any two are at least 40 apart in CIELAB (ΔE*ab of 1976), in normal vision and in the three
 *   kinds of dichromacy as simulated by Machado, Oliveira and Fernandes (2009, severity 1). The
 *   fixed grey and red are exempt: shape and text set them apart.
 * - Each has a contrast of at least 3:1 against the background.
 *
 * A search of the colour space found at most six such hues, some of them glaring or nearly black.
 * With a blue and an orange that are easy to read on white, it found only four. So in a larger
 * cluster the four busiest proposers get a hue, and the others are grey. Colour is never the only
 * cue: a proposal id names its server, and every server's time line is headed by its name.
 */

/** The colours of one theme, each as `#rrggbb`. */
export interface Theme {
  readonly background: string;
  /** The colour of text. */
  readonly ink: string;
  /** The grey of secondary text, clients, and messages that belong to no proposal. */
  readonly quiet: string;
  /** The colour of guide lines and borders. */
  readonly guide: string;
  /** The red of errors, lost messages and violations. */
  readonly trouble: string;
  /** The hatching of a server that is down. */
  readonly down: string;
  /** The background of that hatching. */
  readonly paleDown: string;
  /** The proposers' hues, indexed by a server's position among the servers that have a hue. */
  readonly hues: readonly string[];
  /** The strength of the pale form of a hue: 0 is the background, and 1 is the full hue. */
  readonly paleness: number;
}

export type ThemeName = 'light' | 'dark';

/** The maximum number of servers with a hue of their own. */
export const MAX_HUES = 4;
/** The hue index of a server without a hue. */
const NO_HUE = -1;
/** Text is dark on a hue whose luminance is above this, and white on all others. */
const DARK_TEXT_MIN_LUMINANCE = 0.3;

export const THEMES: Readonly<Record<ThemeName, Theme>> = {
  light: {
    background: '#ffffff',
    ink: '#1a1a1a',
    quiet: '#6b6b6b',
    guide: '#dcdcdc',
    trouble: '#b00020',
    down: '#b8b8b8',
    paleDown: '#f4f4f4',
    hues: ['#1f6fd6', '#d06000', '#500058', '#b48c78'],
    paleness: 0.18,
  },
  dark: {
    background: '#14181b',
    ink: '#eceff1',
    quiet: '#9aa0a4',
    guide: '#3a4146',
    trouble: '#ff5c6c',
    down: '#5c6165',
    paleDown: '#2b3034',
    hues: ['#a9dff5', '#f0782a', '#b45cf0', '#f5e1aa'],
    paleness: 0.3,
  },
};

/** The colours to draw with: either literal colours or references to CSS variables. */
export interface Palette extends Omit<Theme, 'hues' | 'paleness'> {
  /** Returns a proposer's hue. Index -1 gives the grey of servers without a hue. */
  hue(index: number): string;
  /** Returns the pale form of a hue. */
  pale(index: number): string;
  /** Returns a text colour that is readable on a hue. */
  onHue(index: number): string;
}

/** Returns literal colours, for standalone SVG files. */
export function literalPalette(theme: Theme): Palette {
  const { hues, background, quiet, paleness } = theme;
  const hue = (index: number) => hues[index] ?? quiet;
  return {
    ...theme,
    hue,
    pale: (index) => mix(hue(index), background, paleness),
    onHue: (index) => {
      const bright = '#ffffff';
      const dark = '#14181b';
      return luminance(hue(index)) > DARK_TEXT_MIN_LUMINANCE ? dark : bright;
    },
  };
}

const FIXED_COLOUR_NAMES = [
  'background',
  'ink',
  'quiet',
  'guide',
  'trouble',
  'down',
  'paleDown',
] as const;

/** Returns references to CSS variables, so that a page can switch between light and dark. */
export function cssVariablePalette(): Palette {
  const fixed = Object.fromEntries(FIXED_COLOUR_NAMES.map((name) => [name, `var(--${name})`]));
  return {
    ...(fixed as Record<(typeof FIXED_COLOUR_NAMES)[number], string>),
    hue: (index) => `var(--hue${index})`,
    pale: (index) => `var(--pale${index})`,
    onHue: (index) => `var(--onHue${index})`,
  };
}

/** Returns the CSS declarations of all colour variables. */
export function declareVariables(theme: Theme): string {
  const palette = literalPalette(theme);
  const lines = FIXED_COLOUR_NAMES.map((name) => `--${name}: ${palette[name]};`);
  for (let index = NO_HUE; index < MAX_HUES; index += 1) {
    lines.push(`--hue${index}: ${palette.hue(index)};`);
    lines.push(`--pale${index}: ${palette.pale(index)};`);
    lines.push(`--onHue${index}: ${palette.onHue(index)};`);
  }
  return lines.join(' ');
}

/** Parses `#rrggbb` into its red, green and blue values. */
function parseChannels(colour: string): readonly number[] {
  return [1, 3, 5].map((start) => Number.parseInt(colour.slice(start, start + 2), 16));
}

function mix(colour: string, background: string, share: number): string {
  const backgroundChannels = parseChannels(background);
  const mixed = parseChannels(colour).map((channel, index) =>
    Math.round(channel * share + (backgroundChannels[index] ?? 0) * (1 - share)),
  );
  return `#${mixed.map((channel) => channel.toString(16).padStart(2, '0')).join('')}`;
}

/** Relative luminance as WCAG 2 defines it, from 0 to 1. */
export function luminance(colour: string): number {
  const [red = 0, green = 0, blue = 0] = parseChannels(colour).map((channel) => {
    // Convert from sRGB to linear light.
    const part = channel / 255;
    return part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue;
}
