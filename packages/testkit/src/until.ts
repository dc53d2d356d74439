/** Waiting for what another process does: asks again and again, and gives up at a deadline with what it saw last. */
import { setTimeout as sleep } from 'node:timers/promises';

/** Pauses grow with the wait, so that asking does not slow down the process that is waited for. */
const leastPauseMs = 5;
const mostPauseMs = 100;

/** The first answer that `ask` gives other than undefined. */
export async function until<T>(
  what: string,
  limitMs: number,
  ask: () => T | undefined | Promise<T | undefined>,
): Promise<T> {
  const beganMs = performance.now();
  for (;;) {
    const answer = await ask();
    if (answer !== undefined) return answer;
    const waitedMs = performance.now() - beganMs;
    if (waitedMs > limitMs) throw new Error(`${what}: not within ${limitMs} ms`);
    await sleep(Math.min(Math.max(waitedMs / 20, leastPauseMs), mostPauseMs));
  }
}

/** Until `read` answers a number that `accept` takes; an error names the number it answered last. */
export async function untilNumber(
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
    throw new Error(`${what}: it was ${last} at last`, { cause: error });
  });
}
