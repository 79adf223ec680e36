/**
 * `SubmitAsRequest`: the part of `ClientAnswers` that submits a value under a request id.
 *
 * A forwarded value must pass through `submit` of the inner layers, because they may refuse or
 * change it. Its link must also carry the request id, so that it takes effect only once. But
 * `submit` takes only the value, and a layer that overrides it would not pass on a second argument.
 * So this part keeps the id while `submit` runs, and adds it to the link that comes out.
 *
 * No other write uses this file.
 */
import { type ClientLink, isUpdate, type RequestId } from '../../chain.ts';
import type { Queue } from '../../contracts.ts';
import type { Constructor } from '../../replicated-value.ts';

/** A request that is passing through `submit`, and the refusal that it gets unless it is queued. */
interface Submission {
  readonly request: RequestId;
  readonly why: string;
  readonly isFinal: boolean;
}

export function SubmitAsRequest<TBase extends Constructor<Queue>>(Base: TBase) {
  return class SubmitAsRequest extends Base {
    static readonly isPart = true;
    #submitting: Submission | null = null;

    /** Passes a value to `submit` of the inner layers. Calls `dropped` unless they queue it. */
    protected submitAsRequest(value: string, request: RequestId): void {
      this.#submitting = { request, why: 'the master has not queued it', isFinal: true };
      super.submit(value);
      if (this.#submitting === null) return;
      const { why, isFinal } = this.#submitting;
      this.#submitting = null;
      this.dropped({ update: value, id: this.newLinkId(), request }, why, isFinal);
    }

    protected override enqueue(link: ClientLink): void {
      if (this.#submitting === null || !isUpdate(link)) return super.enqueue(link);
      const { request } = this.#submitting;
      this.#submitting = null;
      super.enqueue({ ...link, request });
    }

    protected override turnAway(value: string, why: string): void {
      if (this.#submitting !== null) {
        // The lease may have run out since the request was admitted. A retry can then succeed.
        this.#submitting = { ...this.#submitting, why, isFinal: this.reasonToRefuse() === null };
      }
      super.turnAway(value, why);
    }
  };
}

export type SubmitAsRequest = InstanceType<ReturnType<typeof SubmitAsRequest<Constructor<Queue>>>>;
