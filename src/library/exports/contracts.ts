/** What a layer needs from the layers below it. */
export type {
  AbstractAnswers,
  AbstractLeases,
  AbstractQueue,
  AbstractResolution,
  Answers,
  Leases,
  Queue,
  Refusal,
  Resolution,
} from '../../contracts.ts';
