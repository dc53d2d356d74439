/**
 * The messages and stored records of commands across slots (`docs/internals/transactions.md`). The protocol addresses
 * slots, because no split divides one. Every message can be repeated. A key is a string with one character per byte.
 */
import { SLOT_COUNT, slotOf } from '@torc/base/position';
import type { ValueType } from '@torc/base/record/value-type';
import type { RequestId } from '../replication/messages.ts';

/**
 * A database and one of its slots, as one number. An unsharded database takes part as its slot 0, because the pages of
 * its collections may be in other slots than their keys.
 */
export type SlotId = number;

export function slotIdAt(db: number, position: number): SlotId {
  return db * SLOT_COUNT + slotOf(position);
}

export function databaseOfSlot(slot: SlotId): number {
  return Math.floor(slot / SLOT_COUNT);
}

export function firstPositionOfSlot(slot: SlotId): number {
  return (slot % SLOT_COUNT) * (2 ** 32 / SLOT_COUNT);
}

/** Identifies one attempt to run a command. `stamp` and `request` are its age, which a conflict does not change. */
export interface TransactionInfo {
  /** Never reused. */
  readonly id: string;
  /** The slot whose leader runs the command, and which stores the commit record. */
  readonly primary: SlotId;
  /** The timestamp at which the command was first sent, or last admitted after a wait. */
  readonly stamp: number;
  readonly request: RequestId;
}

export interface PageAddress {
  readonly collection: { readonly position: number; readonly actor: number; readonly stamp: number };
  readonly number: number;
}

export interface Page extends PageAddress {
  /** Absent if the page does not exist, or is to be freed. */
  readonly content?: Uint8Array | undefined;
}

export interface PageChange extends Page {
  /** The approximate size of the page that it replaces. Absent for a new page. */
  readonly storedBytes?: number | undefined;
}

export interface Value {
  readonly type: ValueType;
  readonly expiresAtMs: number;
  readonly bytes: Uint8Array;
}

export interface KeyWrite {
  readonly key: string;
  /** Absent for a deletion. */
  readonly value?: Value | undefined;
}

export interface AcquiredKey extends KeyWrite {
  /** The version that WATCH compares. */
  readonly stamp: number;
  /** Whether `value.bytes` is empty because the value is large. It is fetched if the command reads it. */
  readonly isOmitted: boolean;
}

export interface KeyspaceEvent {
  readonly channel: Uint8Array;
  readonly payload: Uint8Array;
}

/** The effects of a command in one slot. */
export interface SlotChanges {
  /** The time by which the command decided expiry. */
  readonly wallMs: number;
  readonly writes: readonly KeyWrite[];
  /**
   * The keys that the command found expired. They are deleted, so that a slower clock cannot revive them. A key that
   * `writes` deletes is listed too if it had no value.
   */
  readonly expired: readonly string[];
  readonly pages: readonly PageChange[];
  readonly events: readonly KeyspaceEvent[];
}

/** The keys and pages that a transaction requests from one slot. */
export interface Wanted {
  readonly keys: readonly string[];
  /** Whether the first key's value is returned even if it is large. */
  readonly needsValue: boolean;
  /** Other values are omitted beyond this total size. */
  readonly valueBytes: number;
  /** Whether a script uses the keys, so that client-side caching must learn of them. */
  readonly isForScript: boolean;
  readonly page?: PageAddress | undefined;
  /** As many of these pages are returned as fit into `collectionBytes`. */
  readonly optionalPages?: readonly PageAddress[] | undefined;
  readonly collectionBytes: number;
}

export interface Acquire extends Wanted {
  readonly type: 'acquire';
  readonly transaction: TransactionInfo;
  /** Present if the transaction already has a lock in the slot. */
  readonly token?: string | undefined;
}

export interface Prepare {
  readonly type: 'prepare';
  readonly id: string;
  readonly token: string;
  readonly changes: SlotChanges;
  /** Whether the command is rejected if its database is above its budget. */
  readonly needsRoom: boolean;
}

/** Returns keys without locking them. They may be in any slots of one database in the addressed slot's partition. */
export interface Read extends Pick<Wanted, 'keys' | 'needsValue' | 'valueBytes'> {
  readonly type: 'read';
}

export interface KeyVersion extends Pick<AcquiredKey, 'key' | 'stamp'> {
  /** The tombstone of an expired value has the stamp of that value, so the stamp alone would miss an expiry. */
  readonly hasValue: boolean;
}

/** Succeeds if the keys of a `read` are unchanged, and no intent writes them. */
export interface Verify {
  readonly type: 'verify';
  /** The token of the `read`, which names the leader's term. */
  readonly token: string;
  readonly versions: readonly KeyVersion[];
}

/** The steps of a joint snapshot for a backup. They apply to the slot's whole partition, and `id` names the attempt. */
export interface PauseForBackup {
  readonly type: 'pause';
  readonly id: string;
  /** The databases and positions that the sender expects the partition to have. */
  readonly share: string;
}

export interface TakeSnapshot {
  readonly type: 'snapshot';
  readonly id: string;
  readonly token: string;
}

export type TransactionRequest =
  | Acquire
  | Prepare
  | Read
  | Verify
  | PauseForBackup
  | TakeSnapshot
  | { readonly type: 'cancel-backup'; readonly id: string }
  | { readonly type: 'validate'; readonly id: string; readonly token: string }
  | { readonly type: 'resolve'; readonly id: string; readonly isCommitted: boolean }
  | { readonly type: 'status'; readonly id: string }
  /** Answered when the partition's last entry is on as many replicas as the request's level requires. */
  | { readonly type: 'replicate' };

export interface AddressedRequest {
  readonly slot: SlotId;
  readonly request: TransactionRequest;
}

export interface Granted {
  readonly type: 'granted';
  readonly token: string;
  readonly keys: readonly AcquiredKey[];
  readonly pages: readonly Page[];
}

/** A failure that ends the command, such as a full disk. `code` decides the prefix of the client's error. */
export interface Refused {
  readonly type: 'refused';
  readonly code: string;
  readonly text: string;
}

export type TransactionResponse =
  | Granted
  | Refused
  | { readonly type: 'ok' }
  /** Also the response to a `read` or `verify` that has met a conflict. */
  | { readonly type: 'lock-ended' }
  | { readonly type: 'paused'; readonly token: string }
  | { readonly type: 'snapshot'; readonly node: number; readonly id: string }
  /** `busy` is `running` with a script that has run so long that other commands no longer wait for it. */
  | { readonly type: 'status'; readonly state: 'running' | 'committed' | 'aborted' | 'busy' }
  /** A busy script has locked one of the requested keys. */
  | { readonly type: 'busy' };

/** A prepared lock. It is stored in its slot, so it survives a failover. */
export interface Intent {
  readonly type: 'intent';
  readonly transaction: TransactionInfo;
  /** All locked keys, including those that were only read. */
  readonly keys: readonly string[];
  readonly changes: SlotChanges;
}

/** Stored in the primary slot from the commit until all participants have applied their intents. */
export interface CommitRecord {
  readonly type: 'commit';
  readonly transaction: TransactionInfo;
  readonly participants: readonly SlotId[];
}
