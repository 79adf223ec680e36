/**
 * Imported for its side effects: registers the messages, events and terminal texts of all parts.
 */
import '../client/messages.ts';
import './leaderless/terminal-text.ts';
import './store/terminal-text.ts';
import '../trouble/rejoin-strategy.ts';
