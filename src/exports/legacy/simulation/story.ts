/**
 * Compatibility entry point: the story classes of version 1.1, with a method per request type.
 *
 * A story is a script of simulator commands. Each method sends one request from a simulated client
 * to the server `uid`.
 */
import type { Uid } from '../../../composable-paxos.ts';
import { StoryActions as CurrentStoryActions } from '../../../learn/simulation/story/actions.ts';
import { unescapeStoryValue } from '../../../learn/simulation/story/escaping.ts';
import { parseMembersChange } from '../../../learn/simulation/story/grammar.ts';
import { StoryInterpreter } from '../../../learn/simulation/story/story.ts';
import type { Constructor } from '../../../replicated-value.ts';

export * from '../../../learn/simulation/story/story.ts';

function WithRequestMethods<TBase extends Constructor<CurrentStoryActions>>(Base: TBase) {
  return class extends Base {
    /** Asks the server to set the replicated value to `text`. */
    request(uid: Uid, client: string, text: string): void {
      this.sendRequest(uid, client, { type: 'request', value: unescapeStoryValue(text) });
    }

    /** Sends a read. If `locally` is not empty, the read is local and may be stale. */
    read(uid: Uid, client: string, locally: string): void {
      this.sendRequest(uid, client, { type: 'read', isLocal: locally !== '' });
    }

    /** Sends a query of the key-value store, such as `get KEY`. */
    query(uid: Uid, client: string, text: string): void {
      this.sendRequest(uid, client, {
        type: 'query',
        query: unescapeStoryValue(text),
        isLocal: false,
      });
    }

    /** Sends a query of the key-value store as a quorum read. */
    quorumQuery(uid: Uid, client: string, text: string): void {
      this.sendRequest(uid, client, { type: 'quorum_query', query: unescapeStoryValue(text) });
    }

    /** Asks that the server `to` become master. */
    transfer(uid: Uid, client: string, to: Uid): void {
      this.sendRequest(uid, client, { type: 'transfer', to });
    }

    /** Requests the membership change that `text` describes. */
    change(uid: Uid, client: string, text: string): void {
      this.sendRequest(uid, client, { type: 'change', ...parseMembersChange(text) });
    }
  };
}

/** The actions that a story's commands perform on the simulated cluster. */
export class StoryActions extends WithRequestMethods(CurrentStoryActions) {}
/** Executes a story's commands. This is the name that `StoryInterpreter` had in version 1.1. */
export class StoryTeller extends WithRequestMethods(StoryInterpreter) {}
export type {
  /** @deprecated Use `StoryResult`. */
  StoryResult as Told,
} from '../../../learn/simulation/story/story.ts';
export {
  /** @deprecated Use `executeStory`. */
  executeStory as tellStory,
} from '../../../learn/simulation/story/story.ts';
