/** Opens hashes, and completes their changes. */
import { HASH } from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import { Hash, EMPTY_HASH_TEMPLATE, type TimeOrClock } from '@torc/collections/types/hash';
import type { KeyEvent } from '@torc/node/pubsub/keyspace-events';
import type { ExpiredHashFields } from '@torc/node/store/expired-hash-fields';
import { EngineKey } from '@torc/storage/key';
import type { Call } from '../call.ts';
import { argBytes, lookUpCollection, newCollection, openCollection } from '../collection-access.ts';
import { UnexpiredEntries } from '../collection-reads/unexpired-entries.ts';
import { removeKey, writeKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';

/** Every change of a hash also deletes up to this many expired fields. The collector deletes the others. */
const EXPIRED_PER_WRITE = 16;

/** Opens the hash in argument 1 for a command that only reads. */
export function lookUpHash(call: Call): Hash | undefined {
  const hash = open(call, lookUpCollection, call.node);
  if (hash !== undefined) scheduleFieldExpiryInvalidation(call, hash);
  return hash;
}

/** Makes client-side caches drop the hash in argument 1 when its next field expires. */
export function scheduleFieldExpiryInvalidation(call: Call, hash: Hash): void {
  const { keyChanges } = call.node;
  const expiresAtMs = keyChanges.isActive ? hash.nextExpiryMs() : 0;
  if (expiresAtMs !== 0) keyChanges.fieldExpiries.add(call.db, argBytes(call, 1), expiresAtMs);
}

export function openHash(call: Call): Hash | undefined {
  return open(call, openCollection, call.node);
}

/** Like `openHash`, but reads the clock at once, so that an expiry set by the command cannot pass while it runs. */
export function openHashToSetExpiries(call: Call): Hash | undefined {
  return open(call, openCollection, call.node.wallMs());
}

export function newHash(call: Call): Hash {
  return new Hash(newCollection(call, 1, EMPTY_HASH_TEMPLATE), call.node);
}

function open(call: Call, opener: typeof openCollection, now: TimeOrClock): Hash | undefined {
  const collection = opener(call, 1, EMPTY_HASH_TEMPLATE);
  return collection === undefined ? undefined : hashFromCollection(call, 1, collection, now);
}

/**
 * Wraps the collection that was just opened for argument `arg`. If `now` is a time, it must have been read before the
 * collection was opened. A leader deletes the expired fields that the command finds in it before it replies. Locks
 * learn of them too, so that no long run brings one back.
 */
export function hashFromCollection(call: Call, arg: number, collection: Collection, now: TimeOrClock): Hash {
  const hash = new Hash(collection, now, call.view.expiresAtMs);
  const { clockSaver, keyLocks, running, slotLocks } = call.node;
  let found: ExpiredHashFields | undefined;
  let [isClockNoted, areLocksNotified] = [call.node.member !== undefined, false];
  hash.onExpired = (field) => {
    (found ??= running.foundExpiredFields(call.db, argBytes(call, arg), hash.nowMs))?.add(field);
    if (!isClockNoted) clockSaver.noteExpired(hash.lastExpiredAtMs());
    isClockNoted = true;
    if (!(keyLocks.any || slotLocks.any) || areLocksNotified) return;
    const { bytes, start, end } = argBytes(call, arg);
    const key = new EngineKey().pointAt(call.db, bytes, start, end);
    // The leader deletes the field after the command, so this read counts as a write.
    if (call.origin.crossSlot === undefined) slotLocks.requireWritable(key);
    const expiresAtMs = hash.lastExpiredAtMs();
    for (const lock of keyLocks.all) lock.noteExpiredField(key, expiresAtMs);
    areLocksNotified = true;
  };
  const ownLock = keyLocks.any ? keyLocks.all.find(({ keyspace }) => keyspace === call.keyspace) : undefined;
  if (ownLock !== undefined) hash.onProlonged = (oldExpiresAtMs) => ownLock.noteProlongedField(oldExpiresAtMs);
  return hash;
}

export function liveFields(hash: Hash): UnexpiredEntries {
  return new UnexpiredEntries(hash.map, hash.count(), () => hash.isExpired(hash.map.field()));
}

/** Must follow the edits of every command. Reports the events, and deletes the key if no live field is left. */
export function notifyHashEditAndDeleteIfEmpty(call: Call, hash: Hash, event: KeyEvent, secondEvent?: KeyEvent): void {
  const { collection } = hash;
  if (collection.isNew) notifyKeyspaceEvent(call, 'new', 1);
  if (hash.deleteExpired(EXPIRED_PER_WRITE) > 0) notifyKeyspaceEvent(call, 'hexpired', 1);
  notifyKeyspaceEvent(call, event, 1);
  if (secondEvent !== undefined) notifyKeyspaceEvent(call, secondEvent, 1);
  if (hash.isEmpty()) {
    collection.releaseIfEmpty();
    if (removeKey(call, 1)) notifyKeyspaceEvent(call, 'del', 1);
    return;
  }
  updateKeyExpiryFromFieldTtls(call, hash);
}

/**
 * Gives the record of an edited hash the expiry that its fields require, and schedules the invalidation for its next
 * field expiry. The hash must have a live field.
 */
export function updateKeyExpiryFromFieldTtls(call: Call, hash: Hash): void {
  // With BCAST or NOLOOP, a client may cache what it has written, without reading it.
  scheduleFieldExpiryInvalidation(call, hash);
  const expiresAtMs = hash.updateLifetime();
  if (expiresAtMs === hash.recordExpiresAtMs) return;
  const { bytes, start, end } = hash.collection.head.content();
  call.next
    .value(bytes, start, end, expiresAtMs)
    .typed(HASH)
    .fromStored(end - start);
  writeKey(call, 1);
}
