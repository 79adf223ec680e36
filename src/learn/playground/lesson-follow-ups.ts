/**
 * What follows each lesson: an exercise that the page checks, and a section of the book to read.
 */

export interface LessonFollowUp {
  /**
   * The name of a goal in `goals.ts`. Reaching the goal leads to the next lesson, so no two lessons
   * may share one.
   */
  readonly goal: string;
  /** The file and anchor of the section, such as `README.adoc#stays`. */
  readonly section: string;
  /** The heading of that section, or the end of the heading. */
  readonly heading: string;
  /** Set if the lesson shows all possible quorums side by side. */
  readonly hasQuorums?: true;
}

/** The follow-up of each lesson, keyed by the lesson's name in URLs. */
export const LESSON_FOLLOW_UPS: Readonly<Record<string, LessonFollowUp>> = {
  'first-round': {
    goal: 'first-value',
    section: 'README.adoc#algorithm',
    heading: 'The algorithm in one page',
  },
  'a-quorum-is-enough': {
    goal: 'without-one',
    section: 'README.adoc#algorithm',
    heading: 'The algorithm in one page',
  },
  'two-at-once': {
    goal: 'refused',
    section: 'src/README.adoc#duel',
    heading: 'Two servers at once',
  },
  orphan: {
    goal: 'orphan',
    section: 'src/README.adoc#resolution-strategy',
    heading: 'how does an instance end?',
  },
  'why-it-stays-chosen': {
    goal: 'unnoticed',
    section: 'README.adoc#stays',
    heading: 'Why a chosen value stays chosen',
    hasQuorums: true,
  },
  'a-forgotten-promise': {
    goal: 'broken-word',
    section: 'src/learn/simulation/README.adoc#broken',
    heading: 'Broken on purpose',
  },
  'the-next-value': {
    goal: 'next-value',
    section: 'src/README.adoc#replicated-value',
    heading: 'what must a server do to be safe?',
  },
  'a-server-that-was-away': {
    goal: 'laggard',
    section: 'src/README.adoc#sync-strategy',
    heading: 'what if a server has missed something?',
  },
  'a-master': {
    goal: 'one-round-trip',
    section: 'src/README.adoc#master-strategy',
    heading: 'can it be faster?',
  },
  'the-master-dies': {
    goal: 'new-master',
    section: 'src/README.adoc#old-lease',
    heading: 'How long a lease binds',
  },
  'nobody-leads': {
    goal: 'circle',
    section: 'src/beyond/leaderless/README.adoc#neither',
    heading: 'Why does one of two commands always know the other?',
  },
};

/** For exercises with a broken rule: maps each goal's name to the goal that follows it. */
export const NEXT_GOAL_BY_GOAL: Readonly<Record<string, string>> = {
  'broken-word': 'two-values',
  'two-values': 'old-news',
};

/** Returns a lesson's name in URLs, which omits the number: `04-orphan` becomes `orphan`. */
export function lessonSlug(name: string): string {
  return name.replace(/^[0-9]+-/, '');
}
