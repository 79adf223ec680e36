/** Lets a story that was recorded with an earlier release match today's output. */
import {
  ADDED_LAYERS,
  BUFFERED_LINE,
  EPAXOS_UP_TO_1_14,
  INSTANCE_OF_READ,
  LAST_COMMAND,
  RENAMED_LAYERS,
  REWORDED,
  SPLIT_VIOLATION,
} from './earlier-words.ts';
import type { ReplayedStep } from './replay.ts';

/** Matches the list of layers that a server prints at startup: `Outer(Inner(Base))`, indented. */
export const LAYER_LIST = /^ +\w+\([\w()]*(?:\n +[\w()]+)*$/gm;

/** Replaces the words of earlier releases with today's. */
export function inTodaysWords(text: string): string {
  return REWORDED.reduce((result, [old, current]) => result.replaceAll(old, current), text);
}

/**
 * Returns a step's recorded output in today's words. A line that says the same as one of this run
 * is replaced by that line, because other words also change the spacing, and where a line is cut.
 */
export function upgradeRecording(step: ReplayedStep): readonly string[] {
  const { recorded, printed } = step;
  if (recorded === null) return printed;
  const isViolation = (line: string) => SPLIT_VIOLATION.test(line);
  const comparable = (lines: readonly string[]) =>
    lines.filter((line) => !isViolation(line)).join('\n');
  const isGone = recorded.some(isViolation) && !printed.some(isViolation);
  if (!isGone && comparable(recorded) === comparable(printed)) return printed;
  const entries = splitEntries(inTodaysWords(recorded.join('\n')));
  // A recording that has any of today's EPaxos words is compared with today's words alone.
  const mayBeOld = !(step.isRecordingRecent ?? hasTodaysEpaxosWords(step));
  const unmatched = splitEntries(printed.join('\n')).map((text) => {
    const key = normalize(inTodaysWords(text));
    return { text, key: mayBeOld ? inOldEpaxosWords(key) : key };
  });
  return entries.flatMap((entry) => {
    const key = normalize(entry);
    const keys = [key, key.replace(INSTANCE_OF_READ, '')];
    const index = unmatched.findIndex((other) => keys.some((one) => saySame(one, other.key)));
    const [match] = index === -1 ? [] : unmatched.splice(index, 1);
    return (match?.text ?? withTodaysStartLine(entry, unmatched)).split('\n');
  });
}

/**
 * Returns this run's start of a server with the layers of the recorded `entry`, if the two differ
 * in nothing else. Otherwise returns `entry`.
 */
function withTodaysStartLine(entry: string, printed: readonly { text: string }[]): string {
  const [layers] = entry.match(LAYER_LIST) ?? [];
  if (layers === undefined) return entry;
  const candidates = printed.map(({ text }) => text.replace(LAYER_LIST, layers));
  const key = normalize(entry);
  return candidates.find((text) => saySame(key, normalize(inTodaysWords(text)))) ?? entry;
}

/** Returns whether a step's recording has words that EPaxos did not print up to version 1.14. */
export function hasTodaysEpaxosWords({ recorded }: ReplayedStep): boolean {
  const entries = splitEntries(inTodaysWords((recorded ?? []).join('\n')));
  return entries.map(normalize).some((key) => inOldEpaxosWords(key) !== key);
}

/** Returns whether the lines have the words that a lesson quotes, maybe from an earlier release. */
export function hasQuotation(lines: readonly string[], quotation: string): boolean {
  const entries = splitEntries(lines.join('\n'));
  const inOldWords = entries.map((entry) => inOldEpaxosWords(normalize(entry)));
  const outputs = [entries, inOldWords].map((texts) => texts.join(' ').replace(/\s+/g, ' '));
  return [quotation, inTodaysWords(quotation)].some((words) =>
    outputs.some((output) => covers(`…${words}…`, output)),
  );
}

function inOldEpaxosWords(line: string): string {
  return EPAXOS_UP_TO_1_14.reduce((result, [current, old]) => result.replace(current, old), line);
}

/** Splits output into entries: a line, with its `BUFFERED_LINE` and its indented lines. */
function splitEntries(text: string): string[] {
  return text === '' ? [] : text.split(/\n(?! )(?<!· +buffered .*\n(?: .*\n)*)/);
}

/** Returns an entry in a form for comparing: on one line, and with today's layers. */
function normalize(entry: string): string {
  const comparable = entry.replace(BUFFERED_LINE, '').replace(LAST_COMMAND, 'the value');
  const text = comparable.replaceAll(LAYER_LIST, (list) => {
    const names = list.match(/\w+/g) ?? [];
    const known = names.filter((name) => !ADDED_LAYERS.includes(name));
    return known.map((name) => RENAMED_LAYERS.get(name) ?? name).join(' ');
  });
  // Spaces within a quoted value count.
  return text.replaceAll(/("[^"\n]*")|\s+/g, (_, quoted) => quoted ?? ' ');
}

/** Compares a recorded entry with a printed one. The time and the words may each have a `…`. */
function saySame(a: string, b: string): boolean {
  const match = (x = '', y = '') => covers(x, y) || covers(y, x) || isCutLater(x, y);
  if (match(a, b)) return true;
  const [[aTime, aWords], [bTime, bWords]] = [a.split(/ (.*)/), b.split(/ (.*)/)];
  return match(aTime, bTime) && match(aWords, bWords);
}

/** Returns whether both lines are truncated within one value, and `recorded` keeps more of it. */
function isCutLater(recorded: string, printed: string): boolean {
  const cut = printed.indexOf('…"');
  return cut !== -1 && recorded.endsWith('…') && recorded.startsWith(printed.slice(0, cut));
}

/** Returns whether `text` equals `shortened`, in which each `…` stands for any text. */
function covers(shortened: string, text: string): boolean {
  if (!shortened.includes('…')) return shortened === text;
  const [first = '', ...parts] = shortened.split('…');
  const last = parts.pop() ?? '';
  if (!text.startsWith(first)) return false;
  let position = first.length;
  for (const part of parts) {
    const index = text.indexOf(part, position);
    if (index === -1) return false;
    position = index + part.length;
  }
  return text.slice(position).endsWith(last);
}
