/** Tests a machine that holds a seat for ten minutes. It has a bug. */
import { simulateMachine } from 'multi-paxos-example/testing';

const machine = {
  initial: { owner: '', untilMs: 0 },
  apply(seat: { owner: string; untilMs: number }, name: string) {
    if (Date.now() < seat.untilMs) return { state: seat, result: false };
    return { state: { owner: name, untilMs: Date.now() + 600_000 }, result: true };
  },
};

console.log(simulateMachine(machine, { command: (below) => (below(2) === 0 ? 'plum' : 'pear') }));
