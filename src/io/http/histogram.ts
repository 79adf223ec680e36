/** A Prometheus histogram of durations. */

/** The upper bounds of the buckets, in seconds: from a fast disk to the patience of a request. */
const BOUNDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];

/** One line of a metric: what follows the metric's name, which may be nothing, and the value. */
export type Sample = readonly [suffix: string, value: number];

export class Histogram {
  /** For each bound, the number of durations up to it. */
  readonly #buckets = [...BOUNDS, Number.POSITIVE_INFINITY].map((bound) => ({ bound, count: 0 }));
  #count = 0;
  #sumMs = 0;

  observe(durationMs: number): void {
    this.#count += 1;
    this.#sumMs += durationMs;
    for (const bucket of this.#buckets) if (durationMs / 1_000 <= bucket.bound) bucket.count += 1;
  }

  /** Returns the buckets, the sum and the count. Each of `labels` is like `route="/kv"`. */
  samples(...labels: string[]): Sample[] {
    const buckets = this.#buckets.map(({ bound, count }): Sample => {
      const limit = `le="${Number.isFinite(bound) ? bound : '+Inf'}"`;
      return [`_bucket{${[...labels, limit].join()}}`, count];
    });
    const own = labels.length === 0 ? '' : `{${labels.join()}}`;
    const sumSeconds = Math.round(this.#sumMs * 1_000) / 1_000_000;
    return [...buckets, [`_sum${own}`, sumSeconds], [`_count${own}`, this.#count]];
  }
}
