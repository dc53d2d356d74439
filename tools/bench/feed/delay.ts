/** Measures the time from the reply to a write until a reader learns of its key. */
import { setTimeout } from 'node:timers/promises';
import { keyNameOf, type LoadConnection } from '../load/load-connection.ts';
import { percentile } from '../statistics.ts';

/** Calls `onKey` for each changed key with the prefix. Resolves when it is listening, to a function that ends it. */
export type Follower = (prefix: string, onKey: (key: string) => void) => Promise<() => Promise<void> | void>;

/** The other loads write lower keys, and these share their first nine characters. */
const FIRST_KEY = 10_000_000;
const PAUSE_MS = 3;
const LAST_KEY_WITHIN_MS = 1000;

/** A key that arrives before its reply has a delay of 0. */
export async function timeDelays(
  writer: LoadConnection,
  follow: Follower,
  seconds: number,
): Promise<{ medianMs: number; p99Ms: number }> {
  const [repliedMs, seenMs] = [new Map<string, number>(), new Map<string, number>()];
  const stop = await follow(keyNameOf(FIRST_KEY).slice(0, 9), (key) => seenMs.set(key, performance.now()));
  for (let key = FIRST_KEY, endMs = performance.now() + 1000 * seconds; performance.now() < endMs; key += 1) {
    await writer.exchange('SET', [key]);
    repliedMs.set(keyNameOf(key), performance.now());
    await setTimeout(PAUSE_MS);
  }
  await setTimeout(LAST_KEY_WITHIN_MS);
  await stop();
  const delaysMs = [...repliedMs].map(([key, atMs]) => Math.max(0, (seenMs.get(key) ?? Infinity) - atMs));
  if (delaysMs.includes(Infinity)) throw new Error('the reader has missed a key');
  return { medianMs: percentile(delaysMs, 0.5), p99Ms: percentile(delaysMs, 0.99) };
}
