import type { Queue } from '../../contracts.ts';
import * as layer from '../../layers/clients/answers.ts';
import type { Constructor } from '../../replicated-value.ts';
import type { Layer, MembersOf } from './layer.ts';

/** The layer that answers clients' writes and reads. */
export const ClientAnswers: Layer<Queue, ClientAnswersMembers> = layer.ClientAnswers;
export type ClientAnswers = ClientAnswersMembers;
export interface ClientAnswersMembers
  extends MembersOf<typeof layer.ClientAnswers<Constructor<Queue>>> {}
