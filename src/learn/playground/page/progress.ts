/// <reference lib="dom" />
/** Stores which lessons the user has completed, and where to continue. */
import { readAllCopies, readStorage, writeStorage } from '../ui/storage.ts';

const COMPLETED_STORAGE_KEY = 'paxos-lessons-done';
/** Holds a lesson and its step, such as `first-round:3`. */
const OPEN_LESSON_STORAGE_KEY = 'paxos-lesson-open';

/** Returns the URL names of the completed lessons. */
export function readCompleted(): ReadonlySet<string> {
  return new Set(readAllCopies(COMPLETED_STORAGE_KEY).flatMap((names) => names.split(' ')));
}

export function saveProgress(slug: string, step: number, isCompleted: boolean): void {
  writeStorage(OPEN_LESSON_STORAGE_KEY, `${slug}:${step}`);
  if (!isCompleted) return;
  writeStorage(COMPLETED_STORAGE_KEY, [...new Set([...readCompleted(), slug])].join(' '));
}

/** Returns where to continue among these lessons, or null if the user has never opened one. */
export function readProgress(slugs: readonly string[]): { slug: string; step: number } | null {
  const [slug = '', step] = readStorage(OPEN_LESSON_STORAGE_KEY).split(':');
  if (slugs.includes(slug)) return { slug, step: Math.max(0, Math.floor(Number(step))) || 0 };
  const completed = readCompleted();
  if (completed.size === 0) return null;
  return { slug: slugs.find((other) => !completed.has(other)) ?? slugs[0] ?? '', step: 0 };
}
