/** KEYS, DBSIZE and RANDOMKEY: commands about all keys of a database. */
import { Glob } from '@torc/base/glob';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { answerError } from '../render.ts';
import type { Row } from '../table/row.ts';
import { deferred, eachKey, LAST_POSITION } from './walk.ts';

/** Limits for the reply of KEYS, which is held in memory. A larger result is an error. */
const MAX_KEYS = 1_000_000;
const MAX_BYTES: number = 16 * 1024 * 1024;

const keys: Row = {
  name: 'keys',
  flags: ['readonly'],
  categories: ['keyspace', 'dangerous'],
  tips: ['request_policy:all_shards', 'nondeterministic_output_order'],
  since: '1.0.0',
  summary: 'Returns every key in the database that matches a pattern.',
  complexity: 'O(N)',
  syntax: 'pattern:pattern',
  ...deferred(async (call) => {
    const glob = new Glob(call.copy(1));
    // The keys are encoded as they are found, so that the last turn only copies bytes.
    const found = new ReplyBuffer();
    let [count, foundBytes] = [0, 0];
    const isTooMuch = (): boolean => count > MAX_KEYS || foundBytes > MAX_BYTES;
    const failed = await eachKey(call, {}, (bytes, start, end) => {
      if (!glob.isAll && !glob.matches(bytes, start, end)) return false;
      count += 1;
      foundBytes += end - start;
      if (!isTooMuch()) found.bulk(bytes, start, end);
      return isTooMuch();
    });
    if (isTooMuch()) return answerError(`ERR more than ${MAX_KEYS} keys or ${MAX_BYTES} bytes match: use SCAN`);
    if (failed !== undefined) return failed;
    return (reply) => {
      reply.array(count);
      reply.reserveValues(found.end);
      reply.append(found);
    };
  }),
};

const dbsize: Row = {
  name: 'dbsize',
  flags: ['readonly', 'fast'],
  group: 'server',
  categories: ['keyspace'],
  tips: ['request_policy:all_shards', 'response_policy:agg_sum'],
  since: '1.0.0',
  summary:
    'Counts the keys in the database. On a standalone node, the count may include keys that expired in the last few seconds. On a ring, counting scans all keys.',
  readsEngine: true,
  run(call): void {
    call.waitForAll();
    call.reply.integer(call.node.engine.valueCount(call.db));
  },
  comesAfterAll: true,
  /** Scans all keys, because the nodes' own counts include follower replicas and may be stale. */
  async onRing(call) {
    let count = 0;
    const counted = (): boolean => {
      count += 1;
      return false;
    };
    // Count all keys regardless of the user's ACL, as a standalone node does.
    const failed = await eachKey(call, {}, counted, () => true);
    return failed ?? ((reply) => reply.integer(count));
  },
};

/**
 * RANDOMKEY starts at a random hash position and then skips a random number of keys, up to this limit. Keys that share
 * a hash tag have the same position, so without skipping only the first of them could ever be returned.
 */
const MAX_PASSED = 16;

const randomkey: Row = {
  name: 'randomkey',
  flags: ['readonly'],
  tips: ['request_policy:all_shards', 'nondeterministic_output'],
  since: '1.0.0',
  summary: 'Returns a random key from the database.',
  // Keys are not chosen with equal probability, because that would require a full scan.
  ...deferred(async (call) => {
    const from = Math.floor(call.server.random() * (LAST_POSITION + 1));
    let passing = Math.floor(call.server.random() * MAX_PASSED);
    let found: Uint8Array | undefined;
    const visit = (bytes: Uint8Array, start: number, end: number): boolean => {
      found = bytes.slice(start, end);
      passing -= 1;
      return passing < 0;
    };
    let failed = await eachKey(call, { from }, visit);
    if (found === undefined) failed ??= await eachKey(call, {}, visit);
    return failed ?? ((reply) => reply.value(found ?? null));
  }),
};

export const KEYS_ROWS: readonly Row[] = [keys, dbsize, randomkey];
