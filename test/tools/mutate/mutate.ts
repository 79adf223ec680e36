/**
 * `npm run mutate`: mutation testing of the protocol of part I. Makes small changes to its sources,
 * one at a time, and runs the checks on each. The mutants that survive are kept in a list, each
 * with an explanation.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Command } from 'commander';
import { Failure, UsageError } from '../../../src/io/cli/failure.ts';
import { listFiles } from '../../../src/io/cli/list-files.ts';
import { printProse } from '../../../src/io/cli/print-prose.ts';
import { parseArguments, parseWholeNumber, runProgram } from '../../../src/io/cli/program.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { MutationChecks, PROJECT } from './checks.ts';
import {
  formatMutant,
  formatSurvivors,
  locateMutants,
  type Mutant,
  parseSurvivors,
  type Survivor,
} from './mutants.ts';
import { generateMutants } from './operators.ts';

const SURVIVORS_FILE = 'test/tools/mutate/survivors.txt';
/** Named mutants for plausible mistakes that no mutation operator generates. */
const HAND_WRITTEN_FILE = 'test/tools/mutate/hand-written.txt';
/** The folders with the protocol for a single value. */
const FOLDERS = [
  'src',
  'src/helpers',
  'src/events',
  'src/validation',
  'src/layers',
  'src/layers/clients',
  'src/layers/lost-disk',
];
const MAX_CONCURRENCY = 64;
const EXIT_CODES = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;

interface Settings {
  readonly files: readonly string[];
  readonly seeds: number;
  readonly concurrency: number;
  readonly sample: number | null;
  readonly seed: string;
  readonly shouldWriteList: boolean;
  readonly onlyListed: boolean;
  readonly onlyShow: boolean;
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
    .option('--write', `write ${SURVIVORS_FILE} again, and keep the known reasons`)
    .option('--quick', 'skip the slowest checks, to try more mutants per minute')
    .option('--listed', `try only the mutants in ${SURVIVORS_FILE}: does a test notice them now?`)
    .option('--show', 'show the mutants, and try none')
    .addHelpText('after', '\nExamples:\n  npm run mutate -- src/update-queue.ts');
  const requestedFiles = parseArguments(command, args);
  const options = command.opts();
  const allFiles = listSourceFiles();
  const unknownFile = requestedFiles.find((file) => !allFiles.includes(file));
  if (unknownFile !== undefined)
    throw new UsageError(`${unknownFile} is not one of ${allFiles.join(', ')}`);
  const sample = options['sample'];
  if (sample !== undefined && options['write'] === true) {
    throw new UsageError('--write needs all mutants, so it cannot be combined with --sample');
  }
  return {
    files: requestedFiles.length === 0 ? allFiles : requestedFiles,
    seeds: parseWholeNumber('--seeds', options['seeds'], 0, 1_000_000),
    concurrency: parseWholeNumber('--at-once', options['atOnce'], 1, MAX_CONCURRENCY),
    sample: sample === undefined ? null : parseWholeNumber('--sample', sample, 1, 1_000_000),
    seed: options['seed'],
    shouldWriteList: options['write'] === true,
    onlyListed: options['listed'] === true,
    onlyShow: options['show'] === true,
    isQuick: options['quick'] === true,
  };
}

function listSourceFiles(): readonly string[] {
  return FOLDERS.flatMap((folder) => {
    const names = listFiles(join(PROJECT, folder), '.ts');
    return names.map((name) => `${folder}/${name}`);
  });
}

function readProjectFile(path: string): string {
  return readFileSync(join(PROJECT, path), 'utf8');
}

/** Reads a list of mutants, and locates their lines. Prints those whose lines no longer exist. */
function readMutantList(path: string, advice: string): readonly Survivor[] {
  const texts = new Map(listSourceFiles().map((file) => [file, readProjectFile(file)]));
  const { found, lost } = locateMutants(parseSurvivors(readProjectFile(path)), texts);
  if (lost.length > 0) {
    printProse(`${path} lists mutants whose lines no longer exist; ${advice}:`);
    console.log(`\n${lost.map(formatMutant).join('\n\n')}\n`);
  }
  return found;
}

/** Draws a seeded sample. A mutant's rank depends only on its own lines, not on other edits. */
function drawSample(mutants: readonly Mutant[], { sample, seed }: Settings): readonly Mutant[] {
  if (sample === null) return mutants;
  const ranked = mutants.map((mutant) => {
    return { mutant, rank: new Random(seed, 'mutants', formatMutant(mutant)).below(2 ** 32) };
  });
  const sampled = ranked.toSorted((a, b) => a.rank - b.rank).slice(0, sample);
  return sampled.map(({ mutant }) => mutant);
}

