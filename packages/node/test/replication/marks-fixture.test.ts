/**
 * Opens a fixture directory with version 1 of the persisted replication state. Every later release must be able to open
 * it.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { at, CopiesWorld, partitionOf } from '../support/copies-world.ts';

function openFixture(folder: string): Promise<CopiesWorld> {
  const fixture = new URL(`../fixtures/${folder}/`, import.meta.url);
  const world = new CopiesWorld();
  for (const name of readdirSync(fixture)) {
    const bytes = readFileSync(new URL(name, fixture));
    const file = world.disk.create(name);
    file.writeNow(bytes, 0, bytes.length, 0);
    file.close();
  }
  return world.open();
}

test('format 1: an uncommitted change whose log segment was removed is recovered from the key archive', async () => {
  const { copies, disk } = await openFixture('leader-marks-1-archive');
  assert.ok(!disk.list('').includes('log-0000000001'));
  const found = copies.found(partitionOf('k0'));
  assert.deepEqual([found?.mark.copy.state, found?.mark.copy.at, found?.mark.copy.commit], ['whole', at(2), at(1)]);
  assert.ok(Buffer.from(found?.backlog[0]?.changes ?? []).includes('tail'));
});

test('format 1: the change history is recovered from the position bookmarks in the commit log', async () => {
  const { copies } = await openFixture('leader-marks-1-bookmarks');
  const history = copies.found(partitionOf('k0'))?.history;
  assert.deepEqual([history?.since, history?.entries.map(({ upTo }) => upTo)], [at(1), [at(300)]]);
  assert.ok(Buffer.from(history?.entries[0]?.keys ?? []).includes('k0'));
});

test("format 1: uncommitted changes, a damaged replica's state and a hint are read as they were written", async () => {
  const { copies } = await openFixture('leader-marks-1');
  const partition = partitionOf('k0');
  assert.deepEqual(copies.found(partition)?.mark, {
    promised: at(0).term,
    copy: { state: 'whole', at: at(300), commit: at(1), horizon: 5, stream: undefined },
  });
  assert.ok(Buffer.from(copies.found(partition)?.backlog[0]?.changes ?? []).includes('tail'));
  assert.deepEqual(copies.found(1 - partition)?.mark, {
    promised: at(0, 3).term,
    copy: { state: 'damaged', at: at(7, 2), commit: at(7, 2), horizon: 3, stream: undefined },
  });
  assert.deepEqual(
    copies.hints.map(({ changes, ...hint }) => ({ ...hint, hasValue: Buffer.from(changes).includes('hinted') })),
    [{ id: { node: 1, boot: 4_000_000_000, count: 9 }, stamp: 1000, partition, hasValue: true }],
  );
});
