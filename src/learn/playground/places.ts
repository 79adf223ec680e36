/** Opens the playground at the place that a URL names, and describes its place for the URL. */
import { findBug } from '../../simulator/bugs/all.ts';
import { hashText } from '../../simulator/world/random.ts';
import {
  type ClusterSettings,
  clusterSetupCommands,
  DEFAULT_CLUSTER,
  parseClusterSettings,
} from './cluster-settings.ts';
import type { Goal } from './goal.ts';
import { GOALS } from './goals.ts';
import { Lesson } from './lesson.ts';
import { lessonSlug } from './lesson-follow-ups.ts';
import { type Opening, Playground, type Story } from './playground.ts';
import type { SavedRun } from './saved-run.ts';
import { formatScript, type NamedStory, parseScript, type ScriptItem } from './script.ts';
import { encodeViolationFragment, isUrlName, type Place, type RunRoute } from './share.ts';
import { type Play, replaySharedRun } from './shared-run.ts';
import { beginStory, firstViolation, isWithinCommand } from './steps.ts';
import { endOfItems, StorySession } from './story-session.ts';

/** The stories that `npm run play` embeds in the page. */
export interface Catalogue {
  readonly lessons: readonly NamedStory[];
  readonly stories: readonly NamedStory[];
}

/**
 * Opens a route. `play` plays a shared run to its end. Throws an `Error` for the user if the route
 * names nothing, or if its run cannot be played.
 */
export async function openRoute(
  route: RunRoute,
  { lessons, stories }: Catalogue,
  play?: Play,
): Promise<Playground> {
  switch (route.kind) {
    case 'lesson':
      return openLesson(lessons, route.name, route.pressed);
    case 'lie': {
      const fragment = await encodeViolationFragment(route.text);
      return openShared(route.text, play, (script) => {
        const lesson = new Lesson(script, fragment);
        return { lesson, place: lesson.positionAt(route.pressed) };
      });
    }
    case 'story':
      return openShared(route.text, play, () => ({ isExpert: true }));
    case 'run':
      return openShared(route.run.story, play, (script) => openingOf(route.run, script, stories));
    case 'exercise':
    case 'goal':
      return openGoal(findNamed(GOALS, route.name, 'exercise'), route.kind === 'goal');
    case 'at':
      return openStory(parseStory(findNamed(stories, route.name, 'story')), route.item);
    case 'break':
      return openCluster({
        ...DEFAULT_CLUSTER,
        broken: findBug(route.name) ?? findNamed([], route.name, 'deliberate bug'),
      });
    default:
      return openCluster(DEFAULT_CLUSTER, route.kind === 'free');
  }
}

function findNamed<T extends { name: string }>(all: readonly T[], name: string, noun: string): T {
  const found = all.find((candidate) => candidate.name === name);
  if (found === undefined) throw new Error(`there is no ${noun} named "${name}": check the URL`);
  return found;
}

/** Opens the lesson with this URL name. If there is none, opens the first one with a notice. */
export function openLesson(lessons: readonly NamedStory[], slug: string, step = 0): Playground {
  const found = lessons.find(({ name }) => lessonSlug(name) === slug);
  const { name = '', text = '' } = found ?? lessons[0] ?? {};
  const lesson = new Lesson(parseScript(text), `lesson=${lessonSlug(name)}`);
  const place = lesson.positionAt(found === undefined ? 0 : step);
  const playground = new Playground(new StorySession(lesson.script), { lesson, place });
  if (found !== undefined) return playground;
  playground.notice = `There is no lesson "${slug}", so the first lesson is shown instead.`;
  return playground;
}

/** Opens an exercise. One without a `solution` needs the controls of the expert view. */
export function openGoal(goal: Goal, isExpert = false): Playground {
  const opening = { goal, isExpert: isExpert || goal.solution === undefined };
  return new Playground(StorySession.fromStory(goal.story), opening);
}

/** Opens the start of the same exercise or story, or else a fresh cluster with the same settings. */
export function openAgain({ goal, story, session, isExpert }: Playground): Playground {
  if (goal !== null) return openGoal(goal, isExpert);
  if (story !== null) return openStory(story, null);
  return openCluster(parseClusterSettings(session.script) ?? DEFAULT_CLUSTER, isExpert);
}

/** Starts a fresh cluster. */
export function openCluster(settings: ClusterSettings, isExpert = true): Playground {
  return new Playground(StorySession.fromStory(setupOf(settings)), { isExpert });
}

/** Starts free play at the current step of a lesson. */
export function openFreePlay({ session }: Playground): Playground {
  const [first, ...others] = session.executedItems().filter(({ kind }) => kind === 'command');
  const isWithoutBids = session.script[0]?.isWithoutBids && { isWithoutBids: true };
  if (first === undefined) return openCluster(DEFAULT_CLUSTER, false);
  return new Playground(new StorySession([{ ...first, ...isWithoutBids }, ...others]));
}

