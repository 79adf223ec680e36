/**
 * The invariants: the rules that must hold in every run, even if messages are lost and servers
 * crash or are paused. Each file explains what its invariant checks, at which events, and which
 * paper describes it.
 *
 * To add an invariant, write such a file, give it a number in `numbers.ts`, and list it here.
 */

import { ADOPTS_ACCEPTED_VALUE } from './adopts-accepted-value.ts';
import { AGREEMENT } from './agreement.ts';
import { BOOKKEEPING } from './bookkeeping.ts';
import { CHAIN_ONLY_GROWS } from './chain-grows.ts';
import { CORRECT_REPLIES } from './correct-replies.ts';
import type { Invariant } from './invariant.ts';
import { LIVENESS } from './liveness.ts';
import { ONE_MASTER } from './one-master.ts';
import { SAME_EXECUTION_ORDER } from './one-order.ts';
import { SAME_STATE } from './one-state.ts';
import { ONE_VALUE_PER_ID } from './one-value.ts';
import { PROMISES_ONLY_GROW } from './promises.ts';
import { SAVE_BEFORE_SEND } from './save-first.ts';
import { STABILITY } from './stability.ts';
import { VALIDITY } from './validity.ts';

/** All invariants, in the order of their numbers. */
export const INVARIANTS: readonly Invariant[] = [
  AGREEMENT,
  STABILITY,
  VALIDITY,
  ONE_VALUE_PER_ID,
  PROMISES_ONLY_GROW,
  SAVE_BEFORE_SEND,
  CHAIN_ONLY_GROWS,
  ONE_MASTER,
  CORRECT_REPLIES,
  LIVENESS,
  SAME_STATE,
  ADOPTS_ACCEPTED_VALUE,
  SAME_EXECUTION_ORDER,
  BOOKKEEPING,
];

/** Returns the name of an invariant. Number 0 is `INVARIANT.noServerFails`. */
export function invariantName(number: number): string {
  return INVARIANTS.find((invariant) => invariant.number === number)?.name ?? 'fail-stop';
}

/** Returns what an invariant requires, in one sentence. */
export function sentenceOf(number: number): string {
  return INVARIANTS[number - 1]?.sentence ?? 'a server stops only when its disk fails';
}
