/**
 * Generates `dist/paths/`, to which `package.json` maps every import of
 * `multi-paxos-example/src/….ts`. Each generated file re-exports one source file, so classes keep
 * their identity, and adds `@deprecated` aliases for the names that the file once had.
 *
 * Two tables in `src/exports/` drive it. Their paths are relative to `src/`.
 *
 *   - `old-paths.json` maps an import path to the file that serves it today.
 *   - `old-names.json` maps a file to its renamed exports: `"Old": "New"` for a value,
 *     `"type Old": "New"` for a type, and `"Old": "New from other/file.ts"` if it has also moved.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, sep } from 'node:path';
import { PROJECT } from '../../support/project.ts';

const SOURCES = join(PROJECT, 'src');

/** An export that was renamed or moved. */
export interface Alias {
  readonly oldName: string;
  readonly name: string;
  /** The file that exports `name`. */
  readonly file: string;
  readonly isType: boolean;
}

/** Reads `old-names.json`. Returns the aliases by the file that exported the old name. */
export function readAliases(): ReadonlyMap<string, readonly Alias[]> {
  const table = readTable<Record<string, string>>('old-names.json');
  return new Map(
    table.map(([oldFile, names]) => {
      const aliases = Object.entries(names).map(([key, value]) => {
        const [name = '', file = oldFile] = value.split(' from ');
        return { oldName: key.replace(/^type /, ''), name, file, isType: key.startsWith('type ') };
      });
      return [oldFile, aliases];
    }),
  );
}

/** Writes a forwarder for every current and old path. Throws if a table names a missing file. */
export function writeForwarders(): void {
  const currentPaths = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.ts'))
    .map((name) => name.replaceAll(sep, '/'));
  const targets = new Map(currentPaths.map((path) => [path, path]));
  for (const [path, target] of readTable<string>('old-paths.json')) targets.set(path, target);

  const aliases = readAliases();
  for (const file of [...targets.values(), ...aliases.keys()]) {
    if (!existsSync(join(SOURCES, file))) {
      throw new Error(`a table in src/exports/ names src/${file}, which does not exist`);
    }
  }
  for (const [path, target] of targets) {
    const file = join(PROJECT, 'dist', 'paths', path);
    const text = forwarderText(path, target, aliasesServedBy(target, aliases));
    // Another process may be importing the file.
    if (existsSync(file) && readFileSync(file, 'utf8') === text) continue;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
}

/** Returns the aliases of a file, and those of the files that it re-exports with `export *`. */
function aliasesServedBy(file: string, aliases: ReadonlyMap<string, readonly Alias[]>): Alias[] {
  // These files declare their own aliases.
  if (file.startsWith('exports/')) return [];
  const reexports = readFileSync(join(SOURCES, file), 'utf8').matchAll(/^export \* from '(.+)'/gm);
  const inherited = [...reexports].flatMap(([, specifier = '']) => {
    return aliasesServedBy(posix.join(posix.dirname(file), specifier), aliases);
  });
  return [...(aliases.get(file) ?? []), ...inherited];
}

function forwarderText(path: string, target: string, aliases: readonly Alias[]): string {
  const specifier = (file: string) => {
    return posix.relative(posix.dirname(`dist/paths/${path}`), posix.join('src', file));
  };
  const hasExports = /^export /m.test(readFileSync(join(SOURCES, target), 'utf8'));
  const lines = [`${hasExports ? 'export * from' : 'import'} '${specifier(target)}';`];
  for (const { oldName, name, file, isType } of aliases) {
    const notice = `/** @deprecated Use \`${name}\` of \`${posix.join('src', file)}\`. */`;
    const entry = `${isType ? 'type ' : ''}${name} as ${oldName}`;
    lines.push(`export { ${notice} ${entry} } from '${specifier(file)}';`);
  }
  return `${lines.join('\n')}\n`;
}

function readTable<Value>(name: string): [string, Value][] {
  return Object.entries<Value>(JSON.parse(readFileSync(join(SOURCES, 'exports', name), 'utf8')));
}
