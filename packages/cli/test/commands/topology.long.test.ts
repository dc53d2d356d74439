/** `torc topology` on a ring that loses a data directory, and then permanently loses two of its three voters. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

test('torc topology lists past changes, and recovers from a lost majority of voters only with --accept-loss', {
  timeout: 480_000,
}, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded' });
  const run = (line: string, code: number): Promise<string> =>
    ring.run(line, code, ring.node(3)).then(({ text, err }) => text + err);
  const historyWith = (words: string): Promise<string> =>
    run(`until torc topology history | grep '${words}' >/dev/null; do sleep 0.5; done; torc topology history`, 0);
  const [first, second] = [ring.node(1), ring.node(2)];
  assert.match(
    await historyWith('take over'),
    /Voters: n1, n2, n3\.\n.*\n *\d+ +20[\d :-]+ n1 +the voters take over\n$/,
  );
  await run('until torc status; do sleep 0.5; done; torc topology history --accept-loss', 2);

  await first.stop();
  assert.match(await run('torc topology recover', 0), /Unreachable: n1\nNothing to recover/);
  assert.match(await run('torc topology recover --accept-loss', 1), /Refused/);
  await first.wipe();
  await first.restart();
  assert.match(await historyWith('n1 has rebuilt'), /n1 rebuilds 256 replicas; 256 new placement numbers/);

  await Promise.all([first.stop(), second.stop()]);
  assert.match(
    await run('torc topology recover', 1),
    /Unreachable: n1, n2\n.*\n.*votes to n3\..*\nNothing was changed/,
  );
  const said = JSON.parse(await run('torc topology recover --accept-loss --json', 0)) as Record<string, unknown>;
  assert.deepEqual([said['silent'], said['newVoters'], said['recovered']], [['n1', 'n2'], ['n3'], true]);
  assert.equal(await run('torc topology history --json | jq -c .voters', 0), '["n3"]\n');

  await Promise.all([first.restart(), second.restart()]);
  await run('until torc status; do sleep 0.5; done', 0);
});
