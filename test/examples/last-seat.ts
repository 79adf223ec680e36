/** Books the last seat on a flight. Arguments: the node's name, and a customer. */
import { startNode } from 'multi-paxos-example';

const [uid = 'A', customer = 'plum'] = process.argv.slice(2);

const node = await startNode({
  uid,
  cluster: { A: '127.0.0.1:4001', B: '127.0.0.1:4002', C: '127.0.0.1:4003' },
  stateDirectory: 'state/flight',
  machine: {
    initial: { owner: null as string | null },
    apply: (seat, name: string) => {
      const owner = seat.owner ?? name;
      return { state: { owner }, result: owner === name };
    },
  },
});

console.log(`${uid} asks for the seat for ${customer}`);
const isBooked = await node.propose(customer, { timeoutMs: Number.POSITIVE_INFINITY });
const { owner } = await node.read();
console.log(isBooked ? `${customer} has the seat` : `sorry, ${customer}: ${owner} has the seat`);
