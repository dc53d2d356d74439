/** Checks and applies the changes of a command across slots in one slot, on that slot's leader. */
import { latin1Bytes, writeLatin1 } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { STRING, visibleTypeOf } from '@torc/base/record/value-type';
import type { SlotChanges } from '@torc/cluster/transactions/messages';
import { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { ValueVersionToWrite } from '@torc/node/store/views';
import type { WriteSet } from '@torc/node/store/write-set';

type LocalParts = Pick<NodeParts, 'broker' | 'clock' | 'engine' | 'evictor' | 'expirer' | 'recordStore'>;

const shortName = new Uint8Array(256);

export function engineKeyOf(db: number, name: string): EngineKey {
  return new EngineKey().pointAt(db, latin1Bytes(name), 0, name.length);
}

export function positionOfName(name: string): number {
  const bytes = name.length <= shortName.length ? shortName : new Uint8Array(name.length);
  return ringPositionOf(bytes, 0, writeLatin1(bytes, 0, name));
}

export function changesData({ writes, expired, pages }: SlotChanges): boolean {
  return writes.length + expired.length + pages.length > 0;
}

/** Makes every check that can reject the changes. Throws a `Refusal`. */
export function admitChanges(node: LocalParts, db: number, changes: SlotChanges, needsRoom: boolean): void {
  const { engine, evictor } = node;
  const { writes } = changes;
  // Like a deletion, the removal of elements is admitted on a full disk.
  if (writes.some(({ value }) => value !== undefined && (needsRoom || visibleTypeOf(value.type) === STRING)))
    engine.admit(false);
  if (needsRoom && evictor.isActive && writes.some(({ value }) => value !== undefined)) evictor.requireRoom(db);
  node.recordStore.slotLocks.asOwner(() => buffer(node, db, changes));
}

/**
 * Adds admitted changes to the running entry. They rank against hints by `stamp`. If it throws, because the disk is
 * full or damaged, nothing was written.
 */
export function applyChanges(node: LocalParts, db: number, changes: SlotChanges, stamp: number): void {
  const { broker, clock, engine, evictor, expirer, recordStore } = node;
  const { garbage, running, slotLocks } = recordStore;
  const apply = (): void => {
    recordStore.prepare();
    // Throw if `prepare` rolled the log back on a full disk. An empty write set skips this check.
    running.requireRoom(0);
    buffer(node, db, changes).apply();
    for (const name of changes.expired) {
      engine.withLoaded(() => expirer.expireEvenIfLocked(engineKeyOf(db, name), changes.wallMs));
    }
  };
  running.sentStamp = stamp;
  slotLocks.asOwner(() => clock.frozenAt(changes.wallMs, apply));
  for (const { key, value } of changes.writes) {
    if (value === undefined) continue;
    if (evictor.isActive) evictor.noteWrite(db, latin1Bytes(key), 0, key.length);
    // The command may have detached some of the collection's pages.
    if (value.type !== STRING) garbage.addHead(db, value.bytes, 0);
  }
  for (const { collection, storedBytes } of changes.pages) {
    if (storedBytes !== undefined) continue;
    // The head of a new page may have been cancelled by a hint, or replaced by the command itself.
    garbage.add(db, collection);
    garbage.createdPages += 1;
    garbage.onNewId();
  }
  for (const { channel, payload } of changes.events) {
    broker.publishEvent(engine.openBatch, { kind: 'channel', channel, payload });
  }
}

/** Reads every affected record, so that a damaged block is found before the first write. */
function buffer({ recordStore }: LocalParts, db: number, { writes, expired, pages }: SlotChanges): WriteSet {
  const writeSet = recordStore.writeSet();
  const next = new ValueVersionToWrite();
  recordStore.admission.withRoom(() => {
    for (const name of expired) recordStore.winnerStampOf(engineKeyOf(db, name));
    for (const { collection, number, content, storedBytes = -1 } of pages) {
      if (content === undefined) writeSet.freePage(db, collection, number, storedBytes);
      else writeSet.putPage(db, collection, number, content, storedBytes);
    }
    const missing = expired.length === 0 ? undefined : new Set(expired);
    for (const { key, value } of writes) {
      if (value !== undefined) next.value(value.bytes, 0, value.bytes.length, value.expiresAtMs).typed(value.type);
      else if (missing?.has(key) === true) next.absence(recordStore.stampOf(engineKeyOf(db, key)));
      else next.deletion();
      // The primary has checked the size of the value.
      writeSet.write(engineKeyOf(db, key), next.fromStored(next.valueEnd));
    }
  });
  return writeSet;
}
