/**
 * Copies the pages of one collection to the position of its key, as a long `COPY` onto the key itself would. Writes to
 * the key wait meanwhile. The elements do not change, so the new head keeps the rank of the old one against hints, and
 * does not make WATCH fail.
 */
import { ByteRange } from '@torc/base/byte-range';
import { slotOf } from '@torc/base/position';
import type { HeadType } from '@torc/base/record/value-type';
import { copyPages } from '@torc/collections/copy';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { waitIn } from '@torc/node/scheduling/waiting-command';
import { KEY_LOCK_NO_LONGER_HELD_ERROR, KeyLockTimeSlicer } from '@torc/node/store/key-lock-time-slicer';
import type { KeyLock } from '@torc/node/store/key-lock';
import type { CollectionPageBuilderHost } from '@torc/node/store/collection-page-builder';
import { KeyConflict } from '@torc/node/store/slot-locks';
import { KeyReadResultView } from '@torc/node/store/views';

export interface CollectionRelocationDeps {
  readonly node: CollectionPageBuilderHost & { whileOpen<T>(work: Promise<T>): Promise<T> };
  readonly parts: Pick<NodeParts, 'collector' | 'keyLocks' | 'ports' | 'recordStore' | 'scheduler'>;
}

/**
 * Makes one attempt, which a write to the key, an intent or a loss of leadership ends early. Throws if a write is
 * rejected.
 */
export async function relocateCollection(
  host: CollectionRelocationDeps,
  partition: number,
  key: EngineKey,
): Promise<void> {
  const { keyLocks, ports, scheduler } = host.parts;
  await Promise.all(keyLocks.on(key).map(({ waited }) => waited));
  const open = (): KeyLock => keyLocks.open({ partition });
  const queue = keyLocks.queueFor('shared');
  const lock = queue === undefined ? open() : await scheduler.newCommand().wait(waitIn(queue, undefined)).repeat(open);
  try {
    const slicer = new KeyLockTimeSlicer(host.node, ports.clock, lock);
    slicer.storePagesEarly();
    await slicer.run(copySteps(lock, key));
    slicer.requireLock();
    replaceHead(host, lock, key);
  } catch (error) {
    if (error !== KEY_LOCK_NO_LONGER_HELD_ERROR && !(error instanceof KeyConflict)) throw error;
  } finally {
    lock.close('released');
  }
}

function* copySteps(
  { keyspace }: KeyLock,
  { bucket, bytes, start, end, position }: EngineKey,
): Generator<void, void, void> {
  const view = new KeyReadResultView();
  const source = keyspace.openCollection(bucket, bytes, start, end, view);
  const identity = source?.head.identity;
  if (source === undefined || identity === undefined || slotOf(identity.position) === slotOf(position)) return;
  const emptyHead = ByteRange.of(view.bytes.slice(view.valueStart, view.valueEnd));
  const template = { type: view.type as HeadType, emptyHead, expiresAtMs: view.expiresAtMs };
  yield* copyPages(source, keyspace.newCollection(bucket, bytes, start, end, template));
}

function replaceHead({ node, parts: { recordStore } }: CollectionRelocationDeps, lock: KeyLock, key: EngineKey): void {
  const store = (): void => {
    if (lock.apply() === 'written') node.probe.reached('layout: a renamed collection was relocated');
  };
  node.engine.withLoaded(() => {
    const stamp = recordStore.winnerStampOf(key);
    node.writeAside(lock.partition, () => recordStore.rewriteHead(stamp, store));
  });
}
