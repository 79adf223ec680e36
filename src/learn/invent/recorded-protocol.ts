/**
 * Detects functions of a user's protocol that are not pure. The model checker calls one set of
 * functions for all servers and all schedules, in no particular order. Its verdict therefore means
 * nothing if a result depends on anything but the arguments, such as a module-level variable.
 */
import type { AcceptorMemory, Protocol } from './checker.ts';
import type { ProtocolFunctionName } from './own-protocol.ts';
import { memoryKey } from './scenarios.ts';

/** A call that has given two different results. The call and the results are text for the user. */
export interface Inconsistency {
  readonly functionName: ProtocolFunctionName;
  readonly call: string;
  readonly first: string;
  readonly second: string;
}

export interface RecordedCall {
  readonly functionName: ProtocolFunctionName;
  readonly args: readonly unknown[];
  /** The call's result as JSON, or `THROWS` if the function threw. */
  readonly answer: string;
}

/** The text that stands for the result of a call that threw. */
const THROWS = 'an error';

/** A protocol that calls the user's function once for each distinct input, and records the call. */
export class RecordedProtocol implements Protocol {
  readonly #protocol: Protocol;
  readonly #results = new Map<string, unknown>();
  #newCalls: RecordedCall[] = [];

  constructor(protocol: Protocol) {
    this.#protocol = protocol;
  }

  prepare(memory: AcceptorMemory, id: number): AcceptorMemory | null {
    return this.#call('prepare', `${id} ${memoryKey(memory)}`, [memory, id]);
  }

  accept(memory: AcceptorMemory, id: number, value: string): AcceptorMemory | null {
    return this.#call('accept', `${id} ${value} ${memoryKey(memory)}`, [memory, id, value]);
  }

  quorum(...args: Parameters<Protocol['quorum']>): number {
    return this.#call('quorum', args.join(), args);
  }

  propose(...args: Parameters<Protocol['propose']>): string {
    return this.#call('propose', JSON.stringify(args), args);
  }

  /**
   * Returns and clears the recorded calls, ordered so that repeating them is most likely to expose
   * hidden state. Errors and refusals (null results) come first, since earlier calls may have
   * caused them. Within each group, the newest call comes first.
   */
  takeNewCalls(): RecordedCall[] {
    const isErrorOrRefusal = ({ answer }: RecordedCall) => [THROWS, 'null'].includes(answer);
    const calls = this.#newCalls
      .toReversed()
      .sort((a, b) => Number(isErrorOrRefusal(b)) - Number(isErrorOrRefusal(a)));
    this.#newCalls = [];
    return calls;
  }

  #call<Result>(
    functionName: ProtocolFunctionName,
    argsKey: string,
    args: readonly unknown[],
  ): Result {
    const key = `${functionName} ${argsKey}`;
    const known = this.#results.get(key);
    if (known !== undefined) return known as Result;
    let resultText = THROWS;
    try {
      const result = Reflect.apply(this.#protocol[functionName], this.#protocol, args);
      resultText = JSON.stringify(result);
      this.#results.set(key, result);
      return result;
    } finally {
      this.#newCalls.push({ functionName, args, answer: resultText });
    }
  }
}

/** Repeats a recorded call on `protocol`. Returns null if the result is the same. */
export function repeatCall(protocol: Protocol, recorded: RecordedCall): Inconsistency | null {
  const { functionName, args, answer } = recorded;
  let second: string;
  try {
    second = JSON.stringify(Reflect.apply(protocol[functionName], protocol, args));
  } catch {
    second = THROWS;
  }
  if (second === answer) return null;
  const call = `${functionName}(${args.map((arg) => JSON.stringify(arg)).join(', ')})`;
  return { functionName, call, first: answer, second };
}
