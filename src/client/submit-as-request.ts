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
import { type ClientLink, isUpdate, type RequestId } from '../chain.ts';
import type { Queue } from '../contracts.ts';
import type { Constructor } from '../replicated-value.ts';

export function SubmitAsRequest<TBase extends Constructor<Queue>>(Base: TBase) {
  return class SubmitAsRequest extends Base {
    /** The request that is passing through `submit`, and why it is refused unless it is queued. */
    #submitting: { readonly request: RequestId; readonly why: string } | null = null;

    /** Passes a value to `submit` of the inner layers. Calls `dropped` unless they queue it. */
    protected submitAsRequest(value: string, request: RequestId): void {
      this.#submitting = { request, why: 'the master has not queued it' };
      super.submit(value);
      if (this.#submitting === null) return;
      const { why } = this.#submitting;
      this.#submitting = null;
      // The lease may have run out since the caller checked it. A retry can then succeed.
      const isFinal = this.reasonToRefuse() === null;
      this.dropped({ update: value, id: this.newLinkId(), request }, why, isFinal);
    }

    protected override enqueue(link: ClientLink): void {
      if (this.#submitting === null || !isUpdate(link)) return super.enqueue(link);
      const { request } = this.#submitting;
      this.#submitting = null;
      super.enqueue({ ...link, request });
    }

    protected override turnAway(value: string, why: string): void {
      if (this.#submitting !== null) this.#submitting = { ...this.#submitting, why };
      super.turnAway(value, why);
    }
  };
}

export type SubmitAsRequest = InstanceType<ReturnType<typeof SubmitAsRequest<Constructor<Queue>>>>;
