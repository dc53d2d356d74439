/** Polls for a condition in another process until it holds or a deadline passes. */
import { setTimeout as sleep } from 'node:timers/promises';

/**
 * The minimum and maximum polling interval. The interval grows as the wait gets longer, so that polling does not slow
 * down the process being polled.
 */
const minPauseMs = 5;
const maxPauseMs = 100;

/** Resolves to the first result of `ask` that is neither `undefined` nor `false`. */
export async function until<T>(
  what: string,
  limitMs: number,
  ask: () => T | false | undefined | Promise<T | false | undefined>,
): Promise<T> {
  const beganMs = performance.now();
  for (;;) {
    const answer = await ask();
    if (answer !== undefined && answer !== false) return answer;
    const waitedMs = performance.now() - beganMs;
    if (waitedMs > limitMs) throw new Error(`${what}: not within ${limitMs} ms`);
    await sleep(Math.min(Math.max(waitedMs / 20, minPauseMs), maxPauseMs));
  }
}

/** Polls `read` until `accept` returns true for its result. A timeout error includes the last value read. */
export async function pollNumberUntil(
  what: string,
  limitMs: number,
  read: () => Promise<number>,
  accept: (value: number) => boolean,
): Promise<number> {
  let last: number | undefined;
  const ask = async (): Promise<number | undefined> => {
    last = await read();
    return accept(last) ? last : undefined;
  };
  return until(what, limitMs, ask).catch((error: unknown) => {
    throw new Error(`${what}: the last value was ${last}`, { cause: error });
  });
}
