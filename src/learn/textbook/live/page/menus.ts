/// <reference lib="dom" />
/** What a click on a server, a connection or a message shows, and lets the reader do. */
import type { ProposalId, Uid } from '../../../../composable-paxos.ts';
import { formatId } from '../../../../trace/text-providers.ts';
import type { StageHandlers } from '../../../playground/stage/stage-view.ts';
import { type MenuEntry, openMenu } from '../../../playground/ui/dialogs.ts';
import { h, type Props } from '../../../playground/ui/dom.ts';
import { describeMessage } from '../../narrator.ts';
import type { Action, ServerVerb } from '../action.ts';
import type { LiveRun } from '../live-run.ts';
import type { Bundle } from '../live-scene.ts';
import { type Flight, slotOf } from '../traffic.ts';

/** The page, as its menus see it. */
export interface Actor {
  readonly run: LiveRun;
  act(action: Action): void;
  submit(uid: Uid): void;
}

type Field = readonly [name: string, value: string];

/** How long `lose` goes on dropping a slot's accepts: six heartbeats. */
const LOSS_MS = 1_500;
/** A bundle may have a message for every slot of the log. */
const MAX_LISTED = 4;
const MAX_REPORT_LENGTH = 160;

export function anchorOf({ currentTarget }: Event): DOMRect {
  return (currentTarget as Element).getBoundingClientRect();
}

export function stageHandlers(page: Actor): StageHandlers {
  return {
    server: ({ uid }) => ({
      'aria-haspopup': 'menu',
      onclick: (event: Event) => openServerMenu(page, uid, anchorOf(event)),
    }),
    connection: (a, b, state) => {
      const verb = state === 'whole' ? 'cut' : 'heal';
      const label = `${verb} the connection between ${a} and ${b}`;
      return { 'aria-label': label, onclick: () => page.act({ verb, uid: a, peers: [b] }) };
    },
  };
}

export function messageHandlers(page: Actor, { flights }: Bundle): Props {
  const [{ from, to, message }] = flights;
  const title = `${from} → ${to} ${message.type}`;
  return {
    title: `${title}: ${describeMessage(message)}`,
    'aria-haspopup': 'menu',
    onclick: (event: Event) => openMessageMenu(page, title, flights, anchorOf(event)),
  };
}

function openServerMenu(page: Actor, uid: Uid, anchor: DOMRect): void {
  const { run } = page;
  const role = run.roleOf(uid);
  const { acceptor, learner, nextSlot } = run.server(uid);
  const entry = (label: string, verb: ServerVerb) => ({
    label,
    act: () => page.act({ verb, uid }),
  });
  const cutCount = run.cuts.filter(([from]) => from === uid).length;
  const entries = [
    role === 'down' ? entry('Restart it', 'restart') : entry('Kill it', 'kill'),
    role === 'follower' && entry('Force an election', 'elect'),
    role !== 'down' && { label: 'Submit a command to it', act: () => page.submit(uid) },
    cutCount < run.uids.length - 1 && entry('Cut all its connections', 'isolate'),
    cutCount > 0 && entry('Heal all its connections', 'reconnect'),
  ].filter((one) => one !== false);
  const fields: Field[] = [
    ['promisedId', formatOptionalId(acceptor.promisedId)],
    ['entries', `${Object.keys(acceptor.entries).length} on its disk`],
  ];
  if (role !== 'down') fields.push(['commitIndex', `${learner.commitIndex}`]);
  if (role === 'leader') fields.push(['nextSlot', `${nextSlot}`]);
  if (role === 'candidate') {
    fields.push([
      'promises',
      [...(run.commentary.campaignOf(uid)?.promises.keys() ?? [])].join(', '),
    ]);
  }
  if (role === 'follower') {
    const leftMs = (run.electionTimers.get(uid)?.endMs ?? 0) - run.nowMs;
    fields.push(['election timer', `${Math.round(leftMs)} ms left`]);
  }
  openMenu(`server ${uid}`, anchor, entries, fieldsView(`${uid}: ${role}`, fields));
}

function openMessageMenu(page: Actor, title: string, flights: Bundle['flights'], anchor: DOMRect) {
  const [{ from, message, isRoutine, lostAtMs }] = flights;
  const fields: Field[] = [['proposalId', formatId(message.proposalId)]];
  for (const flight of flights.slice(0, MAX_LISTED)) {
    const text = describeMessage(flight.message);
    const isLong = text.length > MAX_REPORT_LENGTH;
    fields.push([nameOf(flight), isLong ? `${text.slice(0, MAX_REPORT_LENGTH)}…` : text]);
  }
  if (flights.length > MAX_LISTED) fields.push(['and', `${flights.length - MAX_LISTED} more`]);
  const drop = ({ to, message }: Flight): Action => {
    return { verb: 'drop', uid: from, to, type: message.type, slot: slotOf(message) };
  };
  const entries: MenuEntry[] = flights.slice(0, MAX_LISTED).map((flight) => ({
    label: flights.length === 1 ? 'Drop it' : `Drop ${nameOf(flight)}`,
    act: () => page.act(drop(flight)),
  }));
  if (message.type === 'accept' && !isRoutine) {
    const label = `Drop every accept for slot ${message.slot}`;
    const lose: Action = { verb: 'lose', uid: from, slot: message.slot, forMs: LOSS_MS };
    entries.push({ label, act: () => page.act(lose) });
  }
  const close = [{ label: 'Close', act: () => {} }];
  const heading = lostAtMs === null ? title : `${title} (lost)`;
  openMenu(title, anchor, lostAtMs === null ? entries : close, fieldsView(heading, fields));
}

function nameOf({ message }: Flight): string {
  return 'slot' in message ? `${message.type} #${message.slot}` : message.type;
}

function formatOptionalId(id: ProposalId | null): string {
  return id === null ? 'none' : formatId(id);
}

function fieldsView(title: string, fields: readonly Field[]): HTMLElement {
  const items = fields.flatMap(([name, value]) => [h('dt', name), h('dd', value)]);
  return h('div.fields', h('h2', title), h('dl', ...items));
}
