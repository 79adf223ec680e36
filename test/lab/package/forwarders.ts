/**
 * Generates `dist/paths/`, to which `package.json` maps every import of
 * `multi-paxos-example/src/….ts`. Each generated file re-exports one source file, so classes keep
 * their identity, and adds `@deprecated` aliases for the names that the file once had.
 *
 * Three tables in `src/exports/` drive it. Their paths are relative to `src/`.
 *
 *   - `old-paths.json` maps an import path to the file that serves it today.
 *   - `old-names.json` maps a file to its renamed exports: `"Old": "New"` for a value,
 *     `"type Old": "New"` for a type, and `"Old": "New from other/file.ts"` if it has also moved.
 *   - `old-members.json` maps a file to its classes, and each class to its renamed members. A file
 *     in `dist/members/` adds these aliases. Every forwarder that loads the class imports it.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, sep } from 'node:path';
import { PROJECT } from '../../support/project.ts';
import { aliasCalls, classNameOf, readRenamedMembers } from './member-aliases.ts';

const SOURCES = join(PROJECT, 'src');

/** The file that adds the aliases of a source file, where no table can describe them. */
const HAND_WRITTEN_ALIASES: Readonly<Record<string, string>> = {
  'replicated-value.ts': 'src/exports/hook-aliases.ts',
  'learn/simulation/situations.ts': 'src/exports/simulation/old-situations.ts',
};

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
  const renamedMembers = readRenamedMembers();
  for (const file of [...targets.values(), ...aliases.keys(), ...renamedMembers.keys()]) {
    if (!existsSync(join(SOURCES, file))) {
      throw new Error(`a table in src/exports/ names src/${file}, which does not exist`);
    }
  }
  for (const [file, classes] of renamedMembers) {
    const path = membersPath(file);
    const classNames = [...new Set(Object.keys(classes).map(classNameOf))];
    writeIfChanged(path, [
      `import { aliasMembers } from '${specifier(path, 'src/exports/alias-members.ts')}';`,
      `import { ${classNames.join(', ')} } from '${specifier(path, `src/${file}`)}';`,
      ...aliasCalls(classes),
    ]);
  }
  for (const [oldPath, target] of targets) {
    const path = `dist/paths/${oldPath}`;
    const loadedFiles = [...listLoadedFiles(target)];
    const aliasFiles = loadedFiles.filter((file) => renamedMembers.has(file)).map(membersPath);
    aliasFiles.push(...loadedFiles.flatMap((file) => HAND_WRITTEN_ALIASES[file] ?? []));
    writeIfChanged(path, [
      ...reexportLines(path, target, aliasesServedBy(target, aliases)),
      ...aliasFiles.map((file) => `import '${specifier(path, file)}';`),
    ]);
  }
}

/** Returns the path of the generated file that adds the member aliases of a source file. */
function membersPath(file: string): string {
  return `dist/members/${posix.join('src', file)}`;
}

/** Returns the relative specifier with which `importer` imports `file`. */
function specifier(importer: string, file: string): string {
  const path = posix.relative(posix.dirname(importer), file);
  return path.startsWith('.') ? path : `./${path}`;
}

function writeIfChanged(path: string, lines: readonly string[]): void {
  const file = join(PROJECT, path);
  const text = `${lines.join('\n')}\n`;
  // Another process may be importing the file.
  if (existsSync(file) && readFileSync(file, 'utf8') === text) return;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
}

/** Matches a static import or re-export that is not type-only, and captures its relative path. */
const VALUE_IMPORT = /^(?:import|export) (?!type )(?:[^;'=(]* from )?'(\.[^']+\.ts)'/gm;
const importsByFile = new Map<string, readonly string[]>();

/** Returns `file` and all files that importing it loads. */
function listLoadedFiles(file: string, found = new Set<string>()): Set<string> {
  if (found.has(file)) return found;
  found.add(file);
  let imports = importsByFile.get(file);
  if (imports === undefined) {
    const matches = readFileSync(join(SOURCES, file), 'utf8').matchAll(VALUE_IMPORT);
    imports = [...matches].map(([, path = '']) => {
      return posix.relative('src', posix.join('src', posix.dirname(file), path));
    });
    importsByFile.set(file, imports);
  }
  for (const imported of imports) listLoadedFiles(imported, found);
  return found;
}

/** Returns the aliases of a file, and those of the files that it re-exports with `export *`. */
function aliasesServedBy(file: string, aliases: ReadonlyMap<string, readonly Alias[]>): Alias[] {
  // These files declare their own aliases.
  if (file.startsWith('exports/')) return [];
  const reexports = readFileSync(join(SOURCES, file), 'utf8').matchAll(/^export \* from '(.+)'/gm);
  const inherited = [...reexports].flatMap(([, path = '']) => {
    return aliasesServedBy(posix.join(posix.dirname(file), path), aliases);
  });
  return [...(aliases.get(file) ?? []), ...inherited];
}

/** Returns the lines of the forwarder at `path` that re-export `target` and its old names. */
function reexportLines(path: string, target: string, aliases: readonly Alias[]): string[] {
  const hasExports = /^export /m.test(readFileSync(join(SOURCES, target), 'utf8'));
  const lines = [
    `${hasExports ? 'export * from' : 'import'} '${specifier(path, `src/${target}`)}';`,
  ];
  for (const { oldName, name, file, isType } of aliases) {
    const notice = `/** @deprecated Use \`${name}\` of \`${posix.join('src', file)}\`. */`;
    const entry = `${isType ? 'type ' : ''}${name} as ${oldName}`;
    lines.push(`export { ${notice} ${entry} } from '${specifier(path, `src/${file}`)}';`);
  }
  return lines;
}

function readTable<Value>(name: string): [string, Value][] {
  return Object.entries<Value>(JSON.parse(readFileSync(join(SOURCES, 'exports', name), 'utf8')));
}
