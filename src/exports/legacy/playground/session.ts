/** Compatibility entry point: `playground/session.ts`, where `StorySession` was `Session`. */
export * from '../../../learn/playground/story-session.ts';
export {
  /** @deprecated Use `CANNOT_SPLIT_MESSAGE`. */
  CANNOT_SPLIT_MESSAGE as UNCUT,
  /** @deprecated Use `Position`. */
  type Position as Place,
  StorySession as Session,
} from '../../../learn/playground/story-session.ts';
