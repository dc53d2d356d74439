/** The cost of list commands, counted in page lookups and written records. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { StandaloneNode } from '../../support/standalone-node.ts';

const LENGTH = 20_000;
const elementOf = (n: number): string => `${n}`.padEnd(100, '.');

async function costOf({ server: { node } }: StandaloneNode, work: () => Promise<unknown>): Promise<[number, number]> {
  const [lookups, records] = [node.pageLookups, node.engine.publishedRecords];
  await work();
  return [node.pageLookups - lookups, node.engine.publishedRecords - records];
}

async function fill(client: RawRespClient): Promise<void> {
  assert.equal(
    await client.command('RPUSH', 'list', ...Array.from({ length: LENGTH }, (_, n) => elementOf(n))),
    LENGTH,
  );
}

test('the cost of RPUSH and LPOP stays bounded while a list is used as a queue', async () => {
  await using node = await StandaloneNode.start();
  using client = await RawRespClient.connect(node.port);
  await fill(client);
  const cycles = 4000;
  const pipeline = `RPUSH list ${elementOf(0)}\r\nLPOP list\r\n`.repeat(cycles);
  for (let round = 0; round < (2 * LENGTH) / cycles; round += 1) {
    const [lookups, records] = await costOf(node, () => client.sendMany(pipeline, 2 * cycles));
    assert.ok(lookups < 10 * cycles && records < 7 * cycles, `round ${round}: ${lookups} lookups, ${records} records`);
  }
});

test('a change in the middle of a large list writes only a few pages, and LINDEX reads at most three', async () => {
  await using node = await StandaloneNode.start();
  using client = await RawRespClient.connect(node.port);
  await fill(client);
  for (const [command, reply, maxLookups, maxRecords] of [
    ['LINDEX list 12345', elementOf(12_345), 3, 0],
    ['LSET list 12345 x', 'OK', 6, 4],
    [`LINSERT list BEFORE ${elementOf(10_000)} y`, '20001', LENGTH / 4, 6],
    ['LREM list 0 y', '1', LENGTH / 2, 6],
  ] as const) {
    const [lookups, records] = await costOf(node, async () =>
      assert.equal(await sendCommandLine(client, command), reply),
    );
    assert.ok(lookups <= maxLookups && records <= maxRecords, `${command}: ${lookups} lookups, ${records} records`);
  }
});

test('LTRIM detaches the removed pages without visiting them', async () => {
  await using node = await StandaloneNode.start();
  using client = await RawRespClient.connect(node.port);
  await fill(client);
  await node.server.node.collector.close();
  const [lookups, records] = await costOf(node, () => sendCommandLine(client, 'LTRIM list 5000 5001'));
  assert.equal(await sendCommandLine(client, 'LRANGE list 0 -1'), `${elementOf(5000)} ${elementOf(5001)}`);
  assert.ok(lookups < LENGTH / 20 && records < 20, `${lookups} lookups, ${records} records`);
});
