/** Tests `torc converge`, `verify` and `repair` on a ring of processes, with one node killed and one record lost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eraseKeyFromDisk } from '@torc/testkit/processes/erase-key-from-disk';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

test('torc converge waits for a lagging node; torc verify finds a lost key, and torc repair restores it', {
  timeout: 480_000,
}, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded' });
  const run = (line: string, code: number): Promise<string> =>
    ring.run(line, code, ring.node(1)).then(({ text, err }) => text + err);
  const third = ring.node(3);
  assert.match(await run('torc converge --wait', 0), /^converged/);

  await third.kill();
  await run('for key in a b c; do until torc put $key 1 --level strict; do sleep 0.2; done; done', 0);
  assert.match(await run('torc status', 1), /n3 +down .* 256 replicas, 3\+ writes/);
  assert.match(await run('torc converge --timeout 0.5', 1), /256 replicas behind by at least 3 writes, waiting for n3/);
  assert.match(await run('torc verify', 1), /not fully compared: 256, because n3 did not participate/);
  await third.restart();
  const nothing = { pending: 0, behind: 0, leaderless: 0, hints: 0, missedWrites: 0, absent: [] };
  assert.deepEqual(JSON.parse(await run('torc converge --wait --json 2>progress', 0)), { converged: true, ...nothing });
  assert.match(await run(`torc get c --level one --port ${third.port}`, 0), /^1/);

  assert.equal(await third.stop(), 0);
  await eraseKeyFromDisk(third.folder, 'b');
  await third.restart();
  await run('torc converge --wait', 0);
  for (const _ of ['it changes nothing', 'so the second one finds the same']) {
    assert.match(await run('torc verify', 1), /db 0 "b": missing on n3\n(.*\n)*Partitions that differ: 1\./);
  }
  assert.match(
    await run('torc repair --wait', 0),
    /256 of 256 partitions are identical on all replicas, 1 after a repair/,
  );
  assert.match(await run(`torc get b --level one --port ${third.port}`, 0), /^1/);
  assert.deepEqual(JSON.parse(await run('torc verify --json 2>progress', 0)), {
    equal: 256,
    repaired: 0,
    differ: 0,
    unknown: 0,
    partitions: [],
  });
  assert.match(await run('torc repair', 0), /^The repair of \d+ partitions has started/);
});
