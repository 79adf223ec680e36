/// <reference lib="dom" />
/** Renders a reference to a section of the book. It is a hyperlink if the book's URL is known. */
import type { LessonFollowUp } from '../lesson-follow-ups.ts';
import { h } from './dom.ts';

export function bookReferenceView({
  section,
  heading,
}: Pick<LessonFollowUp, 'section' | 'heading'>) {
  const { book } = document.body.dataset;
  const [file] = section.split('#');
  const label = `“${heading}” in ${file}`;
  const reference =
    book === undefined ? label : h('a', { href: `${book}/${section}`, target: '_blank' }, label);
  return h('p.quiet', 'Read on in the book: ', reference);
}
