/**
 * `Screening`: keeps a command out of the chain if `apply` breaks a rule with it.
 *
 * A test for chance is itself a matter of chance. If every node made it, one could apply a command
 * that another has failed. So the master decides alone, with a dry run, just before it proposes.
 * Only one instance is open, so the master has the very state to which the command will be applied.
 *
 * The verdict is a part of the link. A command that passes loses its mark, so each node calls
 * `apply` once. Any other is replaced by a rejection, which fails under the command's request id.
 * Nodes of earlier releases read both in the same way, and so does every replay.
 *
 * No heartbeat leaves during a dry run. So a master that has judged for long stops, and goes on in
 * a later turn. A single command may still outlast the lease. Then the node keeps its verdict, and
 * proposes the command at once when it is master again.
 */
import { type ClientLink, type Link, parseRequestId, type RequestId } from '../../chain.ts';
import type { Timer } from '../../environment.ts';
import { MAX_VALUE_BYTES } from '../../fields.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { formatGroup, ungroup, writesOf } from '../../store/groups.ts';
import { isBatch } from '../../store/messages/links.ts';
import { encodedBytes } from '../../validation/encoded-bytes.ts';
import { abridge } from '../../validation/mismatch.ts';
import { dryRun } from './dry-run.ts';
import { freezeJson } from './frozen-json.ts';
import {
  encodeRejection,
  type MachineDefinition,
  messageOf,
  splitCommand,
} from './machine-definition.ts';
import type { UserMachine } from './user-machine.ts';

/** A dry run may pause for a millisecond once in this time, on average, and `MAX_PAUSES` in a row. */
const PAUSE_INTERVAL_MS = 100;
const MAX_PAUSES = 100;
/** No dry run begins after this much of a turn. */
const MAX_JUDGING_MS = 50;

interface Command {
  readonly request: RequestId;
  readonly version: number;
  readonly json: string;
}

/** The outcome of a command's dry run. */
interface Verdict extends Command {
  /** Why the command is rejected; null if it has passed. */
  readonly fault: string | null;
}

/** The dry runs of consecutive commands, which lead from one state to another. */
interface Trial {
  readonly before: unknown;
  readonly verdicts: Verdict[];
  after: unknown;
}

/** Gives each command a dry run. No layer above this one may change the link to propose. */
export function Screening<TBase extends Constructor<UserMachine>>(
  Base: TBase,
  definition: MachineDefinition,
) {
  return class Screening extends Base implements ReplicatedValue {
    /** True during `lead`. Other callers of `nextLink` only test whether the result is null. */
    #isProposing = false;
    /** From when a dry run may pause again. */
    #nextPauseMs = Number.NEGATIVE_INFINITY;
    #trial: Trial | null = null;
    /** Goes on with an unfinished trial. */
    #timer: Timer | null = null;

    override stop(): void {
      this.#timer?.cancel();
      super.stop();
    }

    protected override lead(): void {
      this.#isProposing = true;
      super.lead();
      this.#isProposing = false;
    }

    protected override nextLink(): Link | null {
      const link = super.nextLink();
      if (link === null || !this.#isProposing) return link;
      const verdicts = this.#judge(this.#commandsOf(link));
      if (verdicts === null) {
        this.#timer?.cancel();
        this.#timer = this.environment.clock.after(0, () => this.pursue());
        return null;
      }
      const explained = withVerdicts(link, verdicts, true);
      const canCarry = this.environment.messenger.canCarry?.(explained) ?? true;
      if (canCarry && encodedBytes(explained) <= MAX_VALUE_BYTES) return explained;
      return withVerdicts(link, verdicts, false); // no longer than `link`
    }

    /** Returns the commands of a link that will take effect. */
    #commandsOf(link: Link): readonly Command[] {
      /** A batch may hold a group, and also the retry of one of its writes. */
      const latestNumbers = new Map<string, number>();
      return writesOf(link).flatMap((write) => {
        if (!('request' in write) || !this.takesEffect(write)) return [];
        const { request, update } = write;
        const { client, number } = parseRequestId(request);
        if (number <= (latestNumbers.get(client) ?? 0)) return [];
        latestNumbers.set(client, number);
        const command = splitCommand(update);
        return command === null ? [] : [{ request, version: command.version, json: command.json }];
      });
    }

    /** Judges each command on the state that the earlier ones leave. Null if the time is up. */
    #judge(commands: readonly Command[]): Map<RequestId, Verdict> | null {
      const { clock } = this.environment;
      const deadlineMs = clock.now() + MAX_JUDGING_MS;
      const trial = this.#trialFor(commands);
      for (const command of commands.slice(trial.verdicts.length)) {
        if (clock.now() > deadlineMs) return null;
        // A cluster of an earlier release may have left such a state behind, and must go on.
        let fault = this.revision === 0 ? definition.initialFault : null;
        try {
          if (fault === null) trial.after = this.dryRun(trial.after, command.json, command.version);
        } catch (error) {
          fault = abridge(messageOf(error));
        }
        trial.verdicts.push({ ...command, fault });
      }
      return new Map(trial.verdicts.map((verdict) => [verdict.request, verdict]));
    }

    /** Returns the last trial if it began with the same state and commands, or else a new one. */
    #trialFor(commands: readonly Command[]): Trial {
      const { machineState } = this;
      const agrees = ({ request, json }: Verdict, index: number) =>
        index >= commands.length ||
        (commands[index]?.request === request && commands[index].json === json);
      const last = this.#trial;
      if (last !== null && last.before === machineState && last.verdicts.every(agrees)) return last;
      this.#trial = { before: machineState, verdicts: [], after: machineState };
      return this.#trial;
    }

    /** Returns the state after a command. Throws if the command is to be rejected. */
    protected dryRun(state: unknown, json: string, version: number): unknown {
      const command = freezeJson(JSON.parse(json), 'command').value;
      return dryRun(definition, state, command, version, this.#takePause());
    }

    /** Returns whether a dry run may pause, and counts it if so. */
    #takePause(): boolean {
      const nowMs = this.environment.clock.now();
      if (nowMs < this.#nextPauseMs) return false;
      const earliestMs = nowMs - MAX_PAUSES * PAUSE_INTERVAL_MS;
      this.#nextPauseMs = Math.max(this.#nextPauseMs, earliestMs) + PAUSE_INTERVAL_MS;
      return true;
    }
  };
}

/** Returns a copy of a link, with the verdicts in place of the commands. */
function withVerdicts(
  link: Link,
  verdicts: ReadonlyMap<RequestId, Verdict>,
  hasReasons: boolean,
): Link {
  if (isBatch(link)) {
    const batch = link.batch.map((part) => withVerdicts(part, verdicts, hasReasons) as ClientLink);
    return { ...link, batch };
  }
  if (!('update' in link && 'request' in link)) return link;
  const lineOf = ({ request, update }: typeof link) => {
    const verdict = verdicts.get(request);
    if (verdict === undefined) return update;
    const { version, json, fault } = verdict;
    if (fault === null) return `${version} ${json}`;
    return encodeRejection(version, hasReasons ? fault : null);
  };
  const group = ungroup(link);
  return { ...link, update: group === null ? lineOf(link) : formatGroup(group.map(lineOf)) };
}
