/** Compatibility entry point: the story classes of version 1.1, with a method per request type. */
import type { Uid } from '../../composable-paxos.ts';
import { StoryActions as CurrentStoryActions } from '../../learn/simulation/story/actions.ts';
import { changeIn } from '../../learn/simulation/story/grammar.ts';
import { StoryTeller as CurrentStoryTeller } from '../../learn/simulation/story/story.ts';
import { valueIn } from '../../learn/simulation/story/text.ts';
import type { Constructor } from '../../replicated-value.ts';

export * from '../../learn/simulation/story/story.ts';

function Asking<TBase extends Constructor<CurrentStoryActions>>(Base: TBase) {
  return class extends Base {
    request(uid: Uid, client: string, written: string): void {
      this.ask(uid, client, { type: 'request', value: valueIn(written) });
    }

    read(uid: Uid, client: string, locally: string): void {
      this.ask(uid, client, { type: 'read', isLocal: locally !== '' });
    }

    query(uid: Uid, client: string, written: string): void {
      this.ask(uid, client, { type: 'query', query: valueIn(written), isLocal: false });
    }

    quorumQuery(uid: Uid, client: string, written: string): void {
      this.ask(uid, client, { type: 'quorum_query', query: valueIn(written) });
    }

    transfer(uid: Uid, client: string, to: Uid): void {
      this.ask(uid, client, { type: 'transfer', to });
    }

    change(uid: Uid, client: string, words: string): void {
      this.ask(uid, client, { type: 'change', ...changeIn(words) });
    }
  };
}

export class StoryActions extends Asking(CurrentStoryActions) {}
export class StoryTeller extends Asking(CurrentStoryTeller) {}
