/// <reference lib="dom" />
/** Renders the header: the list of everything that can be opened, and the page's own buttons. */
import { GOALS } from '../goals.ts';
import { lessonSlug } from '../lesson-follow-ups.ts';
import { openFreePlay } from '../places.ts';
import type { Playground } from '../playground.ts';
import { isUrlName } from '../share.ts';
import { button, themeButton } from '../ui/controls.ts';
import { h } from '../ui/dom.ts';
import { bookLinkView } from './book.ts';
import type { Controller } from './controller.ts';
import { readCompleted } from './progress.ts';

/** Returns the value of the list's option for what is open. */
export function selectedFragment({ lesson, goal, story, isExpert }: Playground): string {
  if (lesson !== null) return lesson.fragment;
  if (goal !== null) return `${isExpert ? 'goal' : 'exercise'}=${goal.name}`;
  if (story !== null) return storyFragment(story.name);
  return isExpert ? 'free' : 'play';
}

/** The name of a user's file may not fit into a fragment. The empty fragment opens that file. */
function storyFragment(name: string): string {
  return isUrlName(name) ? `at=${name}` : '';
}

export function headerView(app: Controller, share: () => void): Node[] {
  const { lesson, story, isExpert } = app.playground;
  const { lessons, stories } = app.catalogue;
  const selected = selectedFragment(app.playground);
  const option = (value: string, label: string) =>
    h('option', { value, selected: value === selected }, label);
  const group = (label: string, options: readonly Node[]) => h('optgroup', { label }, ...options);
  const lessonOptions = lessons.map(({ name, text }, index) =>
    option(`lesson=${lessonSlug(name)}`, `${index + 1}. ${/^## (.+)$/m.exec(text)?.[1]}`),
  );
  const goalOptions = GOALS.map(({ name, title, level }) =>
    option(`${isExpert ? 'goal' : 'exercise'}=${name}`, `${'•'.repeat(level)} ${title}`),
  );
  const storyOptions = stories.map(({ name }) =>
    option(storyFragment(name), formatStoryTitle(name)),
  );
  const onchange = ({ target }: Event) =>
    location.assign(`#${(target as HTMLSelectElement).value}`);
  const completed = readCompleted();
  const dots = lessons.map(({ name }) => {
    if (lessonSlug(name) === lesson?.slug) return h('i.here');
    return h('i', { class: completed.has(lessonSlug(name)) && 'done' });
  });
  const toggleExpert = () =>
    app.act((playground) => {
      playground.isExpert = !isExpert;
    });
  return [
    h('h1', 'Paxos playground'),
    h(
      'div.contents',
      h(
        'select',
        { 'data-key': 'contents', 'aria-label': 'lesson, exercise or story', onchange },
        option('invent', 'Invent it'),
        option('live', 'The live log'),
        option(isExpert ? 'free' : 'play', 'Free play'),
        lesson?.slug === null && option(selected, 'A shared run'),
        group('Lessons', lessonOptions),
        group('Exercises', goalOptions),
        (isExpert || story !== null) && group('Stories', storyOptions),
      ),
      h('span.lesson-dots', { 'aria-hidden': 'true' }, ...dots),
    ),
    h(
      'div.buttons',
      button('Share', 'share', share),
      lesson === null
        ? button('Expert view', 'expert', toggleExpert, { 'aria-pressed': String(isExpert) })
        : button('Free play', 'free-play', () => void app.load(() => openFreePlay(app.playground))),
      bookLinkView(),
      themeButton(),
    ),
  ];
}

/** Formats a story's name as a title: `02-duel` becomes "2. duel". A user's file keeps its name. */
function formatStoryTitle(name: string): string {
  const [, number, text = ''] = /^0*([0-9]+)-([^.]*)$/.exec(name) ?? [];
  return number === undefined ? name : `${number}. ${text.replaceAll('-', ' ')}`;
}
