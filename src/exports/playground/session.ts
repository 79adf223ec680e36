/** Compatibility entry point: `playground/session.ts`, where `StorySession` was `Session`. */
export * from '../../learn/playground/story-session.ts';
export { StorySession as Session } from '../../learn/playground/story-session.ts';
