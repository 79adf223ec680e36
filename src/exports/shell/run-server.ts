/** The entry point for running a custom replica. Its layers may use the old names of hooks. */
import '../old-hooks.ts';

export * from '../../beyond/shell/replica-for.ts';
export * from '../../beyond/shell/run-server.ts';
