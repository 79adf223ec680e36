/** Runs the explorer to completion. */
import {
  type Exploration,
  Explorer,
  type ExplorerOptions,
} from '../../src/simulator/explorer/explorer.ts';

export function explore(options: ExplorerOptions): Exploration {
  const exploration = new Explorer(options).explore();
  let step = exploration.next();
  while (step.done !== true) step = exploration.next();
  return step.value;
}
