/**
 * `npm run mutate`: mutation testing of the protocol of part I. Makes small changes to its sources,
 * one at a time, and runs the checks on each. The mutants that survive are kept in a list, each
 * with an explanation.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { Random } from '../../../src/learn/simulation/random.ts';
import { parseArguments, runProgram, wholeNumber } from '../../../src/shell/program.ts';
import { Failure, UsageError } from '../../../src/shell/runtime/failure.ts';
import { Checks, PROJECT } from './checks.ts';
import {
  formatSurvivors,
  type Mutant,
  nameOf,
  parseSurvivors,
  placed,
  type Survivor,
} from './mutants.ts';
import { mutantsOf } from './operators.ts';

const LIST = 'test/lab/mutate/survivors.txt';
/** Named mutants for plausible mistakes that no mutation operator generates. */
const BY_HAND = 'test/lab/mutate/hand-written.txt';
/** The folders with the protocol for a single value. */
const FOLDERS = ['src', 'src/client', 'src/time', 'src/trouble', 'src/wire'];
const MAX_AT_ONCE = 64;
const EXIT_CODES = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;

interface Settings {
  readonly files: readonly string[];
  readonly seeds: number;
  readonly atOnce: number;
  readonly sample: number | null;
  readonly seed: string;
  readonly isToWrite: boolean;
  readonly isListed: boolean;
  readonly isToShow: boolean;
  readonly isQuick: boolean;
}

function readSettings(args: readonly string[]): Settings {
  const command = new Command('npm run mutate --')
    .description('Makes small changes in the protocol, and prints those that no test notices.')
    .argument('[FILES...]', 'sources, such as src/chain.ts; the whole protocol if none is named')
    .option('--seeds <N>', 'seeds of the simulator for each kind of cluster', '60')
    .option('--at-once <N>', 'number of mutants to try at the same time', '2')
    .option('--sample <N>', 'try only this many mutants, drawn at random')
    .option('--seed <SEED>', 'seed of the random sample', `${Date.now() % 1_000_000}`)
    .option('--write', `write ${LIST} again, and keep the known reasons`)
    .option('--quick', 'skip the slowest checks, to try more mutants per minute')
    .option('--listed', `try only the mutants in ${LIST}: does a test notice them now?`)
    .option('--show', 'show the mutants, and try none')
    .addHelpText('after', '\nExamples:\n  npm run mutate -- src/update-queue.ts');
  const named = parseArguments(command, args);
  const options = command.opts();
  const all = sources();
  const unknown = named.find((file) => !all.includes(file));
  if (unknown !== undefined) throw new UsageError(`${unknown} is not one of ${all.join(', ')}`);
  const sample = options['sample'];
  if (sample !== undefined && options['write'] === true) {
    throw new UsageError('a sample is not enough to write the list: leave out --write');
  }
  return {
    files: named.length === 0 ? all : named,
    seeds: wholeNumber('--seeds', options['seeds'], 0, 1_000_000),
    atOnce: wholeNumber('--at-once', options['atOnce'], 1, MAX_AT_ONCE),
    sample: sample === undefined ? null : wholeNumber('--sample', sample, 1, 1_000_000),
    seed: options['seed'],
    isToWrite: options['write'] === true,
    isListed: options['listed'] === true,
    isToShow: options['show'] === true,
    isQuick: options['quick'] === true,
  };
}

function sources(): readonly string[] {
  return FOLDERS.flatMap((folder) => {
    const names = readdirSync(join(PROJECT, folder)).filter((name) => name.endsWith('.ts'));
    return names.toSorted().map((name) => `${folder}/${name}`);
  });
}

function textOf(path: string): string {
  return readFileSync(join(PROJECT, path), 'utf8');
}

/** Reads a list of mutants, and locates their lines. Prints those whose lines no longer exist. */
function readList(path: string, advice: string): readonly Survivor[] {
  const texts = new Map(sources().map((file) => [file, textOf(file)]));
  const { found, lost } = placed(parseSurvivors(textOf(path)), texts);
  if (lost.length > 0) {
    console.log(`${path} names lines that no source contains any more; ${advice}:`);
    console.log(`\n${lost.map(nameOf).join('\n\n')}\n`);
  }
  return found;
}

