import { listFiles } from '../../../src/io/cli/list-files.ts';
import { executeTextbookStory, isTextbookStory } from '../../../src/learn/textbook/story.ts';
import { findConsequence } from '../../../src/simulator/stories/consequence.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { projectUrl } from '../../support/project.ts';
import { readSourceFile } from '../../support/sources.ts';
import type { DerivedFile } from './derived-file.ts';

/** The stories that break a rule on purpose, and the invariants that they then violate. */
const EXPECTED_VIOLATIONS: Readonly<Record<string, readonly number[]>> = {
  'test/stories/lessons/06-a-forgotten-promise.txt': [5, 1, 2, 14],
};

/** Returns all stories, with the lessons and those of the textbook log. */
export function listStories(): DerivedFile[] {
  return listFiles(projectUrl('test/stories'), '.txt', { recursive: true })
    .map((name) => `test/stories/${name}`)
    .map((path) => ({
      path,
      derive: (warn) => {
        const story = readSourceFile(path);
        if (isTextbookStory(story)) return recordTextbookStory(story);
        return recordStory(story, EXPECTED_VIOLATIONS[path] ?? [], warn);
      },
    }));
}

function recordTextbookStory(story: string): string {
  const { text, harm } = executeTextbookStory(story);
  if (harm !== null) throw new Error(harm.sentence);
  return text;
}

function recordStory(
  story: string,
  expected: readonly number[],
  warn: (warning: string) => void,
): string {
  const result = executeStory(story);
  const { text, steps, violations, outputs = [] } = result;

  const violated = violations.map(({ invariant }) => invariant);
  const unexpected = violated.find((invariant) => !expected.includes(invariant));
  if (unexpected !== undefined) throw new Error(`invariant ${unexpected} is violated`);
  if (violated.join() !== expected.join()) {
    throw new Error(`expected violations of the invariants [${expected}], got [${violated}]`);
  }

  // A story can get stuck without a violation, so compare it with its recording too.
  const consequence = text === story || violated.length > 0 ? null : findConsequence(result);
  if (consequence?.isStuck) throw new Error(consequence.sentence);
  if (consequence !== null) warn(consequence.sentence);

  const idle = steps.find(({ recorded, printed }, index) => {
    const lacksTarget = outputs[index]?.some(({ hasNoTarget }) => hasNoTarget);
    return lacksTarget && recorded?.join() !== printed.join();
  });
  if (idle !== undefined) {
    warn(`"${idle.command}" now has nothing to act on: check that the comments still hold`);
  }
  return text;
}
