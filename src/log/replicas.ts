/** Re-exports the store's replicas under their old path, for programs of earlier releases. */
export * from '../beyond/store/replicas.ts';