/** Draws a seeded sample. A mutant's rank depends only on its own lines, not on other edits. */
function draw(mutants: readonly Mutant[], { sample, seed }: Settings): readonly Mutant[] {
  if (sample === null) return mutants;
  const lots = mutants.map((mutant) => {
    return { mutant, lot: new Random(seed, 'mutants', nameOf(mutant)).below(2 ** 32) };
  });
  const drawn = lots.toSorted((a, b) => a.lot - b.lot).slice(0, sample);
  return drawn.map(({ mutant }) => mutant);
}

/** Tries all mutants, several at once. Returns the survivors, in their original order. */
async function survivorsOf(
  mutants: readonly Mutant[],
  checks: Checks,
  atOnce: number,
): Promise<readonly Mutant[]> {
  const survivors = new Set<Mutant>();
  const waiting = mutants.entries();
  const work = async () => {
    for (const [index, mutant] of waiting) {
      const noticed = await checks.whoNotices(mutant);
      if (noticed === null) survivors.add(mutant);
      const count = `${index + 1} of ${mutants.length}, ${survivors.size} unnoticed`;
      console.log(`${nameOf(mutant)}\n${count}: ${noticed ?? 'NOBODY NOTICES'}\n`);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, work));
  return mutants.filter((mutant) => survivors.has(mutant));
}

/** Updates the list: removes the mutants that a check now kills, and adds new survivors. */
function write(
  survivors: readonly Mutant[],
  known: readonly Survivor[],
  files: readonly string[],
): void {
  const reasons = new Map(known.map((survivor) => [nameOf(survivor), survivor.reason]));
  const others = known.filter(({ file }) => !files.includes(file));
  const found = survivors.map((mutant) => {
    return { ...mutant, reason: reasons.get(nameOf(mutant)) ?? '' };
  });
  const all = [...others, ...found].toSorted((a, b) =>
    a.file < b.file ? -1 : Number(a.file > b.file),
  );
  writeFileSync(join(PROJECT, LIST), formatSurvivors(all));
  console.log(`${LIST} names ${all.length} mutants; ${noReason(all).length} lack a reason.`);
}

function noReason(survivors: readonly Survivor[]): readonly Survivor[] {
  return survivors.filter(({ reason }) => reason === '');
}

/** Selects the mutants to try. Known survivors are slowest, so they are skipped by default. */
function toTry(
  mutants: readonly Mutant[],
  known: readonly Survivor[],
  { isToWrite, isListed }: Settings,
): readonly Mutant[] {
  if (isToWrite) return mutants;
  const names = new Set(known.map(nameOf));
  return mutants.filter((mutant) => names.has(nameOf(mutant)) === isListed);
}

function judge(tried: readonly Mutant[], survivors: readonly Mutant[], isListed: boolean): void {
  const wrong = isListed ? tried.filter((mutant) => !survivors.includes(mutant)) : survivors;
  if (wrong.length === 0) return console.log(`${LIST} explains every mutant that no test notices.`);
  console.log(wrong.map(nameOf).join('\n\n'));
  if (isListed) throw new Failure(`tests now notice ${wrong.length} mutants that ${LIST} contains`);
  throw new Failure(`no test notices ${wrong.length} mutants that ${LIST} does not explain`);
}

await runProgram(async (args) => {
  const settings = readSettings(args);
  const byHand = readList(BY_HAND, 'change them there, or take the mistake out');
  const known = readList(LIST, '--write takes them out');
  const all = settings.files.flatMap((file) => {
    return [...mutantsOf(file, textOf(file)), ...byHand.filter((mutant) => mutant.file === file)];
  });
  const drawn = draw(all, settings);
  const mutants = toTry(drawn, known, settings);
  const sampled = settings.sample === null ? '' : `, a sample by --seed ${settings.seed}`;
  const explained = drawn.length - mutants.length;
  console.log(`${mutants.length} of ${all.length} mutants${sampled}; ${explained} are left out\n`);
  if (settings.isToShow) return console.log(mutants.map(nameOf).join('\n\n'));

  const checks = new Checks(settings.seeds, settings.isQuick);
  for (const [signal, code] of Object.entries(EXIT_CODES)) {
    process.once(signal, () => {
      checks.end();
      process.exit(code);
    });
  }
  try {
    await checks.prepare(settings.files);
    const survivors = await survivorsOf(mutants, checks, settings.atOnce);
    if (settings.isToWrite) write(survivors, known, settings.files);
    else judge(mutants, survivors, settings.isListed);
  } finally {
    checks.end();
  }
});
