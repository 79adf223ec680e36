/** Gives replicas the old names of their members. Scripts in a checkout import this path. */
export * from './legacy/hook-aliases.ts';
