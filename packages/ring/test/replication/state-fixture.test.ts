/**
 * Opens a fixture directory with version 1 of the persisted replication state. Every later release must be able to open
 * it.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { logPositionAt, ReplicaStoreWorld, partitionOf } from '../support/replica-store-world.ts';

function openFixture(folder: string): Promise<ReplicaStoreWorld> {
  const fixture = new URL(`../fixtures/${folder}/`, import.meta.url);
  const world = new ReplicaStoreWorld();
  for (const name of readdirSync(fixture)) {
    const bytes = readFileSync(new URL(name, fixture));
    const file = world.disk.create(name);
    file.writeNow(bytes, 0, bytes.length, 0);
    file.close();
  }
  return world.open();
}

test("format 1 data files still yield an uncommitted change's key after its log segment was deleted", async () => {
  const { store, disk } = await openFixture('leader-marks-1-archive');
  assert.ok(!disk.list('').includes('log-0000000001'));
  const found = store.found(partitionOf('k0'));
  assert.deepEqual(
    [found?.mark.copy.state, found?.mark.copy.at, found?.mark.copy.commit],
    ['whole', logPositionAt(2), logPositionAt(1)],
  );
  assert.ok(Buffer.from(found?.backlog[0]?.changes ?? []).includes('tail'));
});

test('a format 1 fixture yields the history of changed keys from its commit log', async () => {
  const { store } = await openFixture('leader-marks-1-bookmarks');
  const history = store.found(partitionOf('k0'))?.history;
  assert.deepEqual(
    [history?.since, history?.entries.map(({ upTo }) => upTo)],
    [logPositionAt(1), [logPositionAt(300)]],
  );
  assert.ok(Buffer.from(history?.entries[0]?.keys ?? []).includes('k0'));
});

test("uncommitted changes, a damaged replica's state and a hint are recovered from format 1 data files", async () => {
  const { store } = await openFixture('leader-marks-1');
  const partition = partitionOf('k0');
  assert.deepEqual(store.found(partition)?.mark, {
    promised: logPositionAt(0).term,
    copy: { state: 'whole', at: logPositionAt(300), commit: logPositionAt(1), horizon: 5, stream: undefined },
  });
  assert.ok(Buffer.from(store.found(partition)?.backlog[0]?.changes ?? []).includes('tail'));
  assert.deepEqual(store.found(1 - partition)?.mark, {
    promised: logPositionAt(0, 3).term,
    copy: { state: 'damaged', at: logPositionAt(7, 2), commit: logPositionAt(7, 2), horizon: 3, stream: undefined },
  });
  assert.deepEqual(
    store.hints.map(({ changes, ...hint }) => ({ ...hint, hasValue: Buffer.from(changes).includes('hinted') })),
    [{ id: { node: 1, boot: 4_000_000_000, count: 9 }, stamp: 1000, partition, hasValue: true }],
  );
});
