/**
 * Compatibility entry point: the story classes of version 1.1, with a method per request type.
 *
 * A story is a script of simulator commands. Each method sends one request from a simulated client
 * to the server `uid`.
 */
import type { Uid } from '../../composable-paxos.ts';
import { StoryActions as CurrentStoryActions } from '../../learn/simulation/story/actions.ts';
import { unescapeStoryValue } from '../../learn/simulation/story/escaping.ts';
import { parseMembersChange } from '../../learn/simulation/story/grammar.ts';
import { StoryInterpreter as CurrentStoryTeller } from '../../learn/simulation/story/story.ts';
import type { Constructor } from '../../replicated-value.ts';

export * from '../../learn/simulation/story/story.ts';

function WithRequestMethods<TBase extends Constructor<CurrentStoryActions>>(Base: TBase) {
  return class extends Base {
    request(uid: Uid, client: string, text: string): void {
      this.sendRequest(uid, client, { type: 'request', value: unescapeStoryValue(text) });
    }

    /** Sends a read. If `locally` is not empty, the read is local and may be stale. */
    read(uid: Uid, client: string, locally: string): void {
      this.sendRequest(uid, client, { type: 'read', isLocal: locally !== '' });
    }

    query(uid: Uid, client: string, text: string): void {
      this.sendRequest(uid, client, {
        type: 'query',
        query: unescapeStoryValue(text),
        isLocal: false,
      });
    }

    quorumQuery(uid: Uid, client: string, text: string): void {
      this.sendRequest(uid, client, { type: 'quorum_query', query: unescapeStoryValue(text) });
    }

    transfer(uid: Uid, client: string, to: Uid): void {
      this.sendRequest(uid, client, { type: 'transfer', to });
    }

    change(uid: Uid, client: string, text: string): void {
      this.sendRequest(uid, client, { type: 'change', ...parseMembersChange(text) });
    }
  };
}

export class StoryActions extends WithRequestMethods(CurrentStoryActions) {}
export class StoryTeller extends WithRequestMethods(CurrentStoryTeller) {}
export type {
  /** @deprecated Use `StoryResult`. */
  StoryResult as Told,
} from '../../learn/simulation/story/story.ts';
export {
  /** @deprecated Use `executeStory`. */
  executeStory as tellStory,
} from '../../learn/simulation/story/story.ts';
