/**
 * Follows Operations and Recovery on imitated machines. The paragraph before a listing says
 * where to type it:
 *
 * - "on machine 1", "on every machine" or "on each server's machine": all its commands;
 * - "on machines 1, 2 and 3": one command on each;
 * - only "in the project's directory": all its commands, on machine 1.
 *
 * A server is stopped only if that paragraph says "stop B", "stop all servers" or "restart".
 */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { quorumOf } from '../../src/composable-paxos.ts';
import { shellQuote } from '../../src/io/cli/invocation.ts';
import { scriptPath } from '../../src/io/processes/node-arguments.ts';
import { parseListings, parseSteps, readBookFile, type Step } from './book.ts';
import { Machines } from './machines.ts';
import {
  findMissingOutput,
  type ShellCommand,
  WITH_LONG_TIMEOUT,
  WITHOUT_TSX,
} from './shell-session.ts';

export const MANUAL = ['operations', 'recovery']
  .map((page) => readBookFile(`src/docs/${page}.adoc`))
  .join('\n');
const CHAPTER_1 = 'src/docs/tutorial/three-servers.adoc';
const ALL_MACHINES = [1, 2, 3, 4];
/** Captures a paragraph, and the listing after it. */
const INSTRUCTION = /((?:^(?!\+$|----$).+\n)+)\+?\n\[source,console\]\n----\n([\s\S]*?)\n----$/gm;
const SERVER_COMMAND = /^(?:server|node (?:--import tsx )?server\.\w+) (\w+)/;
/** The client of the checks. It does not depend on the page's function. */
const CLIENT = `node ${shellQuote(scriptPath('client.ts'))} --timeout 90000`;

