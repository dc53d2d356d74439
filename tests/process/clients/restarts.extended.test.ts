/** Caches of Lettuce and Redisson, and Sentinel clients of Jedis, Redisson and Predis, while nodes restart. */
import { test } from 'node:test';
import { checkRestarts, skipUnlessInstalled } from './restarts.ts';

const options = { skip: skipUnlessInstalled, timeout: 600_000 };

test('Java and PHP clients stay correct through a rolling restart and a kill, on three nodes', options, () =>
  checkRestarts({ nodeCount: 3, layout: 'unsharded', killCount: 1 }),
);
