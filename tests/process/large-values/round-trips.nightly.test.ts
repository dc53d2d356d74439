/** Like `round-trips.extended.test.ts`, with more types and the slower ways in which data moves. */
import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import {
  assertHasValue,
  COMMANDS_BY_TYPE,
  defineRoundTripTests,
  LargeValueScenario,
  OWN_COPY,
  run,
  VALUE,
} from './round-trips.ts';

describe('16 MiB values and elements', { skip: skipUnlessTorc }, () => {
  const world = new LargeValueScenario(Object.keys(COMMANDS_BY_TYPE));
  defineRoundTripTests(world);

  test('a JSON Lines export is imported', async () => {
    await world.ring.run('torc export keys.jsonl');
    await world.assertLoads('torc import keys.jsonl');
  });

  test('a ring restores its backup and imports its export', async () => {
    for (const line of ['torc backup restore backups', 'torc import keys.rdb']) {
      await run(world.ring.node(2), ['FLUSHALL']);
      await world.ring.run(line);
      await world.assertStored(world.ring.node(2));
    }
  });

  test('a lost disk is rebuilt from tables, and the replicas are then equal', async () => {
    await world.ring.run('torc compact');
    const lost = world.ring.node(3);
    await lost.stop();
    await rm(lost.folder, { recursive: true });
    await lost.restart();
    await waitUntilReplicasCaughtUp(world.ring.nodes);
    await world.assertStored(lost, OWN_COPY);
    await world.ring.run('torc verify');
  });

  test('the database changes its layout', async () => {
    await world.ring.run('torc db shard 0');
    await world.assertStored(world.ring.node(1));
  });

  test('a member of a sorted set is stored twice, so a ring accepts 10 MiB and rejects 16 MiB', async () => {
    const [node, member] = [world.ring.node(1), VALUE.subarray(0, 10 * 1024 * 1024)];
    await assert.rejects(run(node, ['ZADD', 'zset', '1', VALUE]), /may change at most.*nothing was written/);
    assert.equal(await run(node, ['ZADD', 'zset', '1', member], ['ZRANK', 'zset', member]), 0);
  });

  test('a concurrent value is rejected if the siblings would exceed their limit, and the first stays', async () => {
    const [node, select] = [world.ring.node(1), ['SELECT', '2'] as [string, string]];
    await run(
      node,
      select,
      ['TORC.PUT', 'siblings', VALUE, 'CONTEXT', '01'],
      ['TORC.PUT', 'siblings', 'small', 'CONTEXT', '01'],
    );
    await assert.rejects(run(node, select, ['TORC.PUT', 'siblings', VALUE, 'CONTEXT', '01']), /SIBLINGS/);
    assertHasValue(await run(node, select, ['TORC.GET', 'siblings']), 'siblings');
  });
});
