/**
 * Imitates machines on one network. Machine N has a network namespace with the address 10.0.0.N, a
 * home directory, and the programs in `~/paxos`. No datagram can leave the namespaces.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { shellQuote } from '../../src/io/cli/invocation.ts';
import { temporaryDirectory } from './processes.ts';
import { installPrograms, ShellCommand } from './shell-session.ts';

const FIND_IP = 'PATH=$PATH:/sbin:/usr/sbin';
const PROBE = `${FIND_IP}; ip link add type bridge && ip link add type veth && nsenter -V`;

export const NEEDS_NAMESPACES = {
  skip:
    spawnSync('unshare', ['-rn', 'bash', '-c', PROBE]).status !== 0 &&
    'needs network namespaces with a bridge: unshare, nsenter or ip fails',
};

/** Stands in for `scp`. Beside the homes, each address is a link to the home of its machine. */
const SCP = `scp() {
  local word words=()
  for word; do
    [[ $word =~ ^([0-9.]+):(.*) ]] && word=$HOME/../\${BASH_REMATCH[1]}/\${BASH_REMATCH[2]}
    words+=("$word")
  done
  cp -L "\${words[@]}"
}`;

export class Machines {
  #root = '';
  /** The command prefix that enters the namespace of each machine. That of the bridge is first. */
  readonly #prefixes: string[] = [];
  readonly #commands: ShellCommand[] = [];

  /** Creates machines 1 to `count`. Their processes and files end with the test. */
  static async create(t: TestContext, count: number): Promise<Machines> {
    const machines = new Machines();
    t.after(() => machines.#killAll());
    machines.#root = temporaryDirectory(t);
    await machines.#addNamespace('unshare -rn');
    await machines.#ip(0, 'link add name lan type bridge', 'link set lan up');
    for (let machine = 1; machine <= count; machine += 1) await machines.#add(machine);
    return machines;
  }

  homeOf(machine: number): string {
    return join(this.#root, `home ${machine}`);
  }

  /** Starts a command in `~/paxos`. Functions and variables last, as in a terminal. */
  start(machine: number, line: string): ShellCommand {
    const isDefinition = /^\w+(?:=|\(\))/.test(line);
    const script = [
      `export HOME=${shellQuote(this.homeOf(machine))} npm_config_update_notifier=false`,
      'export TMPDIR=$HOME/..; unset PAXOS_KEY; . ~/.definitions; cd ~/paxos',
      isDefinition ? `set -a; ${line} && (declare -f; export -p) > ~/.definitions` : line,
    ].join('\n');
    return this.#spawn(line, `${this.#prefixes[machine]} bash -c ${shellQuote(script)}`);
  }

  /** Runs a command, asserts that it succeeds, and returns its output. */
  async run(machine: number, line: string): Promise<string> {
    const command = this.start(machine, line);
    assert.equal(await command.exitCode, 0, `machine ${machine}: ${line}\n${command.text}`);
    return command.text;
  }

  /** Takes a machine's first address away, and gives it this one. */
  async changeAddress(machine: number, address: string): Promise<void> {
    await this.#ip(machine, 'address flush dev eth0', `address add ${address}/24 dev eth0`);
    renameSync(join(this.#root, `10.0.0.${machine}`), join(this.#root, address));
  }

  async #add(machine: number): Promise<void> {
    const pid = await this.#addNamespace(`${this.#prefixes[0]} unshare -n`);
    const [port, address] = [`port${machine}`, `10.0.0.${machine}`];
    const addCable = `link add name ${port} type veth peer name eth0 netns ${pid}`;
    await this.#ip(0, addCable, `link set ${port} master lan up`);
    await this.#ip(
      machine,
      'link set lo up',
      `address add ${address}/24 dev eth0`,
      'link set eth0 up',
    );
    const home = this.homeOf(machine);
    mkdirSync(join(home, 'paxos'), { recursive: true });
    installPrograms(join(home, 'paxos'));
    writeFileSync(join(home, '.definitions'), SCP);
    symlinkSync(home, join(this.#root, address));
  }

  /** Starts a process that keeps a new namespace alive, and returns its id. */
  async #addNamespace(unshare: string): Promise<number> {
    const holder = this.#spawn(unshare, `${unshare} sh -c 'echo $$; exec sleep infinity'`);
    await holder.waitUntil(() => holder.text.endsWith('\n'));
    assert.match(holder.text, /^[0-9]+\n$/);
    const pid = Number(holder.text);
    this.#prefixes.push(`nsenter --target ${pid} --user --net --preserve-credentials`);
    return pid;
  }

  async #ip(namespace: number, ...lines: string[]): Promise<void> {
    const script = [FIND_IP, ...lines.map((line) => `ip ${line}`)].join(' && ');
    const command = this.#spawn(script, `${this.#prefixes[namespace]} sh -c '${script}'`);
    assert.equal(await command.exitCode, 0, command.text);
  }

  #spawn(line: string, program: string): ShellCommand {
    const command = new ShellCommand(line, `exec ${program}`, this.#root);
    this.#commands.push(command);
    return command;
  }

  async #killAll(): Promise<void> {
    const running = this.#commands.filter(({ hasEnded }) => !hasEnded);
    for (const command of running) command.signal('SIGKILL');
    await Promise.all(running.map(({ exitCode }) => exitCode));
  }
}
