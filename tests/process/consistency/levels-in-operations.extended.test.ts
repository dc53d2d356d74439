/** Default levels when an operator exports data, adds a node or checks a configuration. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import type { ShellResult } from '@torc/testkit/processes/running-torc';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, fetchTorcProcessStatus, TorcRing, waitUntilJoined } from '@torc/testkit/processes/torc-ring';

const options = { skip: skipUnlessTorc, timeout: 120_000 };

test('an export needs the leaders, whatever the default level', options, async () => {
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, '--read-level', 'one'] });
  await ring.run('torc put key value');
  await Promise.all([ring.node(2).kill(), ring.node(3).kill()]);
  assert.match((await ring.run('torc export keys.jsonl --databases 0', 1)).err, /^torc: cannot write keys.jsonl: /m);
});

test('a node with a level above N does not become a member, but joins with a lower level', options, async () => {
  await using ring = await TorcRing.start({ flags: FEW_PARTITIONS });
  const flags = ['--port', String(await freePortRange(1)), '--join', `127.0.0.1:${ring.node(1).port}`, '--node', 'n4'];
  await using joiner = await TorcProcess.begin(...flags, '--write-level', '4');
  assert.notEqual(await joiner.ended(), 0);
  assert.match(joiner.output, /n4 has --write-level 4, which needs 4 replicas, but the replication factor is 3/);
  assert.equal((await fetchTorcProcessStatus(ring.node(1))).ring?.members.length, 3);
  await joiner.restartWith(...flags, '--write-level', '3');
  await waitUntilJoined(joiner);
});

test('torc add refuses a level above N before it converts a node, and notes different levels', options, async () => {
  await using ring = new TorcRing();
  const first = await ring.startStandalone('--write-level', 'strict');
  const port = String(await freePortRange(1));
  await using standby = await TorcProcess.begin('--port', port, '--standby', '--node', 'n2', '--read-level', 'three');
  await standby.waitForOutput(/^torc forming/m);
  const add = `torc add 127.0.0.1:${port}`;
  assert.match((await ring.run(`${add} --replicas 2 --yes`, 1)).err, /--read-level three, which needs 3 replicas/);
  assert.equal((await fetchTorcProcessStatus(first)).ring, undefined);
  const { text } = await ring.run(`${add} --replicas 3 --dry-run`);
  assert.match(text, /n2 has --read-level three instead of quorum[^]*n2 has --write-level quorum instead of strict/);
});

test("--config-check compares a founder's levels with --replicas, and a member's with its ring", options, async () => {
  await using ring = await TorcRing.start({ flags: FEW_PARTITIONS });
  const check = (flags: string): Promise<ShellResult> =>
    ring.place.sh(`torc start --config-check --write-level 4 --node n1 ${flags}`);
  const peers = [1, 2, 3, 4, 5].map((n) => `n${n}=127.0.0.${n}:17379`).join();
  assert.match((await check(`--bootstrap --peers ${peers} --replicas 5`)).text, /configuration is valid/);
  assert.match((await check(`--bootstrap --peers ${peers}`)).err, /needs 4 replicas, but the ring has 3/);

  for (const flags of [`--peers ${ring.peers}`, `--join 127.0.0.1:${ring.node(2).port}`]) {
    const { err } = await check(`--data ${ring.node(1).folder} ${flags}`);
    assert.match(err, /needs 4 replicas, but the ring has 3/, flags);
  }
});
