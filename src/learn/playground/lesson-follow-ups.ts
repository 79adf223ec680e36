/**
 * What follows each lesson of the playground: an exercise that the page checks, and a section of
 * the project's tutorial (the book) to read.
 */

export interface LessonFollowUp {
  /**
   * The name of the exercise's goal. URLs use this name too. Solving the exercise leads to the next
   * lesson, so no two lessons may share a goal.
   */
  readonly goal: string;
  /** The file and anchor of the section, such as `src/docs/tutorial/algorithm.adoc#algorithm`. */
  readonly section: string;
  /** The heading of that section. If it has the form "Topic: question?", only the question. */
  readonly heading: string;
  /** Set if the lesson shows all possible quorums side by side. */
  readonly hasQuorums?: true;
  /** The step that introduces the word "quorum". The stage does not use it before. */
  readonly quorumFromStep?: number;
}

/** The follow-up of each lesson, keyed by the lesson's name in URLs. */
export const LESSON_FOLLOW_UPS: Readonly<Record<string, LessonFollowUp>> = {
  'first-round': {
    goal: 'first-value', // get a value chosen
    section: 'src/docs/tutorial/algorithm.adoc#algorithm',
    heading: 'Two phases',
    quorumFromStep: 2,
  },
  'a-quorum-is-enough': {
    goal: 'without-one', // get a value chosen while two of five servers hear nothing
    section: 'src/docs/tutorial/algorithm.adoc#algorithm',
    heading: 'Two phases',
  },
  'two-at-once': {
    goal: 'refused', // make a server send a nack
    section: 'src/docs/tutorial/algorithm.adoc#duel',
    heading: 'Two servers at once',
  },
  orphan: {
    goal: 'orphan', // complete the proposal of a crashed server
    section: 'src/docs/tutorial/resolution.adoc#the-proposer-dies',
    heading: 'The proposer dies',
  },
  'why-it-stays-chosen': {
    goal: 'unnoticed', // get a value chosen without any server learning it
    section: 'src/docs/tutorial/algorithm.adoc#stays',
    heading: 'Why a chosen value stays chosen',
    hasQuorums: true,
  },
  'a-forgotten-promise': {
    goal: 'broken-word', // exploit a server that forgets its promises
    section: 'src/docs/tutorial/break-it.adoc#broken',
    heading: 'Broken on purpose',
  },
  'the-next-value': {
    goal: 'next-value', // get two values chosen, one after the other
    section: 'src/docs/tutorial/chain.adoc#replicated-value',
    heading: 'what must a server do to be safe?',
  },
  'a-server-that-was-away': {
    goal: 'laggard', // let a server fall behind and catch up
    section: 'src/docs/tutorial/catch-up.adoc#sync-strategy',
    heading: 'what if a server has missed something?',
  },
  'a-master': {
    goal: 'one-round-trip', // get a value chosen without a prepare
    section: 'src/docs/tutorial/master-leases.adoc#master-strategy',
    heading: 'can it be faster?',
  },
  'the-master-dies': {
    goal: 'new-master', // make a second server become master
    section: 'src/docs/tutorial/failover.adoc#old-lease',
    heading: 'How long a lease binds',
  },
  'nobody-leads': {
    goal: 'circle', // create a dependency cycle in EPaxos
    section: 'src/docs/tutorial/epaxos.adoc#neither',
    heading: 'Ask a quorum for the dependencies',
  },
};

/**
 * The exercises in which a rule of Paxos is switched off form a series: forgotten promises, then a
 * quorum of one, then a stale master (one that trusts an expired lease). Maps the name of each goal
 * to the name of the next.
 */
export const NEXT_GOAL_BY_GOAL: Readonly<Record<string, string>> = {
  'broken-word': 'two-values', // after forgotten promises, a quorum of one
  'two-values': 'old-news', // after that, a stale master
};

/** Returns the URL fragment of what follows a goal: another goal, the next lesson, or free play. */
export function fragmentAfterGoal(name: string): string {
  const nextGoal = NEXT_GOAL_BY_GOAL[name];
  if (nextGoal !== undefined) return `exercise=${nextGoal}`;
  const leadsHere = (goal: string | undefined): boolean =>
    goal !== undefined && (goal === name || leadsHere(NEXT_GOAL_BY_GOAL[goal]));
  const index = Object.values(LESSON_FOLLOW_UPS).findIndex(({ goal }) => leadsHere(goal));
  const nextLesson = index < 0 ? undefined : Object.keys(LESSON_FOLLOW_UPS)[index + 1];
  return nextLesson === undefined ? 'play' : `lesson=${nextLesson}`;
}

/** Returns a lesson's name in URLs, which omits the number: `04-orphan` becomes `orphan`. */
export function lessonSlug(name: string): string {
  return name.replace(/^[0-9]+-/, '');
}
