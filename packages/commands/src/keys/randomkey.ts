/** RANDOMKEY: a key near a random position. */
import type { Row } from '../table/row.ts';
import { deferred, eachKey, LAST_POSITION } from './walk.ts';

/** From the random position so many keys are passed over, or fewer: keys that share a tag share a position. */
const MOST_PASSED = 16;

export const randomkey: Row = {
  name: 'randomkey',
  flags: ['readonly'],
  tips: ['request_policy:all_shards', 'nondeterministic_output'],
  since: '1.0.0',
  summary: 'Returns a random key of the bucket.',
  // Keys are not equally likely: that would take a look at all of them.
  ...deferred(async (session) => {
    const from = Math.floor(session.info.random() * (LAST_POSITION + 1));
    let passing = Math.floor(session.info.random() * MOST_PASSED);
    let found: Uint8Array | undefined;
    const visit = (bytes: Uint8Array, start: number, end: number): boolean => {
      found = bytes.slice(start, end);
      passing -= 1;
      return passing < 0;
    };
    let failed = await eachKey(session, { from }, visit);
    if (found === undefined) failed ??= await eachKey(session, {}, visit);
    return failed ?? ((reply) => reply.value(found ?? null));
  }),
};
