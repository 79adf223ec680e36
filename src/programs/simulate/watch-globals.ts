/**
 * Imported for its side effect: makes JavaScript's timers, clocks and random numbers report a call
 * by a layer. They work as before.
 */
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import timers from 'node:timers';
import { intervals, type Slip, warnIfCalledByLayer } from './layer-warnings.ts';

const TIMERS = ['setTimeout', 'setInterval', 'setImmediate'];

watch('real timer', '', globalThis, ...TIMERS, 'queueMicrotask');
watch('real timer', '', timers, ...TIMERS);
watch('real timer', 'process.', process, 'nextTick');
watch('real timer', 'AbortSignal.', AbortSignal, 'timeout');
watch('real clock', 'Date.', Date, 'now');
watch('real clock', '', globalThis, 'Date');
Date.prototype.constructor = Date;
watch('real clock', 'performance.', performance, 'now');
watch('real clock', 'process.hrtime.', process.hrtime, 'bigint');
watch('real clock', 'process.', process, 'hrtime', 'uptime');
watch('randomness', 'Math.', Math, 'random');
watch('randomness', 'crypto.', globalThis.crypto, 'randomUUID', 'getRandomValues');
watch('randomness', 'crypto.', crypto, 'randomUUID', 'randomInt', 'randomBytes', 'randomFillSync');
syncBuiltinESMExports(); // for `import { randomInt } from 'node:crypto'`

/** Replaces functions of `owner`. A warning puts `prefix` before a function's name. */
function watch(slip: Slip, prefix: string, owner: object, ...names: readonly string[]): void {
  for (const name of names) {
    const traps: Required<Pick<ProxyHandler<FunctionConstructor>, 'apply' | 'construct'>> = {
      apply(original, self, args) {
        warnIfCalledByLayer(slip, `calls ${prefix}${name}`, traps.apply);
        const result = Reflect.apply(original, self, args);
        if (name === 'setInterval') intervals.push(result);
        return result;
      },
      construct(original, args, target) {
        // `new Date(ms)` reads no clock.
        if (args.length === 0) warnIfCalledByLayer(slip, `calls new ${name}()`, traps.construct);
        return Reflect.construct(original, args, target);
      },
    };
    Reflect.set(owner, name, new Proxy(Reflect.get(owner, name), traps));
  }
}
