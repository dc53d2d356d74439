/** KEYS pattern: every key that matches; SCAN is the better way. */
import { answerError } from '../render.ts';
import { Glob } from '@torc/base/glob';
import type { Row } from '../table/row.ts';
import { deferred, eachKey } from './walk.ts';

/** An answer that would be longer is refused: it is held in memory as a whole. */
const MOST_KEYS = 1_000_000;
const MOST_BYTES: number = 16 * 1024 * 1024;

export const keys: Row = {
  name: 'keys',
  flags: ['readonly'],
  categories: ['keyspace', 'dangerous'],
  tips: ['request_policy:all_shards', 'nondeterministic_output_order'],
  since: '1.0.0',
  summary: 'Returns every key of the bucket that matches a pattern.',
  complexity: 'O(N)',
  syntax: 'pattern:pattern',
  ...deferred(async (session) => {
    const glob = new Glob(session.copy(1));
    const found: Uint8Array[] = [];
    let foundBytes = 0;
    const isTooMuch = (): boolean => found.length > MOST_KEYS || foundBytes > MOST_BYTES;
    const failed = await eachKey(session, {}, (bytes, start, end) => {
      if (!glob.isAll && !glob.matches(bytes, start, end)) return false;
      found.push(bytes.slice(start, end));
      foundBytes += end - start;
      return isTooMuch();
    });
    if (isTooMuch()) return answerError(`ERR more than ${MOST_KEYS} keys or ${MOST_BYTES} bytes match: use SCAN`);
    return failed ?? ((reply) => reply.value(found));
  }),
};
