/** Describes the state of the expert view for its URL. */
import { hashText } from '../../../simulator/world/random.ts';
import { clusterSetupCommands, DEFAULT_CLUSTER } from '../cluster-settings.ts';
import { formatScript, parseScript } from '../script.ts';
import { isUrlName, type Place } from '../share.ts';
import type { ExpertState } from './expert-state.ts';

/** Returns the view's place. It is a readable fragment as long as the user has made no move. */
export function expertPlace(app: ExpertState): Place {
  const { session, hintsShown } = app;
  const goal = app.goal?.name ?? null;
  const storyName = app.story?.name ?? null;
  const story = formatScript(session.script);
  const cluster = clusterSetupCommands(app.choice).join(', ');
  return {
    topic: `expert view: ${goal ?? ''}, ${storyName ?? ''}, ${cluster}`,
    content: shortFragment(app, story) ?? {
      view: 'expert',
      story,
      goal,
      hintsShown,
      storyName,
      ...(app.story === null ? {} : { storyHash: hashText(app.story.text) }),
      ...session.place,
    },
  };
}

/** Returns a fragment such as `goal=orphan`, or null if none opens this state. */
function shortFragment(app: ExpertState, scriptText: string): string | null {
  const { session, story, goal, hintsShown } = app;
  if (session.moment !== session.steps.at(-1)?.moments.at(-1)) return null; // within a command
  if (story !== null) {
    const isNamed = !app.isOffStory && isUrlName(story.name);
    return isNamed ? `at=${story.name}:${session.place.itemCount}` : null;
  }
  const setup = goal?.story ?? clusterSetupCommands(DEFAULT_CLUSTER).join('\n');
  if (session.hasNext || scriptText !== formatScript(parseScript(setup))) return null;
  if (goal === null) return 'free';
  return hintsShown === 0 ? `goal=${goal.name}` : null;
}
