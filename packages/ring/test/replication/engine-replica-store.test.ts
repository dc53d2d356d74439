/**
 * Tests copying records between engines: they overwrite local ones, counts stay correct, and old data never returns.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordChangesInByteRange } from '@torc/cluster/replication/changes';
import { packEntries } from '@torc/cluster/replication/codec/entries';
import { asciiBytes } from '@torc/base/bytes';
import { EngineKey, KEY_PREFIX_BYTES, writeKeyPrefix, keyRangeOfRingPositions } from '@torc/storage/key';
import { ValueVersionToWrite } from '@torc/node/store/views';
import { ChangeListReader, ChangeListWriter } from '../../src/replication/replica-store/change-list.ts';
import { logPositionAt, ReplicaStoreWorld, partitionOf } from '../support/replica-store-world.ts';

function keysIn(changes: Uint8Array | undefined): string[] {
  const found: string[] = [];
  if (changes === undefined) return ['still loading'];
  for (const reader = new ChangeListReader(changes); reader.next();) {
    const key = String.fromCharCode(...changes.subarray(reader.keyStart + KEY_PREFIX_BYTES, reader.keyEnd));
    if (!reader.isRange) found.push(reader.isAbsent ? `no ${key}` : key);
  }
  return found;
}

function keyList(key: string, db = 0): Uint8Array {
  const bytes = asciiBytes(key);
  const { position } = new EngineKey().pointAt(db, bytes, 0, bytes.length);
  const engineKey = new Uint8Array(KEY_PREFIX_BYTES + bytes.length);
  writeKeyPrefix(engineKey, 0, db, position);
  engineKey.set(bytes, KEY_PREFIX_BYTES);
  const writer = new ChangeListWriter();
  writer.absent(engineKey);
  return writer.written;
}

test("applying a leader's changes on a follower reproduces its value and key count", async () => {
  const [leader, follower] = [await new ReplicaStoreWorld(1).open(), await new ReplicaStoreWorld(2).open()];
  leader.store.begin();
  assert.equal(leader.store.written(), undefined);
  const changes = leader.write('k', 'one');
  assert.deepEqual(keysIn(changes), ['k']);
  follower.store.put(partitionOf('k'), changes, logPositionAt(1));
  assert.equal(follower.value('k'), 'one');
  assert.equal(follower.count(), 1);
  follower.store.put(partitionOf('k'), leader.write('k', undefined), logPositionAt(2));
  assert.equal(follower.value('k'), undefined);
  assert.equal(follower.count(), 0);
});

test('a caught-up follower applies writes without reading old records, and its key count stays right', async (t) => {
  const [leader, follower] = [await new ReplicaStoreWorld(1).open(), await new ReplicaStoreWorld(2).open()];
  const write = (key: string, value?: string): void =>
    follower.store.putAll(packEntries([{ partition: partitionOf(key), changes: leader.write(key, value) }]));
  const values = (): unknown[] => ['changed', 'deleted', 'revived', 'new'].map((key) => follower.value(key));
  for (const key of ['changed', 'deleted', 'revived']) write(key, 'old');
  write('revived');
  await follower.flush();
  await follower.restart();
  assert.deepEqual(values(), ['old', 'old', undefined, undefined]);
  const reads = t.mock.method(follower.parts.engine, 'readForWrite');
  for (const key of ['changed', 'revived', 'new']) write(key, 'young');
  write('deleted');
  assert.equal(reads.mock.callCount(), 0);
  await follower.flush();
  follower.parts.engine.parts.memtables.releaseLastFlushed();
  assert.deepEqual(values(), ['young', undefined, 'young', 'young']);
  assert.equal(follower.count(), 3);
});

test('all writes of a command are replicated, even if the log is committed in the middle of it', async () => {
  const { store, parts } = await new ReplicaStoreWorld().open();
  const write = (key: string): void => {
    const bytes = asciiBytes(key);
    parts.keyspace.write(0, bytes, 0, bytes.length, new ValueVersionToWrite().value(bytes, 0, bytes.length, 0));
  };
  parts.keyspace.prepare();
  store.begin();
  write('a');
  parts.engine.commitNow();
  write('b');
  assert.deepEqual(keysIn(recordChangesInByteRange(store.written() ?? assert.fail())), ['a', 'b']);
});

test("a record from the leader overwrites a follower's record, even a newer one", async () => {
  const [leader, follower] = [await new ReplicaStoreWorld(1).open(), await new ReplicaStoreWorld(2).open()];
  const older = leader.write('k', 'older');
  await follower.scheduler.runFor(1000);
  follower.write('k', 'newer');
  await follower.flush();
  follower.store.put(partitionOf('k'), older, logPositionAt(1));
  assert.equal(follower.value('k'), 'older');
  assert.equal(follower.count(), 1);
});

test('a key that the leader lacks is removed from the follower, also across a flush and restart', async () => {
  const follower = await new ReplicaStoreWorld(2).open();
  follower.write('k', 'older');
  await follower.flush();
  follower.write('k', 'newer');
  const leader = await new ReplicaStoreWorld(1).open();
  const partition = partitionOf('k');
  follower.store.put(
    partition,
    leader.store.valuesOf(partition, [keyList('k')]) ?? new Uint8Array(0),
    logPositionAt(1),
  );
  assert.equal(follower.value('k'), undefined);
  assert.equal(follower.count(), 0);
  await follower.flush();
  assert.equal(follower.value('k'), undefined);
  await follower.restart();
  assert.equal(follower.value('k'), undefined);
  assert.equal(follower.count(), 0);
  assert.deepEqual(
    keysIn(follower.store.valuesOf(partition, [keyList('k')])),
    ['no k'],
    'it is absent for the next one, too',
  );
  // Any later write wins over an absent key, however old the write's timestamp is.
  let signals = 0;
  follower.parts.recordStore.keyWrites.set('tracking', () => (signals += 1));
  const lock = follower.parts.keyLocks.open({ partition });
  lock.include(new EngineKey().pointAt(0, asciiBytes('k'), 0, 1));
  assert.notEqual(follower.store.merge(partition, leader.write('k', 'again')), 'had');
  assert.deepEqual([follower.value('k'), signals], ['again', 1]);
  assert.equal(lock.end, 'outdated', 'a long run that has read the key as missing must run again');
});

test("a paged copy of selected key ranges replaces the follower's records only inside those ranges", async () => {
  const [leader, follower] = [await new ReplicaStoreWorld(1).open(), await new ReplicaStoreWorld(2).open()];
  const partition = partitionOf('k0');
  const keys = Array.from({ length: 3000 }, (_, i) => `k${i}`).filter((key) => partitionOf(key) === partition);
  for (const [i, key] of keys.entries()) {
    if (i % 3 > 0) leader.write(key, 'of the leader');
    if (i % 5 > 0) follower.write(key, 'of the follower');
    if (i === keys.length >> 1) for (const world of [leader, follower]) await world.flush();
  }
  const positionOfKey = (key: string): number => new EngineKey().pointAt(0, asciiBytes(key), 0, key.length).position;
  const positions = new Set(keys.filter((_, i) => i % 7 > 1).map(positionOfKey));
  const ranges = [...positions].sort((a, b) => a - b).map((position) => keyRangeOfRingPositions(0, position, position));
  const wanted = keys.map((key) => (positions.has(positionOfKey(key)) ? leader : follower).value(key));
  let pages = 0;
  for (let from: Uint8Array | undefined; pages === 0 || from !== undefined; await leader.turn()) {
    const page = leader.store.page(partition, from, ranges);
    if (page === undefined) continue;
    follower.store.put(partition, page.changes, logPositionAt(pages));
    [from, pages] = [page.next, pages + 1];
  }
  assert.ok(pages > 1, 'one page would show nothing of how they go on');
  assert.deepEqual(
    keys.map((key) => follower.value(key)),
    wanted,
  );
});

test('a paged copy of a partition covers all databases, and deletes keys that the leader lacks', async () => {
  const [leader, follower] = [await new ReplicaStoreWorld(1).open(), await new ReplicaStoreWorld(2).open()];
  const partition = partitionOf('k0');
  const value = 'v'.repeat(12_000);
  for (let i = 0; i < 200; i += 1) leader.write(`k${i}`, value, i % 2);
  await leader.flush();
  leader.write('k0', 'changed');
  for (let i = 0; i < 400; i += 3) follower.write(`k${i}`, 'of the follower', i % 2);
  await follower.flush();
  follower.write('surplus', 'v');
  let pages = 0;
  let from: Uint8Array | undefined;
  do {
    let page = leader.store.page(partition, from);
    while (page === undefined) {
      await leader.turn();
      page = leader.store.page(partition, from);
    }
    follower.store.put(partition, page.changes, logPositionAt(pages));
    from = page.next;
    pages += 1;
  } while (from !== undefined);
  assert.ok(pages > 1, 'one page would show nothing of how they go on');
  for (const db of [0, 1]) {
    let count = 0;
    for (let i = 0; i < 400; i += 1) {
      if (partitionOf(`k${i}`, db) !== partition) continue;
      assert.equal(follower.value(`k${i}`, db), leader.value(`k${i}`, db), `k${i} in ${db}`);
      count += follower.value(`k${i}`, db) === undefined ? 0 : 1;
    }
    assert.ok(count > 10);
  }
});
