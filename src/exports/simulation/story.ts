/** Compatibility entry point: the story classes of version 1.1, with a method per request type. */
import type { Uid } from '../../composable-paxos.ts';
import { StoryActions as CurrentStoryActions } from '../../learn/simulation/story/actions.ts';
import { changeIn } from '../../learn/simulation/story/grammar.ts';
import { StoryTeller as CurrentStoryTeller } from '../../learn/simulation/story/story.ts';
import { valueIn } from '../../learn/simulation/story/text.ts';
import type { Constructor } from '../../replicated-value.ts';

export * from '../../learn/simulation/story/story.ts';

function WithRequestMethods<TBase extends Constructor<CurrentStoryActions>>(Base: TBase) {
  return class extends Base {
    request(uid: Uid, client: string, text: string): void {
      this.ask(uid, client, { type: 'request', value: valueIn(text) });
    }

    read(uid: Uid, client: string, locally: string): void {
      this.ask(uid, client, { type: 'read', isLocal: locally !== '' });
    }

    query(uid: Uid, client: string, text: string): void {
      this.ask(uid, client, { type: 'query', query: valueIn(text), isLocal: false });
    }

    quorumQuery(uid: Uid, client: string, text: string): void {
      this.ask(uid, client, { type: 'quorum_query', query: valueIn(text) });
    }

    transfer(uid: Uid, client: string, to: Uid): void {
      this.ask(uid, client, { type: 'transfer', to });
    }

    change(uid: Uid, client: string, text: string): void {
      this.ask(uid, client, { type: 'change', ...changeIn(text) });
    }
  };
}

export class StoryActions extends WithRequestMethods(CurrentStoryActions) {}
export class StoryTeller extends WithRequestMethods(CurrentStoryTeller) {}
