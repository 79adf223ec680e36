/** Formats a line of a call stack for a verdict or a warning. */

/** Matches the part of a stack frame's path that lies outside the project. */
const PROJECT_DIRECTORY = /(?<=\(|^at )(?:file:|\/|[A-Z]:\\).*[\\/](?=src[\\/]|server\.ts)/;

/** Indents a frame, and gives it a path from the project's root. */
export function formatFrame(frame: string): string {
  return `    ${frame.trim().replace(PROJECT_DIRECTORY, '')}`;
}
