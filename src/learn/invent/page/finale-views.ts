/// <reference lib="dom" />
/**
 * Renders the last two screens of the tutorial "Invent it". The first takes the schedules that
 * broke the earlier protocols, and replays them with Paxos. The second lists the rules of Paxos,
 * with references to the documentation.
 *
 * In the tutorial's example, two customers want the last seat. So the outcome of a run is drawn as
 * a seat with the customers who got it: none, one or two.
 */
import { bookReferenceView } from '../../playground/page/book.ts';
import { h } from '../../playground/ui/dom.ts';
import {
  ASSUMED_RULES,
  compareAllSchedules,
  INVENTED_RULES,
  type PaxosRule,
  type ScheduleComparison,
} from '../finale.ts';
import { chosenValues, type Playback } from '../playback.ts';
import { seatView } from './seat-pictures.ts';

/** The name of the customer who has the seat in the picture above the rules. */
const EXAMPLE_WINNER = 'plum';

/** Renders one button per schedule, with its result under the broken protocol and under Paxos. */
export function scheduleComparisonsView(
  onPick: (comparison: ScheduleComparison) => void,
): HTMLElement {
  const resultView = ({ model, events }: Playback) => seatView(chosenValues(model, events));
  const tiles = compareAllSchedules().map((comparison, index) =>
    h(
      'button',
      { type: 'button', 'data-key': `comparison ${index}`, onclick: () => onPick(comparison) },
      h('b', comparison.name),
      h('span.before', h('small', 'before'), resultView(comparison.underBrokenProtocol)),
      h('span.now', h('small', 'now'), resultView(comparison.underPaxos)),
    ),
  );
  return h('div.comparisons', ...tiles);
}

/** Renders the rules that the user has found, followed by those that the tutorial assumed. */
export function rulesView(): HTMLElement {
  const ruleView = (rule: PaxosRule) =>
    h('li', h('p', h('b', `${rule.name}.`), ` ${rule.explanation}`), bookReferenceView(rule));
  return h(
    'div.paxos',
    { tabindex: 0, role: 'group', 'aria-label': 'the rules of Paxos' },
    h(
      'div',
      seatView([EXAMPLE_WINNER]),
      h('h2', 'Your fixes add up to three of the five rules'),
      h('ol', ...INVENTED_RULES.map(ruleView)),
      h('h2', 'The other two were given'),
      h('ol', { start: INVENTED_RULES.length + 1 }, ...ASSUMED_RULES.map(ruleView)),
    ),
  );
}
