/** Compares the stage at each line of a story with what the lines so far have said. */

import type { SceneMessage } from '../../../src/learn/playground/stage/scene.ts';
import type { Recording } from '../../../src/programs/book/stories/scenes.ts';
import { eventOf, type Line } from '../../../src/simulator/stories/output-line.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import { formatId } from '../../../src/trace/text-providers.ts';

const ENDS_PROCESS = ['crash', 'fail', 'stop'];

type Scene = Recording['scenes'][number];
type RunKind = { hasFixedQuorum: boolean; isBroken: boolean };

/** Returns the first contradictions. `outputs` has the lines that each command has printed. */
export function findFalsePictures(
  outputs: readonly (readonly Line[])[],
  { scenes, pictures }: Recording,
  kind: RunKind,
): string[] {
  const { hasFixedQuorum, isBroken } = kind;
  const problems: string[] = [];
  /** The servers that have said that they accepted, by instance and proposal id. */
  const acceptors = new Map<string, Set<string>>();
  /** The peers from which each server has heard since it started. */
  const heardBy = new Map<string, Set<string>>();
  /** The instance of the latest promise that each server has given to a peer. */
  const promisedIn = new Map<string, number>();
  for (const [step, lines] of outputs.entries()) {
    for (const [index, line] of lines.entries()) {
      const scene = scenes[pictures[step]?.[index]?.sceneIndex ?? -1];
      const event = eventOf(line);
      if (event === null || line.parts === undefined) continue;
      const { server: uid } = event;
      const first = line.stamp as TraceEvent;
      const { proposalId, instanceNumber: at } = line.parts.content;
      const id = proposalId && formatId(proposalId);
      const card = scene?.servers.find((server) => server.uid === uid);
      if (scene === undefined || card === undefined) continue;
      const check = (isTrue: boolean, problem: string) => {
        if (!isTrue) problems.push(`${problem} at: ${line.text}`);
      };

      const hasRightCondition = (card.condition === 'down') === ENDS_PROCESS.includes(event.event);
      check(event.event === 'lost' || hasRightCondition, `${uid} is drawn as ${card.condition}`);
      const sent = first.event === 'send' && pictures[step]?.[index]?.message;
      check(!sent || !isMisdirected(sent, scene), 'the arrow leads to a server that is down');

      if (event.event === 'start') heardBy.set(uid, new Set([uid]));
      if (first.event === 'receive') heardBy.get(uid)?.add(first.from ?? '');
      for (const { uid: owner, votes } of scene.servers) {
        const unheard = votes?.by.filter((voter) => heardBy.get(owner)?.has(voter) !== true) ?? [];
        check(unheard.length === 0, `${owner} counts ${unheard}, of which it has not heard`);
      }

      if (first.event === 'accept' || event.event === 'accept') {
        acceptors.set(`${at} ${id}`, (acceptors.get(`${at} ${id}`) ?? new Set()).add(uid));
        const isShown = card.chain.some(
          (one) => one.id === id || (one.number === at && one.isChosen),
        );
        check(isShown || !hasFixedQuorum, `${uid} shows no vote for ${id}`);
      }
      const open = card.chain.at(-1);
      if (event.event === 'promise' && event.to !== uid && hasFixedQuorum) {
        const isShown = card.notes.includes(`promised ${id}`) || open?.id === id;
        check(isShown, `${uid} shows no promise for ${id}`);
        promisedIn.set(uid, Number(at));
      }
      if (
        event.event === 'crash' &&
        (event.lost ?? 'nothing') === 'nothing' &&
        !isBroken &&
        open?.id === '' &&
        open.number === promisedIn.get(uid)
      ) {
        check(/promised /.test(card.notes.join()), `the disk of ${uid} shows no promise`);
      }
      checkStrip(scene, card, acceptors, kind, check);
    }
  }
  return problems.slice(0, 3);
}

/** Whether a message goes to a server that is down, while a copy goes to one that is running. */
function isMisdirected(shown: SceneMessage, { servers, messages }: Scene): boolean {
  const arrives = ({ to }: SceneMessage) =>
    servers.some(({ uid, condition }) => uid === to && condition === 'running');
  const copies = messages.filter(({ from, says }) => from === shown.from && says === shown.says);
  return !arrives(shown) && copies.some(arrives);
}

/** Compares the strip of chosen values with the votes so far, and with the stars on a card. */
function checkStrip(
  scene: Scene,
  card: Scene['servers'][number],
  acceptors: ReadonlyMap<string, ReadonlySet<string>>,
  { hasFixedQuorum, isBroken }: RunKind,
  check: (isTrue: boolean, problem: string) => void,
): void {
  const owners = new Map(scene.owners);
  for (const { number, values } of scene.chosen) {
    const starred = card.chain.find((one) => one.isChosen && one.number === number)?.value;
    const isOnStrip = starred === undefined || values.includes(starred);
    check(isOnStrip || isBroken, `${card.uid} stars "${starred}", but the strip has "${values}"`);
    const colours = values.flatMap((value) => owners.get(value) ?? []);
    check(new Set(colours).size === colours.length, `${values} share a colour`);
    const majorities = [...acceptors].filter(([proposal, uids]) => {
      return proposal.startsWith(`${number} `) && 2 * uids.size > scene.servers.length;
    });
    // Votes under one id count together only if no server has used that id twice.
    const isMissing = !isBroken && values.length < Math.min(1, majorities.length);
    const isRight = values.length <= majorities.length && !isMissing;
    check(isRight || !hasFixedQuorum, `the strip shows "${values}" as chosen in #${number}`);
  }
}
