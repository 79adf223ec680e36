/** The goals of part III, set in leaderless (EPaxos) clusters. */
import { isEpaxosLink } from '../../beyond/leaderless/links.ts';
import { eventsOfKind, type Goal } from './goal.ts';

export const PART_THREE_GOALS: readonly Goal[] = [
  {
    name: 'circle',
    level: 2,
    title: 'Each after the other',
    task:
      'Nobody leads here. Let two servers change the same key, and get both commands chosen so ' +
      'that each comes after the other one.',
    hints: [
      'Set “set color red” at A and “set color blue” at B, before you deliver anything.',
      'Let A and B ask each other before either has an answer. Deliver nothing to C, which would ' +
        'put one command first.',
      'A and B wait for C for half a second. Then they go on without it: go on to the next timer.',
    ],
    lesson:
      'No order can respect both, and none needs to. All servers carry out such a circle by the ' +
      'numbers of its instances.',
    story: 'cluster A B C without a leader\n\nstart A B C\n\ndeliver all\n',
    isReached: (run) => {
      const dependencies = new Map(
        eventsOfKind(run, 'chosen').flatMap(({ instanceNumber, value }) =>
          isEpaxosLink(value) ? [[instanceNumber, value.after] as const] : [],
        ),
      );
      return [...dependencies].some(([number, dependsOn]) =>
        dependsOn.some((other) => dependencies.get(other)?.includes(number) === true),
      );
    },
  },
];
