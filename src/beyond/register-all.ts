/**
 * Imported for its side effects: registers the messages, events and terminal texts of all parts.
 */
import '../client/messages.ts';
import './leaderless/words.ts';
import './store/words.ts';
import '../trouble/rejoin-strategy.ts';
