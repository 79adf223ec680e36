/** The colour variables of the playground's style sheet, which `style/playground.css` lists. */
import { declareVariables, THEMES, type ThemeName } from '../../trace/diagram/palette.ts';

/**
 * `--label` is for secondary text. Its contrast is at least 4.5:1 against the background tint of
 * each server.
 */
const PAGE_COLOURS: Readonly<Record<ThemeName, string>> = {
  light: `--panel: #f4f7f9; --strong: #1a1a1a; --onStrong: #ffffff; --good: #05683b;
    --label: #505050;`,
  dark: `--panel: #1b2024; --strong: #eceff1; --onStrong: #14181b; --good: #7fd6a4;
    --label: #c4cacd;`,
};

/** Returns the CSS declarations of the colours that the stage needs. */
export function colourDeclarations(name: ThemeName): string {
  return `color-scheme: ${name}; ${declareVariables(THEMES[name])} ${PAGE_COLOURS[name]}`;
}
