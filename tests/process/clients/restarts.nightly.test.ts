/** The same as `restarts.extended.test.ts`, with repeated kills, five nodes and both layouts. */
import { test } from 'node:test';
import { checkRestarts, skipUnlessInstalled } from './restarts.ts';

const options = { skip: skipUnlessInstalled, timeout: 600_000 };

test('Java and PHP clients stay correct through a rolling restart and repeated kills, on three nodes', options, () =>
  checkRestarts({ nodeCount: 3, layout: 'sharded', killCount: 4 }),
);

test('Java and PHP clients stay correct through a rolling restart and repeated kills, on five nodes', options, () =>
  checkRestarts({ nodeCount: 5, layout: 'unsharded', killCount: 4 }),
);
