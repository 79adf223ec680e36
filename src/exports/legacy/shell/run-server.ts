/** The entry point for running a custom replica. */
import '../old-hooks.ts'; // lets custom mixins override methods under their deprecated names

export * from '../../../beyond/shell/replica-for.ts';
export * from '../../../beyond/shell/run-server.ts';
