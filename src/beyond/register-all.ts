/**
 * Imported for its side effects: registers the messages, saved links, trace events and terminal
 * texts of all optional features (clients, heartbeats, EPaxos, the key-value store and rejoining).
 */
import '../client/messages.ts';
import '../heartbeat-strategy.ts';
import './kept-links.ts';
import './leaderless/terminal-text.ts';
import './store/terminal-text.ts';
import '../trouble/rejoin-strategy.ts';
