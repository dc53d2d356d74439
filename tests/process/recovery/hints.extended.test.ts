/**
 * Tests `torc hints`, the age limit of hints, and the time up to which tombstones may be purged. Two of the ring's
 * three members are temporarily down.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fetchTorcProcessStatus, TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

test('without a majority, torc hints lists hints, and writes fail once a hint is older than --hint-age', {
  timeout: 240_000,
}, async () => {
  await using ring = await TorcRing.start({
    flags: ['--partitions', '64', '--hint-age', '1s', '--tombstone-grace', '1s', '--without-majority', 'serve'],
  });
  const run = (line: string, code: number): Promise<string> =>
    ring.run(line, code, ring.node(3)).then(({ text, err }) => text + err);
  const [first, second] = [ring.node(1), ring.node(2)];
  await waitUntilReplicasCaughtUp(ring.nodes);
  await run('until torc status; do sleep 0.5; done', 0);
  assert.equal(await run('torc hints', 0), 'No member holds a hint.\n');

  await Promise.all([first.stop(), second.stop()]);
  await run('torc put greeting hello', 0);
  const writtenMs = Date.now();
  assert.match(
    await run('sleep 1.1; torc hints', 1),
    /^n3 +a majority +1 +1 +\d+ B +\d+ s\nThe hints of n1 are not known/m,
  );
  assert.match(await run('torc put greeting late', 1), /--hint-age.*nothing was written/);
  await run("until torc status | grep 'n1 has been unreachable for'; do sleep 0.5; done", 0);
  await run(`torc status --json | jq -e '.ring.horizonMs <= ${writtenMs}'`, 0);

  await Promise.all([first.restart(), second.restart()]);
  await until('the horizon passes the write', 120_000, async () => {
    const status = await fetchTorcProcessStatus(ring.node(3));
    return (status.ring?.horizonMs ?? 0) > writtenMs;
  });
  await run(`until torc status --json | jq -e '.ring.horizonMs > ${writtenMs}'; do sleep 0.5; done`, 0);
  await run("until torc hints --json | jq -e '.hints == [] and .unknown == []'; do sleep 0.5; done", 0);
  assert.match(await run(`torc get greeting --level strict --port ${first.port}`, 0), /^hello/);
});
