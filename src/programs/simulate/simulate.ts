/** `npm run simulate`: runs the simulator on many seeds, checking all invariants at each event. */
import './watch-globals.ts'; // first, before a layer's module can use a global
import { performance } from 'node:perf_hooks';
import { printProse } from '../../io/cli/print-prose.ts';
import { LeaderlessSituations } from '../../simulator/coverage/leaderless-situations.ts';
import { Situations } from '../../simulator/coverage/situations.ts';
import { StoreSituations } from '../../simulator/coverage/store-situations.ts';
import { run } from '../../simulator/run.ts';
import type { Schedule } from '../../simulator/schedules/actions.ts';
import { generateScheduleFor } from '../../simulator/schedules/generate-schedule.ts';
import { describeKind } from '../../store/modes.ts';
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { withoutHeartbeats } from '../../trace/heartbeats.ts';
import { Coverage } from './coverage.ts';
import { runWithLayerWarnings } from './layer-warnings.ts';
import { type Options, readOptions, warnAboutImpossibleFaults } from './options.ts';
import { simulateOutages } from './outage-runs.ts';
import { Progress } from './progress.ts';
import { formatServerOutput, Recording } from './recording.ts';
import { simulateTextbook } from './textbook-runs.ts';
import { reportViolation } from './violation-report.ts';

class Simulation {
  readonly #options: Options;
  readonly #coverage = new Coverage();
  readonly #progress = new Progress();
  readonly #startedMs = performance.now();
  /** For each note on a skipped check, the number of seeds that it applies to. */
  readonly #skippedChecks = new Map<string, number>();
  #seedCount = 0;
  #eventCount = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Runs all seeds. Returns false at the first violation, or if an injected bug caused none. */
  runAllSeeds(): boolean {
    const { firstSeed, lastSeed, timeLimitSeconds, printsServerOutput, variant } = this.#options;
    const { servers, seconds, faults } = this.#options;
    printProse(this.#describeRun());
    for (let seed = firstSeed; seed <= lastSeed; seed += 1) {
      if (performance.now() - this.#startedMs > timeLimitSeconds * 1_000) break;
      const schedule = generateScheduleFor(variant, seed, servers, seconds, faults);
      if (printsServerOutput) console.log(formatServerOutput(schedule, variant).join('\n'));
      const violation = this.#run(schedule);
      if (violation !== null) {
        this.#progress.end();
        reportViolation(schedule, violation, this.#options);
        return false;
      }
      this.#progress.show(`${this.#seedCount} seeds, ${this.#formatRate()} events/s, 0 violations`);
    }
    this.#progress.end();
    this.#summarize();
    const { traceFile, diagramFile } = this.#options;
    if (firstSeed !== lastSeed && (traceFile !== null || diagramFile !== null)) {
      printProse('no file was written: --trace and --diagram need a violation, or one --seed');
    }
    if (this.#options.bug === null) return true;
    const alternative = faults === null ? '' : ', or other --faults';
    printProse(`the injected bug caused no violation: try more seeds${alternative}`);
    return false;
  }

  #run(schedule: Schedule): Violation | null {
    const { variant, diagramFile, traceFile, firstSeed, lastSeed } = this.#options;
    const isRecorded = (diagramFile !== null || traceFile !== null) && firstSeed === lastSeed;
    const situations = new Situations(schedule.uids);
    const storeSituations = new StoreSituations();
    const leaderlessSituations = new LeaderlessSituations(schedule.uids);
    const recording = new Recording();
    const observe = (event: TraceEvent) => {
      situations.observe(event);
      if (variant.store === true) storeSituations.observe(event);
      if (variant.leaderless === true) leaderlessSituations.observe(event);
      if (isRecorded) recording.observe(event);
    };
    const onTurnEnded = isRecorded ? recording.onTurnEnded : undefined;
    const { violation, events, history, storeHistory, skippedChecks } = run(
      schedule,
      variant,
      observe,
      onTurnEnded,
    );
    if (isRecorded && violation === null) this.#writeOutputs(recording, schedule);
    // Count the situations that show only in the history of the clients' operations.
    situations.end(history);
    storeSituations.end(storeHistory);
    for (const note of skippedChecks ?? []) {
      this.#skippedChecks.set(note, (this.#skippedChecks.get(note) ?? 0) + 1);
    }
    this.#seedCount += 1;
    this.#eventCount += events;
    for (const { counts } of [situations, storeSituations, leaderlessSituations]) {
      this.#coverage.add(counts);
    }
    return violation;
  }

  /** Writes the trace and the diagram of a run without a violation, if they were requested. */
  #writeOutputs(recording: Recording, schedule: Schedule): void {
    const { traceFile, diagramFile } = this.#options;
    if (traceFile !== null) {
      const replacedNote = recording.writeTrace(traceFile);
      const { length } = withoutHeartbeats(recording.events);
      printProse(`the trace is in ${traceFile}: ${length} events${replacedNote}`);
    }
    if (diagramFile !== null) printProse(recording.writeDiagram(diagramFile, schedule, []));
  }

  #describeRun(): string {
    const { servers, seconds, variant, bug, firstSeed } = this.#options;
    const bugText = bug === null ? '' : `, broken on purpose: ${bug.description}`;
    const setup = `${describeKind(variant)}, ${seconds} virtual seconds per seed`;
    return `${servers} ${setup}, from seed ${firstSeed}${bugText}`;
  }

  #formatRate(): string {
    const elapsedMs = performance.now() - this.#startedMs;
    return Math.round((this.#eventCount / elapsedMs) * 1_000).toLocaleString('en');
  }

  #summarize(): void {
    const seconds = (performance.now() - this.#startedMs) / 1_000;
    const events = this.#eventCount.toLocaleString('en');
    const seeds = this.#seedCount === 1 ? '1 seed' : `${this.#seedCount} seeds`;
    printProse(
      `${seeds}, no violation: ${events} events in ${seconds.toFixed(1)} s, ` +
        `${this.#formatRate()} events/s`,
    );
    for (const [note, count] of this.#skippedChecks) {
      printProse(`note: in ${count} of ${seeds}, ${note}`);
    }
    this.#coverage.print(this.#seedCount, this.#options);
  }
}

/** Returns whether all seeds have passed. */
function simulate(options: Options): boolean {
  if (options.isTextbook) return simulateTextbook(options);
  if (options.isOutage) return simulateOutages({ ...options, clusterKind: options.variant });
  return new Simulation(options).runAllSeeds();
}

await runWithLayerWarnings(async (args) => {
  const options = readOptions(args);
  warnAboutImpossibleFaults(options);
  process.exitCode = simulate(options) ? 0 : 1;
});