/** Returns the text from this anchor's heading to the next heading. */
export function sectionOf(anchor: string): string {
  const start = new RegExp(`^\\[#${anchor}[,\\]]`); // other attributes may follow the id
  return MANUAL.split(/^(?=\[#.+\]\n=)/m).find((text) => start.test(text)) ?? '';
}

/** Returns the listings of a section, each with its paragraph. */
export function instructionsOf(anchor: string): string[] {
  return sectionOf(anchor).match(INSTRUCTION) ?? [];
}

/** Adds commands that show the log of a background job, until the job ends. */
function followLog(line: string): string {
  const [, log] = />> (\S+)/.exec(line) ?? assert.fail(`no log is named in: ${line}`);
  return `trap '' HUP INT; : > ${log}; ${line} tail -n +1 -f --pid $! ${log} & wait`;
}

/** Makes chapter 1 and the page's functions start faster. All other commands run as printed. */
function withoutTsx(step: Step): Step {
  return { ...step, line: step.line.replace(...WITHOUT_TSX) };
}

export class Operator {
  readonly machines: Machines;
  /** The value that the cluster must have. In a store, it is that of the key `color`. */
  value = 'hello';
  isStore = false;
  /** The flags with which the checks reach the cluster. */
  clientFlags = '--cluster ~/cluster.json --key-file ~/paxos.key';
  /** The output of all commands that have run to their end. */
  transcript = '';
  /** The reader's own names and addresses, in place of those on the page. */
  readonly replacements = new Map<string, string>();
  readonly #servers = new Map<string, { machine: number; command: ShellCommand }>();
  #serverMachines = [1, 2, 3];

  private constructor(machines: Machines) {
    this.machines = machines;
  }

  static async create(t: TestContext): Promise<Operator> {
    return new Operator(await Machines.create(t, ALL_MACHINES.length));
  }

  /** Creates the machines, and types chapter 1 on those that will run the first servers. */
  static async afterChapter1(t: TestContext): Promise<Operator> {
    const operator = await Operator.create(t);
    const steps = parseListings(CHAPTER_1).flatMap(({ text }) => parseSteps(text));
    for (const machine of operator.#serverMachines) {
      for (const step of steps) {
        const [, killed] = /^pkill .* (\w)"$/.exec(step.line) ?? [];
        await (killed
          ? operator.stop(killed, 'SIGKILL')
          : operator.#type(machine, withoutTsx(step)));
      }
      await operator.stopAll();
    }
    return operator;
  }

  /** Types each listing where its paragraph says. */
  async follow(instructions: readonly string[]): Promise<void> {
    assert.notEqual(instructions.length, 0);
    for (let text of instructions) {
      for (const [printed, own] of this.replacements) text = text.replaceAll(printed, own);
      const [paragraph = '', listing = ''] = text.split(/\n----\n?/);
      await this.#followOne(paragraph.replaceAll(/\s+/g, ' '), parseSteps(listing));
    }
  }

  async #followOne(paragraph: string, steps: readonly Step[]): Promise<void> {
    if (/stop all servers/i.test(paragraph)) await this.stopAll();
    await this.stop(/[Ss]top ([A-Z])\b/.exec(paragraph)?.[1] ?? '');
    const machines = this.#machinesIn(paragraph);
    const isOneEach = /on machines/i.test(paragraph);
    if (isOneEach) assert.equal(steps.length, machines.length, paragraph);
    for (const [index, machine] of machines.entries()) {
      for (const step of isOneEach ? steps.slice(index, index + 1) : steps) {
        if (/restart/i.test(paragraph)) await this.stop(SERVER_COMMAND.exec(step.line)?.[1] ?? '');
        await this.#type(machine, /^\w+\(\) /.test(step.line) ? withoutTsx(step) : step);
      }
    }
  }

  #machinesIn(paragraph: string): number[] {
    if (/on every machine/i.test(paragraph)) return ALL_MACHINES;
    if (/on each server's machine/i.test(paragraph)) return this.#serverMachines;
    const numbers = /on machines? [1-9](?:(?:,| and) [1-9])*/i.exec(paragraph)?.[0].match(/[1-9]/g);
    if (numbers) return numbers.map(Number);
    assert.match(paragraph, /in the project's directory/, 'no machine is named');
    return [1];
  }

  async #type(machine: number, { line, output }: Step): Promise<void> {
    const [, uid] = SERVER_COMMAND.exec(line) ?? [];
    if (uid === undefined && !line.includes('--watch')) {
      const command = line
        // `diff` exits with 1 if it finds a difference.
        .replace(/^diff .*/, '$& || [ $? = 1 ]')
        // A running server may rename a `.tmp` file during a backup. The page says to ignore that.
        .replace(/^s?cp .*"\$backup\/\d"$/, '(out=$($& 2>&1) || ! grep -vF .tmp <<< "$out")');
      const text = await this.machines.run(machine, command.replace(...WITH_LONG_TIMEOUT));
      this.transcript += text;
      return assert.equal(findMissingOutput(text, output), null, `${line}\n${text}`);
    }
    const command = this.machines.start(machine, line.endsWith('&') ? followLog(line) : line);
    const started = uid === undefined ? /^A #.*B #.*C #/m : / start /;
    await command.waitUntil(
      () => started.test(command.text) && !findMissingOutput(command.text, output),
    );
    assert.equal(command.hasEnded, false, `machine ${machine}: ${line}\n${command.text}`);
    if (uid === undefined) command.signal('SIGINT');
    else this.#servers.set(uid, { machine, command });
  }

  /** Starts A, B or C on its usual machine, with the function `server`. */
  async start(...uids: string[]): Promise<void> {
    await Promise.all(uids.map((uid) => this.startWith(uid, `server ${uid}`)));
  }

  /** Starts A, B or C with this command, by default on its usual machine. */
  async startWith(uid: string, line: string, machine = 1 + 'ABC'.indexOf(uid)): Promise<void> {
    const command = this.machines.start(machine, line.replace(...WITHOUT_TSX));
    this.#servers.set(uid, { machine, command });
    await command.waitUntil(() => command.text.includes('listens on'));
  }

  /** Waits until a server prints a match of `pattern`. Fails if the server ends first. */
  async waitForOutput(uid: string, pattern: RegExp): Promise<void> {
    const { command } = this.#servers.get(uid) ?? assert.fail(`${uid} does not run`);
    await command.waitUntil(() => pattern.test(command.text));
    assert.match(command.text, pattern);
  }

  /** Stops a server, if it runs. With `null` for a signal, waits until it exits by itself. */
  async stop(uid: string, signal: NodeJS.Signals | null = 'SIGINT'): Promise<void> {
    const command = this.#servers.get(uid)?.command;
    this.#servers.delete(uid);
    if (signal !== null) command?.signal(signal);
    await command?.exitCode;
  }

  /** Sends a server the signal that it gets when its user logs out, and returns its output. */
  hangUp(uid: string): string {
    const { command } = this.#servers.get(uid) ?? assert.fail(`${uid} does not run`);
    command.signal('SIGHUP');
    return command.text;
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.#servers.keys()].map((uid) => this.stop(uid)));
  }

  /** Writes a value, from the machine of this server. */
  async write(uid: string, value: string): Promise<void> {
    await this.#ask(uid, `"${this.isStore ? 'set color ' : ''}${value}"`);
    this.value = value;
  }

  /**
   * Asserts that exactly these servers run, that they have the data, and that each can serve in a
   * quorum. For that, a write must succeed while all servers outside the quorum are paused.
   */
  async assertHealthy(...uids: string[]): Promise<void> {
    assert.deepEqual([...this.#servers.keys()].sort(), uids);
    this.#serverMachines = [...this.#servers.values()].map(({ machine }) => machine);
    const size = quorumOf(uids.length);
    for (const quorum of [uids.slice(0, size), uids.slice(-size)]) {
      const others = [...this.#servers].filter(([uid]) => !quorum.includes(uid));
      for (const [, { command }] of others) command.signal('SIGSTOP');
      const answer = await this.#ask(
        quorum[0] ?? '',
        `--read ${this.isStore ? '"get color"' : ''}`,
      );
      assert.match(answer, new RegExp(`^"${this.value}"`, 'm'));
      await this.write(quorum.at(-1) ?? '', this.value);
      for (const [, { command }] of others) command.signal('SIGCONT');
    }
  }

  #ask(uid: string, request: string): Promise<string> {
    const { machine } = this.#servers.get(uid) ?? assert.fail(`${uid} does not run`);
    return this.machines.run(machine, `${CLIENT} ${this.clientFlags} ${uid} ${request}`);
  }
}
