/**
 * A member's part in commands across slots (`docs/internals/transactions.md`). The field names are public. The report
 * names no keys, and takes time in proportion to the locks that exist at the moment.
 */
import { SLOT_COUNT } from '@torc/base/position';
import { wallMsFromStamp } from '@torc/base/record/dot';
import { shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import type { SlotLock } from '@torc/cluster/transactions/lock-table';
import { databaseOfSlot, firstPositionOfSlot, type TransactionInfo } from '@torc/cluster/transactions/messages';
import type { ContendedKey } from '@torc/ring/transactions/lock-contention';
import type { TransactionCounts } from '@torc/ring/transactions/primary-run';
import type { RingMember } from '../member.ts';

export interface OldestIntent {
  /** The time since the command that created the intent was first sent, or admitted after a wait. */
  readonly ageMs: number;
  /** The slot that decides the outcome; 0 in an unsharded database. `leader` is null if it is not known. */
  readonly primary: { readonly db: number; readonly slot: number; readonly leader: string | null };
}

export interface CrossSlotStatus {
  /** The commands whose primary was this node: since it started, and in the last five to ten seconds. */
  readonly totals: Readonly<TransactionCounts>;
  readonly perSecond: Readonly<TransactionCounts>;
  readonly running: number;
  /** Commands that wait for their turn, because too many run or their memory is used up. */
  readonly waiting: number;
  /** The remaining fields describe the slots that this node leads. `locks` does not include intents. */
  readonly locks: number;
  readonly intents: number;
  readonly commitRecords: number;
  readonly keysInDoubt: number;
  /** Partitions whose intents cannot be read from disk. All their keys are in doubt, but not in `keysInDoubt`. */
  readonly partitionsInDoubt: number;
  /** The oldest intent in doubt, or the oldest intent if none is in doubt. */
  readonly oldestIntent: OldestIntent | null;
}

export function crossSlotStatus(member: RingMember): CrossSlotStatus {
  const { counts, rates, state } = member.transactions;
  const { node, records, commandCount } = state;
  const { table, unloaded } = node.recordStore.slotLocks;
  let [intents, keysInDoubt, commitRecords] = [0, 0, 0];
  let oldest: SlotLock | undefined;
  for (const lock of table.all) {
    if (lock.written === undefined) continue;
    intents += 1;
    if (lock.queue.isInDoubt) keysInDoubt += lock.keys.size;
    if (oldest === undefined || isMoreUrgent(lock, oldest)) oldest = lock;
  }
  for (const { content } of records.all()) if (content.type === 'commit') commitRecords += 1;
  const waiting = member.transactions.countWaiting().admission;
  return {
    totals: { ...counts },
    perSecond: rates.perSecond(node.ports.clock.monotonicMs()),
    running: commandCount - waiting,
    waiting,
    locks: table.all.size - intents,
    intents,
    commitRecords,
    keysInDoubt,
    partitionsInDoubt: [...unloaded.values()].filter(({ isInDoubt }) => isInDoubt).length,
    oldestIntent: oldest === undefined ? null : describeIntent(member, oldest.transaction),
  };
}

/** These have key prefixes, and so are not part of `CrossSlotStatus`, which metrics and logs use. */
export function contendedKeysOf({ ring, transactions }: RingMember): ContendedKey[] {
  const { node, participant } = transactions.state;
  const keys = participant.contention.contendedKeys(node.ports.clock.monotonicMs());
  return keys.filter(({ db }) => shardingLayoutOf(ring.topology, db) === 'sharded');
}

/** Whether the node has been the primary of a command since it started, or takes part in one now. */
export function hasCrossSlotActivity(status: CrossSlotStatus): boolean {
  const { totals, running, waiting, locks, intents, commitRecords, partitionsInDoubt } = status;
  const figures = [...Object.values(totals), running, waiting, locks, intents, commitRecords, partitionsInDoubt];
  return figures.some((figure) => figure > 0);
}

function isMoreUrgent({ queue, transaction }: SlotLock, other: SlotLock): boolean {
  return queue.isInDoubt === other.queue.isInDoubt ? transaction.stamp < other.transaction.stamp : queue.isInDoubt;
}

function describeIntent(
  { leaders, node, ring, router }: RingMember,
  { primary, stamp }: TransactionInfo,
): OldestIntent {
  const db = databaseOfSlot(primary);
  const partition = leaders.partitions.at(db, firstPositionOfSlot(primary));
  const actor = partition === undefined ? undefined : router.leaderOf(partition);
  const leader = actor === undefined ? null : (ring.member(actor)?.id ?? null);
  const ageMs = Math.max(0, Math.round(node.wallMs() - wallMsFromStamp(stamp)));
  return { ageMs, primary: { db, slot: primary % SLOT_COUNT, leader } };
}
