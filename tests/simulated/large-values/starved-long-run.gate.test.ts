/** A long run on a ring whose members are so slow that each slice looks like a failure. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createSmallRingFixture } from '@torc/sim/workloads/small-ring';

const SLICE_MS = 600;

test('a transaction that makes each of its leaders fail ends with an error, and is not restarted further', async () => {
  const { world, probe } = createSmallRingFixture(1, 'starved long run', {
    racks: ['a', 'b', 'c'],
    partitionBits: 1,
    unsharded: [0],
    cruelty: 0,
    engineScale: 16,
    always: ['tiny-slices', 'command-runs-long'],
  });
  await world.start();
  await world.pass(2000);
  for (const { clock, running } of world.members) {
    const { keyLocks } = running.node;
    const open = keyLocks.open.bind(keyLocks);
    keyLocks.open = (options) => {
      const lock = open(options);
      const run = lock.run.bind(lock);
      lock.run = (work) => {
        clock.compute(SLICE_MS);
        run(work);
      };
      return lock;
    };
  }
  const client = world.members[0]?.connectRaw() ?? assert.fail();
  const commands = ['MULTI', ...Array.from({ length: 40 }, () => 'INCR n'), `RPUSH l ${'x '.repeat(3000)}`, 'EXEC'];
  for (const command of commands) client.send(Buffer.from(`${command}\r\n`));
  await world.until(() => client.received.length === commands.length);
  assert.match(JSON.stringify(client.received.at(-1)), /UNKNOWN/);
  const runs = probe.counts.get('command: runs in slices');
  await world.pass(10_000);
  assert.equal(probe.counts.get('command: runs in slices'), runs);
});
