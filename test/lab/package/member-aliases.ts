/**
 * Generates the package's code for renamed class members, from `old-members.json` and
 * `old-replica-members.ts` in `src/exports/legacy/`. File names are relative to `src/`.
 */
import { readFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { RENAMED_REPLICA_MEMBERS } from '../../../src/exports/legacy/old-replica-members.ts';
import { RENAMED_MACHINE_METHODS } from '../../../src/exports/legacy/store/state-machine.ts';
import { PROJECT } from '../../support/project.ts';
import { editText } from '../../support/sources.ts';

/** Current member names by their old names. */
type Renames = Readonly<Record<string, string>>;
/** The key is a class name, or `typeof NAME` for the static members of that class. */
type RenamesByClass = Readonly<Record<string, Renames>>;

const MACHINE_FILE = 'beyond/store/state-machine.ts';
/** Matches a whole class, unless it is empty. Captures its indentation and its name. */
const CLASS = /^( *)(?:export |return )(?:abstract )?class (\w+)\b(?![^\n]*\{\}$).*?^\1\}/gms;

/** Reads `old-members.json`. Returns the renamed members of each file's classes. */
export function readRenamedMembers(): ReadonlyMap<string, RenamesByClass> {
  const text = readFileSync(join(PROJECT, 'src', 'exports', 'legacy', 'old-members.json'), 'utf8');
  return new Map(Object.entries<RenamesByClass>(JSON.parse(text)));
}

/** Returns one call of `aliasMembers` for each class. */
export function aliasCalls(classes: RenamesByClass): string[] {
  return Object.entries(classes).map(([key, renames]) => {
    const owner = key === classNameOf(key) ? `${key}.prototype` : classNameOf(key);
    return `aliasMembers(${owner}, ${JSON.stringify(renames)});`;
  });
}

/** Returns the name of the class that a key of `old-members.json` refers to. */
export function classNameOf(key: string): string {
  return key.replace(/^typeof /, '');
}

/** Returns the JavaScript to append to the compiled `file`, which may be none. */
export function compiledAliases(file: string): string {
  const classes = readRenamedMembers().get(file);
  if (classes === undefined) return '';
  const path = posix.relative(posix.dirname(file), 'exports/legacy/alias-members.js');
  return [`import { aliasMembers } from './${path}';`, ...aliasCalls(classes), ''].join('\n');
}

/**
 * Returns the source of `file` with a deprecated copy of each renamed member under its old name.
 * The result is only read for its types. Throws if the file lacks a member that a table names.
 */
export function withOldMemberTypes(file: string, source: string): string {
  const classes = readRenamedMembers().get(file);
  const text = file === MACHINE_FILE ? withBothMachineNames(source) : source;
  const tables = [RENAMED_REPLICA_MEMBERS[file] ?? {}, ...Object.values(classes ?? {})];
  const missing = new Set(tables.flatMap(Object.keys));
  const result = text.replace(CLASS, (classText: string, indent: string, className: string) => {
    const renames = {
      ...(classes?.[className] ?? RENAMED_REPLICA_MEMBERS[file]),
      ...classes?.[`typeof ${className}`],
    };
    const copies = Object.entries(renames).flatMap(([oldName, name]) => {
      const members = [...classText.matchAll(memberPattern(`${indent}  `, name))];
      return members.map(([, modifiers, rest]) => {
        missing.delete(oldName);
        return `/** @deprecated Use \`${name}\`. */\n${modifiers}${oldName}${rest}\n`;
      });
    });
    return `${classText.slice(0, -1)}${copies.join('')}}`;
  });
  if (missing.size === 0) return result;
  throw new Error(
    `src/${file} has no member for the old name ${[...missing].join(', ')}: ` +
      'correct old-replica-members.ts or old-members.json in src/exports/legacy/',
  );
}

/**
 * Lets a `StateMachine` implement each renamed method under either name, and be called under
 * either. Only an optional member of type `any` allows both.
 */
function withBothMachineNames(source: string): string {
  return Object.entries(RENAMED_MACHINE_METHODS).reduce((text, [oldName, name]) => {
    const members = `  ${name}?: any;\n  /** @deprecated Use \`${name}\`. */\n  ${oldName}?: any;`;
    return editText(MACHINE_FILE, text, [memberPattern('  ', name), members]);
  }, source);
}

/** Matches each declaration of a member. Captures the text before and after `name`. */
function memberPattern(indent: string, name: string): RegExp {
  const modifiers = '(?:(?:protected|static|abstract|override|readonly|async|get|set|\\*) ?)*';
  // The formatter ends a member with the first `;` or `}` in a line of the member's indentation.
  const rest = `(?:[^\\n]*[;}]$|.*?^${indent}(?:\\S[^\\n]*)?[;}]$)`;
  return new RegExp(`^${indent}(${modifiers})${name}\\b(${rest})`, 'gms');
}
