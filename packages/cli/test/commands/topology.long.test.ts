/** `torc topology` on a ring that loses a data directory, and then permanently loses two of its three voters. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox, type TorcCliProcess } from '@torc/testkit/processes/running-torc';

test('torc topology lists past changes, and recovers from a lost majority of voters only with --accept-loss', {
  timeout: 480_000,
}, async (t) => {
  const place = new TorcShellSandbox();
  t.after(() => place.remove());
  const port = await freePortRange(3);
  const peers = [0, 1, 2].map((n) => `n${n + 1}=127.0.0.1:${port + n + 10_000}/resp=${port + n}`).join();
  const start = (n: number): Promise<TorcCliProcess> => {
    const flags = `--bootstrap --node n${n} --peers ${peers} --port ${port + n - 1} --data n${n} --unsharded none`;
    return place.start(/^torc ready/m, 'start', ...flags.split(' '));
  };
  const run = async (line: string, wanted: number): Promise<string> => {
    const { code, text, err } = await place.sh(line, port + 2);
    assert.equal(code, wanted, `${line}\n${text}${err}`);
    return text + err;
  };
  const historyWith = (words: string): Promise<string> =>
    run(`until torc topology history | grep '${words}' >/dev/null; do sleep 0.5; done; torc topology history`, 0);
  const [lost, second] = await Promise.all([start(1), start(2), start(3)]);
  assert.match(
    await historyWith('take over'),
    /Voters: n1, n2, n3\.\n.*\n *\d+ +20[\d :-]+ n1 +the voters take over\n$/,
  );
  await run('until torc status; do sleep 0.5; done; torc topology history --accept-loss', 2);

  await lost.stop();
  assert.match(await run('torc topology recover', 0), /Unreachable: n1\nNothing to recover/);
  assert.match(await run('torc topology recover --accept-loss', 1), /Refused/);
  rmSync(join(place.folder, 'n1'), { recursive: true });
  const first = await start(1);
  assert.match(await historyWith('n1 has rebuilt'), /n1 rebuilds 256 replicas; 256 new placement numbers/);

  await Promise.all([first.stop(), second.stop()]);
  assert.match(
    await run('torc topology recover', 1),
    /Unreachable: n1, n2\n.*\n.*votes to n3\..*\nNothing was changed/,
  );
  const said = JSON.parse(await run('torc topology recover --accept-loss --json', 0)) as Record<string, unknown>;
  assert.deepEqual([said['silent'], said['newVoters'], said['recovered']], [['n1', 'n2'], ['n3'], true]);
  assert.equal(await run('torc topology history --json | jq -c .voters', 0), '["n3"]\n');

  await Promise.all([start(1), start(2)]);
  await run('until torc status; do sleep 0.5; done', 0);
});
