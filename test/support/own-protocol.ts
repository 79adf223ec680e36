/** Sample protocols for the "Invent it" exercises, derived from the template. */
import { TEMPLATE } from '../../src/programs/invent/template.ts';
import { editText } from './sources.ts';

/** Returns the template with each key of `changes` replaced by its value. */
export function editedTemplate(changes: Readonly<Record<string, string>>): string {
  return editText('the template', TEMPLATE, ...Object.entries(changes));
}

export const PAXOS = editedTemplate({
  'return memory;': 'return id < memory.promised ? null : { ...memory, promised: id };',
  'return { ...memory, accepted: { id, value } };':
    'return id < memory.promised ? null : { promised: id, accepted: { id, value } };',
  'return 1;': 'return Math.floor(servers / 2) + 1;',
  'return own;': 'return accepted.toSorted((a, b) => b.id - a.id)[0]?.value ?? own;',
});
