/**
 * The mutation operators, which generate the mutants of a source file from its text. Mutants count
 * as different only if their JavaScript differs, so a change to a type or a comment is not a
 * mutant.
 */
import { transformSync } from 'esbuild';
import { applyMutant, findLineBlock, type Mutant } from './mutants.ts';

/** Replaces the characters from `start` up to, but not including, `end`. */
interface Edit {
  readonly start: number;
  readonly end: number;
  readonly replacement: string;
}

const SUBSTITUTIONS: readonly (readonly [RegExp, string])[] = [
  [/(?<=\s)<(?=\s)/g, '<='],
  [/(?<=\s)<=(?=\s)/g, '<'],
  [/(?<=\s)>(?=\s)/g, '>='],
  [/(?<=\s)>=(?=\s)/g, '>'],
  [/===/g, '!=='],
  [/!==/g, '==='],
  [/&&/g, '||'],
  [/\|\|/g, '&&'],
  [/(?<=\s)\+(?=\s)/g, '-'],
  [/(?<=\s)-(?=\s)/g, '+'],
  [/\+=/g, '-='],
  [/\bMath\.max\b/g, 'Math.min'],
  [/\bMath\.min\b/g, 'Math.max'],
  [/(?<![\w)\]!])!(?=[\w(#])/g, ''],
  [/\btrue\b/g, 'false'],
  [/\bfalse\b/g, 'true'],
  [/(?<![\w.#])0(?![\w.])/g, '1'],
  [/(?<![\w.#])1(?![\w.])/g, '2'],
  [/(?<![\w.#])2(?![\w.])/g, '3'],
  [/(?<![\w.#])2(?![\w.])/g, '1'],
  [/\b[A-Z_]+_MS\b/g, '0 * $&'],
  [/\b[A-Z_]+_MS\b/g, '100 * $&'],
  [/\bMath\.m(?:ax|in)\([^(),]+, /g, '('],
  [/(?<=: |orNull\()is[A-Z]\w*(?=[,)\s])/g, '() => true'],
  [/\bpromisedId\b/g, 'acceptedId'],
  [/\bacceptedId\b/g, 'promisedId'],
  [/\bisMaster\b/g, 'leaseLeftMs > 0'],
  [/\bleaseLeftMs > 0/g, 'isMaster'],
];

/** Generates all mutants of a source. Each compiles to different JavaScript. */
export function generateMutants(file: string, text: string): readonly Mutant[] {
  const code = blankCommentsAndStrings(text);
  const edits = [
    ...substituteTokens(code),
    ...deleteStatements(code),
    ...swapStatements(code, text),
    ...mutateConditions(code, text),
    ...mutateTernaries(code),
    ...insertEarlyReturns(code),
  ];
  const seenScripts = new Set([compile(text)]);
  return edits
    .toSorted((a, b) => a.start - b.start)
    .flatMap((edit) => {
      const mutant = editToMutant(file, text, edit);
      const script = compile(applyMutant(mutant, text));
      if (script === null || seenScripts.has(script)) return [];
      seenScripts.add(script);
      return [mutant];
    });
}

/** Compiles a source to minified JavaScript. Returns null on a syntax error. */
function compile(text: string): string | null {
  try {
    const minifyOptions = { minifyWhitespace: true, minifySyntax: true };
    return transformSync(text, { loader: 'ts', logLevel: 'silent', ...minifyOptions }).code;
  } catch {
    return null;
  }
}

/** Converts an edit to a mutant, with enough context lines to make its location unique. */
function editToMutant(file: string, text: string, { start, end, replacement }: Edit): Mutant {
  const lines = text.split('\n');
  const lineAt = (index: number) => text.slice(0, index).split('\n').length - 1;
  let from = lineAt(start);
  let to = lineAt(end);
  const changedLines = `${text.slice(0, start)}${replacement}${text.slice(end)}`.split('\n');
  const addedLineCount = changedLines.length - lines.length;
  const trimRange = (sourceLines: readonly string[], until: number) => {
    return sourceLines.slice(from, until + 1).map((line) => line.trim());
  };
  while (findLineBlock(trimRange(lines, to), lines).length > 1) {
    if (from > 0) from -= 1;
    else to += 1;
  }
  return {
    file,
    before: trimRange(lines, to),
    after: trimRange(changedLines, to + addedLineCount),
  };
}

/** Replaces comments and string literals with spaces, so that offsets stay the same. */
function blankCommentsAndStrings(text: string): string {
  const commentsAndStrings =
    /\/\*[\s\S]*?\*\/|\/\/.*|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[\s\S]|[^`\\])*`/g;
  return text.replaceAll(commentsAndStrings, (match) => match.replaceAll(/[^\n]/g, ' '));
}

function substituteTokens(code: string): readonly Edit[] {
  return SUBSTITUTIONS.flatMap(([pattern, replacement]) => {
    return [...code.matchAll(pattern)].map((match) => {
      return {
        start: match.index,
        end: match.index + match[0].length,
        replacement: replacement.replace('$&', match[0]),
      };
    });
  });
}

/** Matches the start of a class field declaration. */
const FIELD_DECLARATION = /^(?:protected )?(?:readonly )?#?\w+!?: /;

/** Leaves out each statement, except for declarations and blocks. */
function deleteStatements(code: string): readonly Edit[] {
  const starts = code.matchAll(
    /(?<=[;{})]\s*\n\s*)(?:return|throw|if|await|this|super|[#\w.]+)\b/g,
  );
  return [...starts].flatMap((match) => {
    const start = match.index;
    if (/^(?:const|let|export|import|type|override|protected|readonly|else)$/.test(match[0]))
      return [];
    if (FIELD_DECLARATION.test(code.slice(start))) return [];
    const end = endOfStatement(code, start);
    return end === null ? [] : [{ start, end, replacement: '' }];
  });
}

/** Swaps two neighbouring statements of one line each. */
function swapStatements(code: string, text: string): readonly Edit[] {
  const starts = code.matchAll(/(?<=\n)( +)(?=\S.*;\n\1\S.*;\n)/g);
  return [...starts].flatMap(({ index }) => {
    const middle = text.indexOf('\n', index) + 1;
    const end = text.indexOf('\n', middle) + 1;
    const first = text.slice(index, middle);
    const second = text.slice(middle, end);
    const lines = [first.trim(), second.trim()] as const;
    if (areIndependent(...lines)) return [];
    const mustKeepOrder = lines.some((line) => {
      return /^(?:const|let|return|throw)\b/.test(line) || FIELD_DECLARATION.test(line);
    });
    return mustKeepOrder
      ? []
      : [{ start: index, end: end - 1, replacement: `${second}${first.trimEnd()}` }];
  });
}

/**
 * Whether the order of two lines does not matter: two assignments that do not use each other's
 * result; two guards; or a line that only emits a trace event.
 */
function areIndependent(first: string, second: string): boolean {
  if (GUARD_STATEMENT.test(first) && GUARD_STATEMENT.test(second)) return true;
  if (TRACE_STATEMENT.test(first) || TRACE_STATEMENT.test(second)) return true;
  const [a, b] = [first, second].map((line) => /^([\w.#]+) = (.*);$/.exec(line));
  if (a?.[1] === undefined || b?.[1] === undefined) return false;
  return !a[2]?.includes(b[1]) && !b[2]?.includes(a[1]) && a[1] !== b[1];
}

const GUARD_STATEMENT = /^if .*\b(?:return|throw)\b/;
const TRACE_STATEMENT = /^(?:if \(.*\) )?this\.(?:#trace\w*|ignore|environment\.trace)\(/;

/** Returns the index after a statement's semicolon, or null if the statement has a block. */
function endOfStatement(code: string, start: number): number | null {
  let depth = 0;
  for (let offset = start; offset < code.length; offset += 1) {
    const character = code.charAt(offset);
    const isBlock =
      character === '{' && !/(?:[=?:(,>[]|return)\s*$/.test(code.slice(start, offset));
    if (depth < 0 || (depth === 0 && isBlock)) return null;
    if ('([{'.includes(character)) depth += 1;
    if (')]}'.includes(character)) depth -= 1;
    if (character === ';' && depth === 0) return offset + 1;
  }
  return null;
}

/** Makes `if` conditions constant, and drops single operands from `&&` and `||` expressions. */
function mutateConditions(code: string, text: string): readonly Edit[] {
  const ifEdits = [...code.matchAll(/\bif \(/g)].flatMap((match) => {
    const start = match.index + match[0].length;
    const end = endOfExpression(code, start);
    return ['true', 'false', ...dropEachOperand(code, text, start, end)].map((replacement) => {
      return { start, end, replacement };
    });
  });
  const expressionEdits = [...code.matchAll(/\breturn |(?<==>) |(?<= =)\s/g)].flatMap((match) => {
    const start = match.index + match[0].length;
    const end = endOfExpression(code, start);
    return dropEachOperand(code, text, start, end).map((replacement) => ({
      start,
      end,
      replacement,
    }));
  });
  return [...ifEdits, ...expressionEdits];
}

/** Returns where an expression ends: at a separator, or at an enclosing closing bracket. */
function endOfExpression(code: string, start: number): number {
  let depth = 0;
  for (let offset = start; offset < code.length; offset += 1) {
    const character = code.charAt(offset);
    if (depth === 0 && ')]},;'.includes(character)) return offset;
    if ('([{'.includes(character)) depth += 1;
    if (')]}'.includes(character)) depth -= 1;
  }
  return code.length;
}

/** Returns an `&&` or `||` expression without each operand in turn; nothing for a ternary. */
function dropEachOperand(
  code: string,
  text: string,
  start: number,
  end: number,
): readonly string[] {
  for (const operator of ['||', '&&']) {
    const operatorOffsets: number[] = [];
    let depth = 0;
    for (let offset = start; offset < end; offset += 1) {
      if ('([{'.includes(code.charAt(offset))) depth += 1;
      if (')]}'.includes(code.charAt(offset))) depth -= 1;
      if (depth === 0 && /[?]\s/.test(code.slice(offset, offset + 2))) return [];
      if (depth === 0 && code.startsWith(operator, offset)) operatorOffsets.push(offset);
    }
    if (operatorOffsets.length === 0) continue;
    const starts = [start, ...operatorOffsets.map((offset) => offset + operator.length)];
    const operands = starts.map((from, n) => text.slice(from, operatorOffsets[n] ?? end).trim());
    return operands.map((_, droppedIndex) =>
      operands.filter((_operand, n) => n !== droppedIndex).join(` ${operator} `),
    );
  }
  return [];
}

/** Makes the condition of each ternary expression always true or always false. */
function mutateTernaries(code: string): readonly Edit[] {
  return [...code.matchAll(/\s\? /g)].flatMap(({ index }) => {
    let start = index;
    for (let depth = 0; start > 0; start -= 1) {
      const before = code.slice(Math.max(0, start - 8), start);
      const isStart = /(?:[([{,;]|\s=|=>|\breturn)\s*$/.test(before) && code.charAt(start) !== '=';
      if (depth === 0 && isStart) break;
      if (')]}'.includes(code.charAt(start - 1))) depth += 1;
      if ('([{'.includes(code.charAt(start - 1))) depth -= 1;
    }
    return ['true', 'false'].map((replacement) => ({
      start,
      end: index,
      replacement: ` ${replacement}`,
    }));
  });
}

/** Makes each void function return at once, and each boolean function return a constant. */
function insertEarlyReturns(code: string): readonly Edit[] {
  return [...code.matchAll(/\): (void|boolean) \{(?=\n)/g)].flatMap((match) => {
    const start = match.index + match[0].length;
    const returnValues = match[1] === 'void' ? [''] : [' true', ' false'];
    return returnValues.map((returnValue) => ({
      start,
      end: start,
      replacement: ` return${returnValue};`,
    }));
  });
}
