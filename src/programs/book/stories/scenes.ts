/** Records what the playground's stage shows at each line of a story's output. */
import type { TraceEvent } from '../../../beyond/trace/events.ts';
import type { ClusterSnapshot } from '../../../learn/playground/cluster-snapshot.ts';
import { toSceneMessage } from '../../../learn/playground/message-labels.ts';
import type { SceneMessage } from '../../../learn/playground/scene.ts';
import { buildScene } from '../../../learn/playground/scene-of-run.ts';
import { type Step, StorySession } from '../../../learn/playground/story-session.ts';
import type { Picture, RecordedScene } from './results.ts';

export interface Recording {
  readonly scenes: RecordedScene[];
  /** For each command, the picture at each line of its output. */
  readonly pictures: (Picture | undefined)[][];
}

/** Plays the first `commandCount` commands of a story. They must not fail. */
export function recordScenes(story: string, commandCount: number): Recording {
  const recording: Recording = { scenes: [], pictures: [] };
  if (commandCount === 0) return recording;
  const session = StorySession.fromStory(story);
  while (session.hasNext && recording.pictures.length < commandCount) {
    const step = session.next();
    if (step.item.kind === 'command') {
      recording.pictures.push(recordStep(session, step, recording.scenes));
    }
  }
  return recording;
}

/** Returns the pictures of the step that the session has just played, and adds their scenes. */
function recordStep(session: StorySession, { lines, moments }: Step, scenes: RecordedScene[]) {
  const { itemCount } = session.place;
  let momentIndex = 0;
  let recordedIndex = -1;
  return lines.map(({ text, stamp }, lineIndex): Picture | undefined => {
    const eventIndex = session.allEvents.indexOf(stamp as TraceEvent);
    const found = moments.findIndex((moment) => {
      return eventIndex === -1 ? moment.lines > lineIndex : moment.events > eventIndex;
    });
    // A violation belongs to the line above it.
    if (!text.startsWith('✗')) momentIndex = found === -1 ? moments.length - 1 : found;
    session.goTo({ itemCount, momentIndex });
    if (session.stage === null) return undefined;
    const scene = momentIndex === recordedIndex ? null : buildScene(session, null);
    if (scene !== null) scenes.push({ ...scene, owners: [...scene.owners] });
    recordedIndex = momentIndex;
    const message = messageOf(session.allEvents[eventIndex], session.stage);
    return { sceneIndex: scenes.length - 1, uid: stamp?.server ?? null, message };
  });
}

/** Returns the message whose arrival or sending an event reports, or null. */
function messageOf(event: TraceEvent | undefined, cluster: ClusterSnapshot): SceneMessage | null {
  if (event?.event === 'receive') {
    return toSceneMessage({ ...event, to: event.server, name: 'arriving' });
  }
  if (event?.event !== 'send') return null;
  const text = JSON.stringify(event.message);
  const sent = cluster.inFlight.find(({ from, message }) => {
    return from === event.server && JSON.stringify(message) === text;
  });
  return sent === undefined ? null : toSceneMessage(sent);
}
