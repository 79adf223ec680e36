/**
 * Imported for its side effects: registers the messages, trace events and terminal texts of all
 * optional features (clients, heartbeats, EPaxos, the key-value store and rejoining).
 */
import '../layers/clients/messages.ts';
import '../heartbeat-strategy.ts';
import './epaxos-text.ts';
import './store-text.ts';
import '../layers/lost-disk/rejoin-strategy.ts';
