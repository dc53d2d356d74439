/**
 * Tests the example in `docs/using/locks-and-counters.md`, where the majority grants a lock while node a3 is isolated.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Level } from '@torc/base/consistency-level';
import { LWW_DB, nodesInDc, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';

const page = readFileSync(new URL('../../../docs/using/locks-and-counters.md', import.meta.url), 'utf8');

/** The rows of the page's table: the level of the `DEL`, its reply, and what becomes of the lock. */
const rows = [...page.matchAll(/^\| `(\w+)`[^|]* \| `(0|UNAVAILABLE)` \| (deleted|kept) \|$/gm)];

test('the documentation lists the outcome of releasing a lock on an isolated node at three levels', () => {
  assert.deepEqual(
    rows.map(([, level]) => level),
    ['quorum', 'sloppy', 'one'],
  );
});

for (const [, level = '', reply, fate] of rows) {
  test(`an isolated node answers ${reply} to a DEL of a lock at level ${level}, and after healing it is ${fate}`, async () => {
    const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'locks', members: nodesInDc('a', 3) });
    await cluster.write('a1', 'other', 'v', 'all');
    const cut = cluster.cutOff('a3');
    await cluster.world.pass(3000);
    const acquire = { kind: 'compare-and-set', db: LWW_DB, key: 'lock', value: 'owner', isPlain: false } as const;
    assert.equal(
      (await cluster.world.settle(cluster.sim('a1').ask({ ...acquire, level: 'strict' }))).outcome,
      'applied',
    );
    await cluster.world.pass(100);
    assert.deepEqual(cluster.storedValues('a3', 'lock'), []);
    const { outcome, code } = await cluster.write('a3', 'lock', undefined, level as Level);
    assert.equal(code ?? outcome, reply === '0' ? 'applied' : 'UNAVAILABLE');
    cut.heal();
    await cluster.world.until(() => cluster.node('a3').leaders.hintCount === 0);
    assert.deepEqual(valuesOf(await cluster.read('a1', 'lock', 'strict')), fate === 'kept' ? ['owner'] : []);
  });
}
