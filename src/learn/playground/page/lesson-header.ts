/// <reference lib="dom" />
/** Renders the header of lessons and exercises: the lesson selector and the navigation buttons. */

import { button, toggleTheme } from '../ui/controls.ts';
import { h } from '../ui/dom.ts';
import { bookLinkView } from './book.ts';
import type { LessonsState } from './lessons.ts';

/** A button that leads to another view. */
export interface NavigationButton {
  readonly label: string;
  /** Called when the user presses the button. */
  readonly act: () => void;
}

/** `title` names what is shown, if that belongs to none of the lessons. */
export function lessonHeaderView(
  lessons: LessonsState,
  navigation: NavigationButton,
  share: () => void,
  title: string | null,
): Node[] {
  const currentIndex = title === null ? lessons.index : null;
  const progressDots = lessons.stories.map((_, index) => {
    if (index === currentIndex) return h('i', { class: 'here' });
    return h('i', { class: lessons.isCompleted(index) ? 'done' : '' });
  });
  const options = lessons.stories.map(({ text }, index) => {
    const label = `Lesson ${index + 1} of ${lessons.stories.length}: ${parseTitle(text)}`;
    return h('option', { value: index, selected: index === currentIndex }, label);
  });
  const onSelect = (event: Event) => {
    const { value } = event.target as HTMLSelectElement;
    if (value === 'invent') location.hash = value;
    else lessons.open(Number(value));
  };
  // "Invent it" is the page on which the user designs a protocol step by step.
  const inventOption = h('option', { value: 'invent' }, 'Invent it');
  return [
    h('h1', 'Paxos playground'),
    h(
      'div.lesson-nav',
      h(
        'select',
        { 'data-key': 'lesson', 'aria-label': 'lesson', onchange: onSelect },
        inventOption,
        ...options,
        title === null ? null : h('option', { selected: true, disabled: true }, title),
      ),
      h('span.lesson-dots', { 'aria-hidden': 'true' }, ...progressDots),
    ),
    h(
      'div.buttons',
      button('Share', 'share-lesson', share),
      button(navigation.label, 'other-view', navigation.act),
      bookLinkView(),
      button('◐', 'lesson-theme', toggleTheme, { 'aria-label': 'light or dark' }),
    ),
  ];
}

/** Returns the first heading of a lesson. */
function parseTitle(story: string): string {
  return /^## (.+)$/m.exec(story)?.[1] ?? 'a story';
}
