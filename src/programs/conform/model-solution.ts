/** The model solution of "Build it" as a program. `model-server.ts` does the work. */
import { createInterface } from 'node:readline';
import { createModelSolution } from '../../learn/conformance/model-server.ts';

const answer = createModelSolution();
createInterface({ input: process.stdin }).on('line', (line) => console.log(answer(line)));
