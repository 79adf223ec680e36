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
 */
import { type ClientLink, type Link, parseRequestId, type RequestId } from '../../chain.ts';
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

/** The outcome of a command's dry run. */
interface Verdict {
  readonly version: number;
  readonly json: string;
  /** Why the command is rejected; null if it has passed. */
  readonly fault: string | null;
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

    protected override lead(): void {
      this.#isProposing = true;
      super.lead();
      this.#isProposing = false;
    }

    protected override nextLink(): Link | null {
      const link = super.nextLink();
      if (link === null || !this.#isProposing) return link;
      const verdicts = this.#judge(link);
      const explained = withVerdicts(link, verdicts, true);
      const canCarry = this.environment.messenger.canCarry?.(explained) ?? true;
      if (canCarry && encodedBytes(explained) <= MAX_VALUE_BYTES) return explained;
      return withVerdicts(link, verdicts, false); // no longer than `link`
    }

    /** Judges the commands that will take effect, each on the state that the earlier ones leave. */
    #judge(link: Link): Map<RequestId, Verdict> {
      const verdicts = new Map<RequestId, Verdict>();
      /** A batch may hold a group, and also the retry of one of its writes. */
      const latestNumbers = new Map<string, number>();
      let state = this.machineState;
      for (const write of writesOf(link)) {
        if (!('request' in write) || !this.takesEffect(write)) continue;
        const { client, number } = parseRequestId(write.request);
        if (number <= (latestNumbers.get(client) ?? 0)) continue;
        latestNumbers.set(client, number);
        const command = splitCommand(write.update);
        if (command === null) continue;
        const { version, json } = command;
        // A cluster of an earlier release may have left such a state behind, and must go on.
        let fault = this.revision === 0 ? definition.initialFault : null;
        try {
          if (fault === null) state = this.dryRun(state, json, version);
        } catch (error) {
          fault = abridge(messageOf(error));
        }
        verdicts.set(write.request, { version, json, fault });
      }
      return verdicts;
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
