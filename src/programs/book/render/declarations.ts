/**
 * Names the declarations that a listing quotes, such as `Acceptor.receiveAccept`. The sources are
 * formatted, so their indentation is enough to find the structure.
 */

/** Captures the name that a line at the top level of a file declares. */
const TOP_LEVEL =
  /^(?:export )?(?:abstract |async )?(?:function|class|interface|type|const|let)\*? (\w+)/;
/** Matches a line at the top level that begins a program's own statements, and declares nothing. */
const PROGRAM = /^(?:if|await) /;
const CLASS = /\bclass (\w+)/;
/** Captures the name of a method or field in the body of a class. */
const MEMBER =
  /^ *(?:(?:protected|private|static|override|abstract|readonly|async|get|set) )*\*?(#?[a-z]\w*)/;
/** Matches a line that begins no statement: a blank, a comment, a closing bracket or a brace. */
const NO_STATEMENT = /^ *(?:$|\/[/*]|\*(?: |\/|$)|[)\]}>]|\{$)/;

const MAX_NAMES = 3;

/**
 * Lists the names of the declarations that contain the lines with these indexes, each once.
 * Further members of the same class are named without it.
 */
export function nameDeclarations(lines: readonly string[], indexes: readonly number[]): string {
  const statements = indexes.filter((index) => !NO_STATEMENT.test(lines[index] ?? ''));
  const all = [...new Set(statements.flatMap((index) => nameAt(lines, index) ?? []))];
  const names = all.filter((name) => !all.some((other) => other.startsWith(`${name}.`)));
  const shortened = names.map((name, n) => {
    const [owner, member] = name.split('.');
    return member !== undefined && names[n - 1]?.startsWith(`${owner}.`) ? member : name;
  });
  return (names.length > MAX_NAMES ? [...shortened.slice(0, MAX_NAMES), '…'] : shortened).join(
    ', ',
  );
}

function nameAt(lines: readonly string[], index: number): string | undefined {
  const path = enclosingLines(lines, index);
  if (PROGRAM.test(path[0] ?? '')) return 'The main program';
  const classIndex = path.findIndex((line) => CLASS.test(line));
  if (classIndex === -1) return TOP_LEVEL.exec(path[0] ?? '')?.[1];
  const owner = CLASS.exec(path[classIndex] ?? '')?.[1];
  const member = MEMBER.exec(path[classIndex + 1] ?? '')?.[1];
  return member === undefined ? owner : `${owner}.${member}`;
}

/** Returns the first line of each statement around a line, outermost first, and that line. */
function enclosingLines(lines: readonly string[], index: number): string[] {
  const path: string[] = [];
  let depth = Number.POSITIVE_INFINITY;
  for (const line of lines.slice(0, index + 1).reverse()) {
    if (NO_STATEMENT.test(line) || line.search(/\S/) >= depth) continue;
    depth = line.search(/\S/);
    path.unshift(line);
  }
  return path;
}
