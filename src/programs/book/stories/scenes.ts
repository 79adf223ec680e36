/**
 * Records what the playground's stage shows at each line of a story's output. One turn of a server
 * can print several lines, so this takes a snapshot at every event: a line's picture shows nothing
 * that only a later line reports.
 */

import type { Uid } from '../../../composable-paxos.ts';
import {
  type ClusterSnapshot,
  snapshotCluster,
} from '../../../learn/playground/cluster-snapshot.ts';
import { toSceneMessage } from '../../../learn/playground/message-labels.ts';
import { buildScene } from '../../../learn/playground/scene-of-run.ts';
import { parseScript } from '../../../learn/playground/script.ts';
import type { SceneMessage } from '../../../learn/playground/stage/scene.ts';
import type { Line } from '../../../simulator/stories/output-line.ts';
import { StoryInterpreter } from '../../../simulator/stories/story.ts';
import { isOutcomeOf } from '../../../trace/console.ts';
import {
  NOT_STARTED_VIEW,
  type ServerView,
  viewAfterEvent,
} from '../../../trace/diagram/server-view.ts';
import type { TraceEvent } from '../../../trace/events.ts';
import type { Picture, RecordedScene } from './results.ts';

export interface Recording {
  readonly scenes: RecordedScene[];
  /** For each command, the picture at each line of its output. */
  readonly pictures: (Picture | undefined)[][];
}

interface Snapshot {
  readonly cluster: ClusterSnapshot;
  /** The number of events so far. */
  readonly eventCount: number;
}

/** Plays the first `commandCount` commands of a story. They must not fail. */
export function recordScenes(story: string, commandCount: number): Recording {
  const recording: Recording = { scenes: [], pictures: [] };
  if (commandCount === 0) return recording;
  const script = parseScript(story);
  const camera = new Camera();
  for (const { text } of script.filter(({ kind }) => kind === 'command').slice(0, commandCount)) {
    let previous: Snapshot | undefined;
    const pictures = camera.execute(text).map(({ line, snapshot }): Picture | undefined => {
      if (snapshot === undefined) return undefined;
      const events = camera.events.slice(0, snapshot.eventCount);
      const view = { stage: snapshot.cluster, script, events, violations: [] };
      const scene = snapshot === previous ? null : buildScene(view, null);
      if (scene !== null) recording.scenes.push({ ...scene, owners: [...scene.owners] });
      previous = snapshot;
      const message = messageOf(line.stamp as TraceEvent | null, snapshot.cluster);
      return { sceneIndex: recording.scenes.length - 1, message };
    });
    recording.pictures.push(pictures);
  }
  return recording;
}

/** Runs the commands of a story, and finds the snapshot for each line that they print. */
class Camera {
  readonly #views = new Map<Uid, ServerView>();
  /** The snapshots of the current command: at each event, after each turn, and at its end. */
  #snapshots: Snapshot[] = [];
  readonly #story = new StoryInterpreter(
    undefined,
    () => this.#takeSnapshot(),
    (event) => {
      const view = this.#views.get(event.server) ?? NOT_STARTED_VIEW;
      this.#views.set(event.server, viewAfterEvent(view, event));
      // A replica that fails in `start` cannot be inspected. Its turn ends with this event.
      if (event.event !== 'fail') this.#takeSnapshot();
    },
  );

  get events(): readonly TraceEvent[] {
    return this.#story.events;
  }

  execute(command: string): { line: Line; snapshot: Snapshot | undefined }[] {
    this.#snapshots = [];
    const lines = this.#story.execute(command);
    this.#takeSnapshot();
    const starts = lines.map(({ stamp }) => this.events.indexOf(stamp as TraceEvent));
    let snapshot: Snapshot | undefined;
    return lines.map((line, index) => {
      const start = starts[index] ?? -1;
      const next = starts.find((other, position) => position > index && other > start);
      if (start !== -1) snapshot = this.#snapshotAfter(this.#endOfLine(start, next));
      else if (!line.violation?.event) snapshot = this.#snapshots.at(-1);
      else {
        const eventCount = this.events.indexOf(line.violation.event) + 1;
        snapshot = this.#snapshotAfter(Math.max(eventCount, snapshot?.eventCount ?? 0));
      }
      return { line, snapshot };
    });
  }

  /** Returns the index after a line's last event. `next` is the first event of the next line. */
  #endOfLine(start: number, next = this.events.length): number {
    const { events } = this;
    const first = events[start];
    const isInTurn = (index: number) =>
      events[index]?.server === first?.server && events[index]?.turn === first?.turn;
    let end = start + 1;
    while (end < next && isInTurn(end)) end += 1;
    const following = events[end];
    if (following === undefined || !isInTurn(end)) return end;
    // An acceptance ends the line of its request, and also begins the line of its answer.
    const request = first?.event === 'recall' ? first.question : null;
    const message = first?.event === 'receive' ? first.message : request;
    if (message !== null && isOutcomeOf(following.event, message.type)) return end + 1;
    // A save prepares what the next line reports.
    return end > start + 1 && events[end - 1]?.event === 'save' ? end - 1 : end;
  }

  /** Returns the state after this many events, or else the latest state. */
  #snapshotAfter(eventCount: number): Snapshot | undefined {
    const index = this.#snapshots.findIndex((snapshot) => snapshot.eventCount === eventCount);
    const [atEvent, next] = index === -1 ? [] : this.#snapshots.slice(index);
    if (atEvent === undefined || next === undefined) return this.#snapshots.at(-1);
    const { nowMs } = atEvent.cluster;
    const endsTurn = next.eventCount === eventCount && next.cluster.nowMs === nowMs;
    if (endsTurn) return next;
    // A message enters the network only after its event.
    if (this.events[eventCount - 1]?.event !== 'send') return atEvent;
    return { eventCount, cluster: { ...atEvent.cluster, inFlight: next.cluster.inFlight } };
  }

  #takeSnapshot(): void {
    const { world, stashed, events } = this.#story;
    if (world === null) return;
    const cluster = snapshotCluster(world, stashed, this.#views, this.#story);
    this.#snapshots.push({ cluster, eventCount: events.length });
  }
}

/** Returns the message whose arrival or sending an event reports, or null. */
function messageOf(event: TraceEvent | null, cluster: ClusterSnapshot): SceneMessage | null {
  if (event?.event === 'receive') {
    return toSceneMessage({ ...event, to: event.server, name: 'arriving' });
  }
  if (event?.event !== 'send') return null;
  const text = JSON.stringify(event.message);
  const copies = cluster.inFlight.filter(({ from, message }) => {
    return from === event.server && JSON.stringify(message) === text;
  });
  const running = cluster.servers.filter(({ condition }) => condition === 'running');
  const sent = copies.find(({ to }) => running.some(({ uid }) => uid === to)) ?? copies[0];
  return sent === undefined ? null : toSceneMessage(sent);
}
