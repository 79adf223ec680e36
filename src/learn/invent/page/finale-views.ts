/// <reference lib="dom" />
/** Renders the finale: the schedules that Paxos survives, and its rules with links to the book. */
import { bookReferenceView } from '../../playground/page/book.ts';
import { h } from '../../playground/page/dom.ts';
import {
  ASSUMED_RULES,
  compareAllSchedules,
  INVENTED_RULES,
  type PaxosRule,
  type ScheduleComparison,
} from '../finale.ts';
import { chosenValues, type Playback } from '../playback.ts';
import { seatView } from './seat-pictures.ts';

/** Renders one button per schedule, with its result before and now. */
export function scheduleComparisonsView(
  onPick: (rematch: ScheduleComparison) => void,
): HTMLElement {
  const result = ({ model: world, events }: Playback) => seatView(chosenValues(world, events));
  const tiles = compareAllSchedules().map((rematch, index) =>
    h(
      'button',
      { type: 'button', 'data-key': `rematch ${index}`, onclick: () => onPick(rematch) },
      h('b', rematch.name),
      h('span.before', h('small', 'before'), result(rematch.underBrokenProtocol)),
      h('span.now', h('small', 'now'), result(rematch.underPaxos)),
    ),
  );
  return h('div.rematches', ...tiles);
}

export function rulesView(): HTMLElement {
  const ruleView = (rule: PaxosRule) =>
    h('li', h('p', h('b', `${rule.name}.`), ` ${rule.explanation}`), bookReferenceView(rule));
  return h(
    'div.paxos',
    { tabindex: 0, role: 'group', 'aria-label': 'the rules of Paxos' },
    h(
      'div',
      seatView(['plum']),
      h('h2', 'The rules that you found'),
      h('ol', ...INVENTED_RULES.map(ruleView)),
      h('h2', 'Two more that real servers need'),
      h('ol', { start: INVENTED_RULES.length + 1 }, ...ASSUMED_RULES.map(ruleView)),
    ),
  );
}
