/** Default levels when an operator exports data or adds a node. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import { awaitOutput } from '@torc/testkit/processes/await-output';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, TorcRing, waitUntilJoined } from '@torc/testkit/processes/torc-ring';

const options = { skip: skipUnlessTorc, timeout: 120_000 };

test("an export reads at each database's level, but at least at quorum", options, async (t) => {
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, '--read-level', 'one'] });
  await ring.run('torc db levels 1 --read strict');
  let commands = '';
  for (const { port } of ring.nodes) {
    const monitor = connect(port, '127.0.0.1').on('data', (bytes) => (commands += String(bytes)));
    t.after(() => monitor.destroy());
    monitor.write('MONITOR\r\n');
    await once(monitor, 'data');
  }
  await ring.run('torc export keys.jsonl --databases 0-1');
  await awaitOutput(
    /\[1 .*SCAN"/,
    () => commands,
    () => false,
  );
  const levels = [...commands.matchAll(/\[(\d) .*"TORC.LEVEL" "READ" "(\w+)"/g)].map(
    ([, db, level]) => `${db} ${level}`,
  );
  assert.deepEqual(new Set(levels), new Set(['0 quorum', '1 strict']));
});

test('a joining node with a level above N exits with advice, and joins with a lower level', options, async () => {
  await using ring = await TorcRing.start({ flags: FEW_PARTITIONS });
  const flags = ['--port', String(await freePortRange(1)), '--join', `127.0.0.1:${ring.node(1).port}`, '--node', 'n4'];
  await using joiner = await TorcProcess.begin(...flags, '--write-level', '4');
  assert.notEqual(await joiner.ended(), 0);
  assert.match(joiner.output, /needs 4 replicas, but the ring has 3: this node is already a member, so start it again/);
  await joiner.restartWith(...flags, '--write-level', '3');
  await waitUntilJoined(joiner);
});
