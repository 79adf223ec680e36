/** Follows the trace of a running server. */
import { TraceIterator } from '../../io/trace-files/trace.ts';
import type { TraceEvent } from '../../trace/events.ts';

/** A reader of a growing trace. `read` returns all events written so far. */
export class TraceReader {
  readonly #trace: TraceIterator;
  readonly #events: TraceEvent[] = [];

  constructor(path: string) {
    this.#trace = new TraceIterator(path, Date.now);
  }

  read(): readonly TraceEvent[] {
    for (;;) {
      const { value } = this.#trace.next();
      if (value === undefined) break;
      this.#events.push(value);
    }
    this.#trace.close();
    return this.#events;
  }
}
