/** Times searches from one client, and sends the `FT.*` commands that they need. */
import assert from 'node:assert/strict';
import { seededRandom } from '@torc/base/distributions/random';
import type { RawRespClient } from '@torc/testkit/clients/raw-client';
import { type Reply, replyToText } from '@torc/testkit/clients/reply-reader';
import { latencyResult, type Result } from './result.ts';

const MIN_SEARCHES = 10;
export const QUERY_SEED = -1;

/** Only `send` is timed. */
export interface Search<Query, Answer> {
  draw(random: () => number): Query;
  send(query: Query): Promise<Answer>;
  check?(answer: Answer, query: Query, turn: number): void;
}

/** Every call draws the same random numbers, so that all servers get the same queries in the same order. */
export async function timeSearches<Query, Answer>(seconds: number, search: Search<Query, Answer>): Promise<Result> {
  const [random, timesMs] = [seededRandom(QUERY_SEED), [] as number[]];
  for (let endMs = Infinity; timesMs.length < MIN_SEARCHES || performance.now() < endMs;) {
    const [query, beganMs] = [search.draw(random), performance.now()];
    const answer = await search.send(query);
    timesMs.push(performance.now() - beganMs);
    search.check?.(answer, query, timesMs.length - 1);
    if (timesMs.length === 1) endMs = performance.now() + 1000 * seconds;
  }
  return latencyResult(timesMs);
}

export async function createIndex(client: RawRespClient, definition: string): Promise<void> {
  assert.equal(replyToText(await client.command('FT.CREATE', ...definition.split(' '))), 'OK');
}

/** Resolves to the reply of `FT.SEARCH` without its leading count. */
export async function ftSearch(client: RawRespClient, ...words: readonly (string | Uint8Array)[]): Promise<Reply[]> {
  const reply = await client.command('FT.SEARCH', ...words);
  if (!Array.isArray(reply)) assert.fail(replyToText(reply));
  return reply.slice(1);
}
