/** Tests the pass that copies renamed collections into the slots of their keys, on one node that acts as the leader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slotOf } from '@torc/base/position';
import { lastWriteWinsStamp, type Sibling } from '@torc/base/record/record';
import type { Collection } from '@torc/collections/collection';
import { reassignPagesToKey } from '@torc/collections/copy';
import { readCollectionId } from '@torc/collections/pages/head';
import { ByteSpan } from '@torc/collections/pages/span';
import { ELEMENTS_TREE_INDEX, EMPTY_LIST_TEMPLATE, pushElement } from '@torc/collections/types/list';
import { checkCollections } from '@torc/node/collector/check-collections';
import { composeNodeParts, type NodePorts } from '@torc/node/compose';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import { TorcNode } from '@torc/node/node';
import type { NodeOptions } from '@torc/node/options';
import type { Keyspace } from '@torc/node/store/keyspace';
import { ValueVersionToWrite, KeyReadResultView } from '@torc/node/store/views';
import { asBytes, NodeWorld } from '@torc/testkit/node-world';
import {
  CollectionPageRelocator,
  type CollectionPageRelocatorDeps,
} from '../../src/layout/collection-page-relocator.ts';

const [OLD_KEY, KEY] = [asBytes('old'), asBytes('new')];
/** The number of an unsharded partition. */
const PARTITION = 1 << 15;

/** Each element has a page of its own. A list of `LONG` elements is copied in several slices. */
const ELEMENT = ByteSpan.of(new Uint8Array(600));
const [SHORT, LONG] = [10, 300];

class World extends NodeWorld {
  #relocation: CollectionPageRelocator | undefined;

  /** Background expiry is not started, so only the collector deletes an expired head. */
  protected override async compose(
    ports: NodePorts,
    listener: CommitLogBatchListener,
    options: NodeOptions,
  ): Promise<TorcNode> {
    const parts = await composeNodeParts(ports, listener, options, { actor: 1, isStandalone: true });
    const node = new TorcNode(parts);
    const term = {};
    const leaders = {
      partitions: { at: () => PARTITION },
      trusted: { termOf: () => term, canRun: () => true },
    } as unknown as CollectionPageRelocatorDeps['leaders'];
    this.#relocation = new CollectionPageRelocator({ node, parts, leaders, isPending: () => true });
    parts.collector.begin();
    return node;
  }

  get head(): Sibling {
    return this.node.withLoaded(() => this.record(KEY))?.siblings[0] as Sibling;
  }

  get isInSlot(): boolean {
    const { position } = readCollectionId(this.head.value, 0) ?? assert.fail('the key has no pages');
    return slotOf(position) === slotOf(this.node.keyspace.positionOf(0, KEY, 0, KEY.length));
  }

  /** Whether the pass has ended. Starts one if none is running. */
  get isDone(): boolean {
    return (this.#relocation as CollectionPageRelocator).advance(0) === undefined;
  }

  async until(condition: () => boolean): Promise<void> {
    assert.ok(await this.scheduler.runUntil(condition, 60_000));
  }

  /** Lets the pass and the collector finish, and checks that only the pages of the relocated list remain. */
  async expectRelocated(length: number): Promise<void> {
    const { collector, engine, keyspace } = this.node;
    await this.until(() => this.isDone && collector.isIdle);
    assert.ok(this.isInSlot);
    const { broken, unreachable } = checkCollections(engine);
    const { count } = engine.withLoaded(() => openList(keyspace, KEY).tree(ELEMENTS_TREE_INDEX));
    assert.deepEqual({ broken, unreachable, count }, { broken: [], unreachable: [], count: length });
  }
}

async function withList(length: number): Promise<World> {
  const world = new World();
  const { keyspace } = await world.open();
  keyspace.atomically(() => {
    const list = keyspace.newCollection(0, OLD_KEY, 0, OLD_KEY.length, EMPTY_LIST_TEMPLATE);
    for (let n = 0; n < length; n += 1) pushElement(list, 'right', ELEMENT);
  });
  await world.turn();
  return world;
}

function openList(keyspace: Keyspace, key: Uint8Array): Collection {
  return keyspace.openCollection(0, key, 0, key.length, new KeyReadResultView()) as Collection;
}

/** Moves only the head, as RENAME does. */
function rename(keyspace: Keyspace, expiresAtMs = 0): void {
  keyspace.atomically(() => {
    const list = openList(keyspace, OLD_KEY);
    const head = list.head.content().view().slice();
    reassignPagesToKey(list, ByteSpan.of(KEY));
    keyspace.remove(0, OLD_KEY, 0, OLD_KEY.length);
    const next = new ValueVersionToWrite().value(head, 0, head.length, expiresAtMs).typed(EMPTY_LIST_TEMPLATE.type);
    keyspace.write(0, KEY, 0, KEY.length, next);
  });
}

test('moving a renamed list to its new hash slot keeps its expiry, and does not trigger WATCH', async () => {
  const world = await withList(LONG);
  const { keyspace } = world.node;
  rename(keyspace, world.node.wallMs() + 3_600_000);
  await world.pass(1000);
  const [before, watched] = [world.head, keyspace.stampOf(0, KEY, 0, KEY.length)];
  assert.equal(world.isInSlot, false);
  await world.expectRelocated(LONG);
  assert.equal(world.head.expiresAtMs, before.expiresAtMs);
  assert.equal(keyspace.stampOf(0, KEY, 0, KEY.length), watched);
  assert.equal(lastWriteWinsStamp(world.head), lastWriteWinsStamp(before) + 1);
});

test('a list renamed by a command that is still running is moved to its new hash slot once that commits', async () => {
  const world = await withList(SHORT);
  const lock = world.node.keyLocks.open({ partition: PARTITION });
  lock.run(() => rename(lock.keyspace));
  assert.equal(world.isDone, false);
  await world.pass(1000);
  assert.equal(world.isDone, false);
  assert.equal(lock.apply(), 'written');
  await world.expectRelocated(SHORT);
});

test('an element pushed while a renamed list is being copied to its new hash slot is not lost', async () => {
  const world = await withList(LONG);
  const { keyLocks: holds, keyspace } = world.node;
  rename(keyspace);
  await world.until(() => !world.isDone && holds.any);
  keyspace.atomically(() => pushElement(openList(keyspace, KEY), 'right', ELEMENT));
  await world.expectRelocated(LONG + 1);
});

test('moving renamed lists to their new hash slots is not complete until an expired one has been deleted', async () => {
  const world = await withList(SHORT);
  rename(world.node.keyspace, world.node.wallMs() + 1000);
  await world.pass(2000);
  assert.notEqual(world.head.tombstone, true);
  await world.until(() => world.isDone);
  assert.equal(world.head.tombstone, true);
});

test('copying a renamed list to its new hash slot is repeated if a full disk rolls back the final write', async () => {
  const world = await withList(SHORT);
  const { disk, node } = world;
  rename(node.keyspace);
  await world.pass(1000);
  disk.capacityBytes = disk.usedBytes();
  await world.until(() => !world.isDone && world.isInSlot);
  // Make the open batch too large for the space that the log has allocated.
  world.write('filler', new Uint8Array(200_000));
  await world.until(() => node.engine.refusedBatches > 0);
  assert.deepEqual([world.isInSlot, world.isDone], [false, false]);
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  await world.expectRelocated(SHORT);
});
