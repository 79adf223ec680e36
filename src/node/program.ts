/** @deprecated An old path, which custom servers written for an earlier release import. */
export * from '../exports/legacy/shell/program.ts';