/** Tries all mutants, several at once. Returns the survivors, in their original order. */
async function findSurvivors(
  mutants: readonly Mutant[],
  checks: MutationChecks,
  concurrency: number,
): Promise<readonly Mutant[]> {
  const survivors = new Set<Mutant>();
  const queue = mutants.entries();
  const runWorker = async () => {
    for (const [index, mutant] of queue) {
      const killedBy = await checks.findKillingCheck(mutant);
      if (killedBy === null) survivors.add(mutant);
      const progress = `${index + 1} of ${mutants.length}, ${survivors.size} unnoticed`;
      console.log(`${formatMutant(mutant)}\n${progress}: ${killedBy ?? 'NOBODY NOTICES'}\n`);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, runWorker));
  return mutants.filter((mutant) => survivors.has(mutant));
}

/** Updates the list: removes the mutants that a check now kills, and adds new survivors. */
function writeSurvivors(
  survivors: readonly Mutant[],
  knownSurvivors: readonly Survivor[],
  files: readonly string[],
): void {
  const reasons = new Map(
    knownSurvivors.map((survivor) => [formatMutant(survivor), survivor.reason]),
  );
  const otherFilesSurvivors = knownSurvivors.filter(({ file }) => !files.includes(file));
  const currentSurvivors = survivors.map((mutant) => {
    return { ...mutant, reason: reasons.get(formatMutant(mutant)) ?? '' };
  });
  const updatedList = [...otherFilesSurvivors, ...currentSurvivors].toSorted((a, b) =>
    a.file < b.file ? -1 : Number(a.file > b.file),
  );
  writeFileSync(join(PROJECT, SURVIVORS_FILE), formatSurvivors(updatedList));
  const unexplained = withoutReason(updatedList).length;
  console.log(
    `${SURVIVORS_FILE} lists ${updatedList.length} mutants; ${unexplained} lack a reason.`,
  );
}

function withoutReason(survivors: readonly Survivor[]): readonly Survivor[] {
  return survivors.filter(({ reason }) => reason === '');
}

/** Selects the mutants to try. Known survivors are slowest, so they are skipped by default. */
function selectMutants(
  mutants: readonly Mutant[],
  knownSurvivors: readonly Survivor[],
  { shouldWriteList, onlyListed }: Settings,
): readonly Mutant[] {
  if (shouldWriteList) return mutants;
  const names = new Set(knownSurvivors.map(formatMutant));
  return mutants.filter((mutant) => names.has(formatMutant(mutant)) === onlyListed);
}

function reportResult(
  testedMutants: readonly Mutant[],
  survivors: readonly Mutant[],
  onlyListed: boolean,
): void {
  const unexpectedMutants = onlyListed
    ? testedMutants.filter((mutant) => !survivors.includes(mutant))
    : survivors;
  if (unexpectedMutants.length === 0)
    return console.log(`${SURVIVORS_FILE} explains every mutant that no test notices.`);
  console.log(unexpectedMutants.map(formatMutant).join('\n\n'));
  if (onlyListed)
    throw new Failure(
      `tests now notice ${unexpectedMutants.length} mutants that ${SURVIVORS_FILE} contains`,
    );
  throw new Failure(
    `no test notices ${unexpectedMutants.length} mutants that ${SURVIVORS_FILE} does not explain`,
  );
}

await runProgram(async (args) => {
  const settings = readSettings(args);
  const handWrittenMutants = readMutantList(HAND_WRITTEN_FILE, 'update or delete these entries');
  const knownSurvivors = readMutantList(SURVIVORS_FILE, '--write removes them');
  const allMutants = settings.files.flatMap((file) => {
    return [
      ...generateMutants(file, readProjectFile(file)),
      ...handWrittenMutants.filter((mutant) => mutant.file === file),
    ];
  });
  const sampledMutants = drawSample(allMutants, settings);
  const mutants = selectMutants(sampledMutants, knownSurvivors, settings);
  const sampleText = settings.sample === null ? '' : `, a sample by --seed ${settings.seed}`;
  const skippedCount = sampledMutants.length - mutants.length;
  const countText = `${mutants.length} of ${allMutants.length} mutants`;
  console.log(`${countText}${sampleText}; ${skippedCount} are left out\n`);
  if (settings.onlyShow) return console.log(mutants.map(formatMutant).join('\n\n'));

  const checks = new MutationChecks(settings.seeds, settings.isQuick);
  process.once('exit', () => checks.end());
  for (const [signal, code] of Object.entries(EXIT_CODES)) {
    process.once(signal, () => process.exit(code));
  }
  try {
    await checks.prepare(settings.files);
    const survivors = await findSurvivors(mutants, checks, settings.concurrency);
    if (settings.shouldWriteList) writeSurvivors(survivors, knownSurvivors, settings.files);
    else reportResult(mutants, survivors, settings.onlyListed);
  } finally {
    checks.end();
  }
});