/** Opens a story after its first `itemCount` paragraphs and commands, or else at its start. */
function openStory(story: Story, itemCount: number | null): Playground {
  const session = new StorySession(story.script);
  if (itemCount === null) beginStory(session);
  else session.goTo(endOfItems(itemCount));
  return new Playground(session, { story, place: session.place, isExpert: true });
}

/** Opens a story at its harm, or else at its first violation, or else at its start. */
export async function openAtViolation(named: NamedStory, play?: Play): Promise<Playground> {
  const { session } = await replaySharedRun(parseScript(named.text), play);
  const harmEvent = session.harm?.event;
  const place = harmEvent
    ? session.positionOfEvent(session.events.indexOf(harmEvent))
    : firstViolation(session);
  if (place === null) return openStory(parseStory(named), null);
  const story = named.name === '' ? null : parseStory(named);
  return new Playground(session, { story, place, isExpert: true });
}

function parseStory({ name, text }: NamedStory): Story {
  return { name, hash: hashText(text), script: parseScript(text) };
}

async function openShared(
  text: string,
  play: Play | undefined,
  opening: (script: readonly ScriptItem[]) => Opening,
): Promise<Playground> {
  const { session, notice } = await replaySharedRun(parseScript(text), play);
  const playground = new Playground(session, opening(session.script));
  playground.notice = notice;
  return playground;
}

function openingOf(
  run: SavedRun,
  script: readonly ScriptItem[],
  stories: readonly NamedStory[],
): Opening {
  const { itemCount = script.length, momentIndex = Number.POSITIVE_INFINITY } = run;
  const goal = run.goal === null ? null : findNamed(GOALS, run.goal, 'exercise');
  const story = stories.find(({ name }) => name === run.storyName);
  const commandsAfterSetup = goal ? [...script.keys()].slice(parseScript(goal.story).length) : [];
  return {
    goal,
    story: story === undefined ? null : parseStory(story),
    isExpert: run.view === 'expert',
    hintsShown: run.hintsShown,
    place: { itemCount, momentIndex },
    moveStarts: (run.moveStarts ?? commandsAfterSetup).filter((start) => start < script.length),
    solutionMoveCount: run.solutionMoveCount ?? null,
  };
}

/** Returns the playground's place. It is a readable fragment if one opens the same state. */
export function placeOf(playground: Playground): Place {
  const { session, lesson, goal, story, hintsShown, isExpert } = playground;
  if (lesson !== null) {
    return { topic: lesson.fragment, content: `${lesson.fragment}:${playground.step}` };
  }
  const { moveStarts, solutionMoveCount } = playground.history.current;
  const settings = parseClusterSettings(session.script) ?? DEFAULT_CLUSTER;
  const run: SavedRun = {
    view: isExpert ? 'expert' : 'exercise',
    story: formatScript(session.script),
    goal: goal?.name ?? null,
    hintsShown,
    moveStarts,
    solutionMoveCount,
    ...session.place,
    storyName: story?.name ?? null,
    ...(story && { storyHash: story.hash }),
  };
  const topic = goal?.name ?? story?.name ?? setupOf({ ...settings, broken: null });
  const content = shortFragment(playground, run, settings) ?? run;
  // A solution gets a topic of its own, so that the browser's Back returns to the user's moves.
  return { topic: solutionMoveCount === null ? topic : `${topic}, solved`, content };
}

/** Returns a fragment such as `goal=orphan`, or null if none opens this state. */
function shortFragment(
  { session, goal, story, isExpert, isOffStory }: Playground,
  run: SavedRun,
  { broken }: ClusterSettings,
): string | null {
  const isUntouched = run.moveStarts?.length === 0 && run.solutionMoveCount === null;
  if (!isUntouched || run.hintsShown > 0 || isWithinCommand(session)) return null;
  if (story !== null) {
    const isNamed = isExpert && !isOffStory && isUrlName(story.name);
    return isNamed ? `at=${story.name}:${session.place.itemCount}` : null;
  }
  const setup = goal?.story ?? setupOf({ ...DEFAULT_CLUSTER, broken });
  if (session.hasNext || run.story !== formatScript(parseScript(setup))) return null;
  if (goal !== null) return `${isExpert ? 'goal' : 'exercise'}=${goal.name}`;
  if (broken !== null) return isExpert ? `break=${broken.name}` : null;
  return isExpert ? 'free' : 'play';
}

function setupOf(settings: ClusterSettings): string {
  return clusterSetupCommands(settings).join('\n');
}
