/** Runs `torc export` while keys are being renamed, on a standalone node and on rings. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sendCommandOrFail } from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { assertExportsRenamedKeys } from './renamed-keys.ts';

const OPTIONS = { skip: skipUnlessTorc, timeout: 120_000 };

test('a standalone node exports each key once that is being moved to another database', OPTIONS, async () => {
  await using node = await TorcProcess.start();
  await assertExportsRenamedKeys(node.port, ['MOVE']);
});

test('a default ring exports each key once, before and after its first command across databases', OPTIONS, async () => {
  await using ring = await TorcRing.start({ flags: FEW_PARTITIONS });
  for (const port of ring.ports) await assertExportsRenamedKeys(port, ['RENAME']);
  await assertExportsRenamedKeys(ring.node(2).port, ['MOVE']);
});

test('a sharded ring exports each key once that is being renamed across slots', OPTIONS, async () => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: FEW_PARTITIONS });
  await assertExportsRenamedKeys(ring.node(1).port, ['RENAME']);
});

test("the manual's user exports its own keys, and the newest of several siblings", OPTIONS, async () => {
  await using ring = await TorcRing.start({ flags: [...FEW_PARTITIONS, '--bucket', 'db1:siblings'] });
  using client = await RawRespClient.connect(ring.node(1).port);
  const lines = [
    'ACL SETUSER exporter on >password %R~shop:* +torc.export +function|list',
    'MSET shop:1 a other b',
    'SELECT 1',
    'TORC.PUT shop:2 older CONTEXT 01',
    'TORC.PUT shop:2 newer CONTEXT 01',
  ];
  for (const line of lines) await sendCommandOrFail(client, ...line.split(' '));
  const { text } = await ring.run('TORC_PASSWORD=password torc export keys.jsonl --user exporter; cat keys.jsonl');
  assert.match(text, /^Exported 2 keys .*\nLeft out: the older siblings of 1 key.\n.*"shop:1".*\n.*"newer".*\n$/);
});
