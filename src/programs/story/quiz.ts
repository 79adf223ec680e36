/**
 * Runs a lesson as a terminal quiz. The quiz stops at each question and reads the user's answer.
 * Then it continues the simulation, which shows the right answer.
 */

import { wrapProse } from '../../io/cli/print-prose.ts';
import { Prompt } from '../../io/cli/prompt.ts';
import type { Answer, Paragraph } from '../../learn/playground/questions.ts';
import { formatStoryComment, parseScript, type ScriptItem } from '../../learn/playground/script.ts';
import { StorySession } from '../../learn/playground/story-session.ts';
import { printable } from '../../trace/printable.ts';
import { proseColumns, wrap } from '../../trace/wrap-columns.ts';
import { wrapComments, wrapReports } from './terminal-story.ts';

/** An answer is one digit. A longer line is truncated, and rejected like any invalid answer. */
const MAX_ANSWER_BYTES = 100;

/** Whether a story contains questions. */
export function hasQuestions(story: string): boolean {
  return parseScript(story).some(isQuestion);
}

function isQuestion(item: ScriptItem): item is Paragraph & Required<Pick<Paragraph, 'question'>> {
  return item.kind === 'paragraph' && item.question !== undefined;
}

/**
 * Plays a story and waits for an answer to each question. If piped input ends, plays on without
 * waiting. A user who leaves the prompt sees no further answer.
 */
export async function runQuiz(
  story: string,
  input: NodeJS.ReadableStream & { readonly isTTY?: boolean },
  output: NodeJS.WritableStream & { readonly isTTY?: boolean },
): Promise<void> {
  const script = parseScript(story);
  const session = new StorySession(script);
  const prompt = new Prompt({ input, output, maxBytes: MAX_ANSWER_BYTES });
  // Ctrl-C ends the program, without showing the answers.
  prompt.interrupted.addEventListener('abort', () => process.kill(process.pid, 'SIGINT'));
  const columns = proseColumns(output);
  const print = (rows: readonly string[]) => prompt.write(`${rows.join('\n')}\n\n`);
  // The feedback on an answer is held back until the commands that show the outcome have run.
  let pendingFeedback: string | null = null;
  for (const item of script) {
    const step = session.next();
    if (item.kind === 'command') {
      print(wrapReports([item.text, '----', ...step.lines.map(({ text }) => text)], columns));
      continue;
    }
    if (pendingFeedback !== null) print(wrapProse([pendingFeedback], columns));
    pendingFeedback = null;
    if (!isQuestion(item)) {
      print(wrapComments(formatStoryComment(item.text).split('\n'), columns));
      continue;
    }
    const choices = item.question.answers;
    const rows = choices.flatMap(({ text }, index) =>
      wrap(`  ${index + 1}. ${printable(text)}`, columns, { indent: '     ' }),
    );
    print([...wrapProse([item.text], columns), ...rows]);
    const chosen = await readChoice(choices, prompt);
    if (chosen === null && input.isTTY === true && !prompt.isOpen) break;
    pendingFeedback = formatFeedback(chosen, choices);
  }
  prompt.close();
}

async function readChoice(choices: readonly Answer[], prompt: Prompt): Promise<Answer | null> {
  for (;;) {
    const line = await prompt.readLine(`1 to ${choices.length}? `);
    prompt.write('\n');
    if (line === null || line.trim() === '') return null;
    const chosen = /^[1-9]$/.test(line.trim()) ? choices[Number(line) - 1] : undefined;
    if (chosen !== undefined) return chosen;
    prompt.write('Type the number of an answer, or nothing to go on.\n');
  }
}

function formatFeedback(chosen: Answer | null, choices: readonly Answer[]): string {
  const correct = choices.find(({ isRight }) => isRight);
  if (chosen?.isRight === true) return `You were right. ${chosen.why}`;
  const answer = `The answer is: ${correct?.text}. ${correct?.why}`;
  return chosen === null ? answer : `Not quite. ${chosen.why} ${answer}`;
}
