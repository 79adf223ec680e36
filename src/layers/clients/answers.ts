/**
 * `ClientAnswers`: the layer that serves clients. It consists of up to five parts, each a mixin:
 *
 *   - `SubmitAsRequest`  submits a forwarded value under its request id
 *   - `Requests`         answers writes and reads
 *   - `ForwardedValues`  gets values whose clients do not wait to the master
 *   - `StatusReports`    reports the server's state
 *   - `MasterTransfer`   makes another server master, if the stack elects one
 */
import type { Queue } from '../../contracts.ts';
import type { Constructor } from '../../replicated-value.ts';
import type { UpdateQueue } from '../../update-queue.ts';
import { ForwardedValues } from './forwarded-values.ts';
import { Requests } from './requests.ts';
import { StatusReports } from './status.ts';
import { SubmitAsRequest } from './submit-as-request.ts';
import { MasterTransfer } from './transfer.ts';

/** Compose this layer after `UpdateQueue`, and after `MasterLeases` if that is used. */
export function ClientAnswers<TBase extends Constructor<Queue>>(Base: TBase) {
  const Common = StatusReports(ForwardedValues(Requests(SubmitAsRequest(Base))));
  const Parts: typeof Common = Base.prototype.hasLeases ? MasterTransfer(Common) : Common;
  return class ClientAnswers extends Parts {};
}

export type ClientAnswers = InstanceType<
  ReturnType<typeof ClientAnswers<Constructor<UpdateQueue>>>
>;
