/**
 * Builds the record of a hint: a write that is accepted without the partition's leader, and delivered to the leader
 * later.
 *
 * A record's version vector says which writes the record includes. For each writer, it lists intervals of that writer's
 * timestamps. These rules keep the vectors correct:
 *
 * 1. A node uses a separate writer id for its hints (`actorIdForHintedHandoffWrites`). Suppose that it used one id for
 *    everything. An interval that it extends as a leader could then span the timestamp of a hint that it has not merged
 *    yet.
 * 2. A new hint may extend an interval over earlier hints only if the new record includes those hints, or would win
 *    against them anyway.
 * 3. If the write was already sent to a leader, the leader may have run it. Such a hint supersedes no other version,
 *    and is ordered by the time at which the write was sent. If the leader did run the write, the hint loses against
 *    every write that has replaced it since.
 * 4. A hint omits the concurrent versions (siblings) that a leader wrote. The leader might fail before it commits such
 *    a version, and the command that wrote it then runs again on the next leader. A hint that included the first
 *    version would bring it back as a duplicate.
 * 5. A hint never carries a collection. Its head would be stored without its pages.
 */
import { assert } from '@torc/base/assert';
import { Refusal } from '@torc/base/errors';
import { vectorCoversDot, type VersionVector } from '@torc/base/record/version-vector';
import { encodedRecordBytes } from '@torc/base/record/codec';
import { actorIdForHintedHandoffWrites } from '@torc/base/record/dot';
import { tombstoneLosingCollectionSiblings } from '@torc/base/record/losing-collections';
import { VECTOR_PRUNE_THRESHOLD_ENTRIES } from '@torc/base/record/prune';
import type { TorcRecord } from '@torc/base/record/record';
import { STRING } from '@torc/base/record/value-type';
import { highestStampInRecordOrCausalContext, recordAfterWrite } from '@torc/base/record/write';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { requireWithinSiblingLimits } from '@torc/node/store/sibling-limits';
import type { ValueVersionToWrite } from '@torc/node/store/views';
import { keyBytesToString } from '../replication/replica-store/change-list.ts';

type LocalParts = Pick<NodeParts, 'advice' | 'engine' | 'identity' | 'limits' | 'ports' | 'recordStore' | 'stamps'>;

/**
 * Maximum size of the cache that maps a key to the timestamp of this node's last hinted write of it. The cache holds
 * only keys for which this node has no replica.
 */
const REMEMBERED_KEYS = 4096;

export interface HintedWrite {
  readonly key: EngineKey;
  readonly next: ValueVersionToWrite;
  readonly context: VersionVector | undefined;
  /** The key's record, merged from the replicas and hints that were read. */
  readonly base: TorcRecord | undefined;
  /** Whether a complete replica on this node was among the sources that were merged into `base`. */
  readonly hasCompleteReplica: boolean;
  /** The timestamp at which the command was sent to a leader, or 0 if no leader has received it. */
  readonly sentStamp: number;
}

export class HintRecordBuilder {
  readonly #node: LocalParts;
  readonly #isFull: () => boolean;
  readonly #carriesHeads: boolean;
  readonly #lastStamps = new Map<string, number>();

  /** `isFull` returns whether this node's hints have reached their memory limit. */
  constructor(node: LocalParts, isFull: () => boolean) {
    this.#node = node;
    this.#isFull = isFull;
    this.#carriesHeads = node.ports.probe.planted('hint-carries-head');
  }

  keepsSiblings({ bucket }: EngineKey): boolean {
    return this.#node.recordStore.keepsSiblings(bucket);
  }

  /**
   * Builds the record for a hinted write. Throws a `Refusal` if the write is rejected, for example because a size or
   * memory limit is exceeded.
   */
  make(write: HintedWrite): TorcRecord {
    const { engine, identity, limits, recordStore, stamps } = this.#node;
    const { key, next, context, base, sentStamp } = write;
    assert(next.type === STRING, 'a command that writes a collection must not be hintable');
    recordStore.requireSizes(key.end - key.start, next.valueEnd - next.valueStart, next.storedBytes);
    if (this.#isFull()) {
      const problem = `this node's hints have reached their memory limit${this.#node.advice.hintMemoryLimit}`;
      throw new Refusal('memory-full', `${problem}: bring back a majority of the replicas; nothing was written`);
    }
    engine.admit(next.tombstone);
    // The new timestamp must also exceed every timestamp that this node knows of, not only those in the record that was
    // read (`base`). An earlier write through this node may be missing from that record, and may have got its timestamp
    // from a peer's clock. The new write must still win against that earlier write.
    const seen = { highest: Math.max(highestStampInRecordOrCausalContext(base, context), sentStamp, stamps.highest) };
    stamps.prepare(seen);
    const dot = { actor: actorIdForHintedHandoffWrites(identity.actor), stamp: stamps.next(seen) };
    if (sentStamp > 0) return recordAfterWrite(undefined, next.version(sentStamp), dot, { lineageFloor: 0 });
    const lineageFloor = this.#floorOf(write, dot.stamp);
    const options = context === undefined ? { lineageFloor } : { lineageFloor, context };
    const written = recordAfterWrite(base, next.version(0), dot, options);
    const record = this.#carriesHeads ? written : tombstoneLosingCollectionSiblings(written);
    requireWithinSiblingLimits(record, encodedRecordBytes(record), limits.siblings);
    if (context === undefined || base === undefined || !this.keepsSiblings(key) || !mayBeUndone(base, context))
      return record;
    const newest = base.vector.findLast(({ actor }) => actor === dot.actor)?.upto ?? 0;
    return recordAfterWrite(undefined, next.version(0), dot, {
      context,
      lineageFloor: Math.max(lineageFloor, newest),
    });
  }

  /**
   * Returns the timestamp that decides how a new hinted write is added to its key's version vector. The vector lists
   * this node's hinted writes as intervals of timestamps. If the newest interval ends at or after the returned
   * timestamp, it is extended to include the new write. Otherwise the write starts a new interval.
   */
  #floorOf({ key, hasCompleteReplica }: HintedWrite, stamp: number): number {
    if (!this.keepsSiblings(key)) return 0;
    const text = `${key.bucket} ${keyBytesToString(key.bytes, key.start, key.end)}`;
    const last = this.#lastStamps.get(text) ?? stamp;
    this.#lastStamps.delete(text);
    // If this node has a replica, extend version vector intervals by the same rule as for ordinary writes. This is safe
    // because the record that was read includes all of this node's earlier hinted writes of the key. Each of them is
    // either still stored here as a hint, or has reached the local replica.
    if (hasCompleteReplica) return this.#node.recordStore.writer.lineageFloor;
    if (this.#lastStamps.size >= REMEMBERED_KEYS) this.#lastStamps.clear();
    this.#lastStamps.set(text, stamp);
    return last;
  }
}

/**
 * Whether the record has a concurrent version (sibling) that a leader wrote and the client has not seen. A hinted write
 * must omit such a version, because the leader might fail before committing it (rule 4 in the file header).
 *
 * Omitting a version can lengthen the version vector, so this function returns false if the vector is already long. The
 * hinted write then keeps the version. At worst the key ends up with a duplicate sibling, which can also happen when a
 * long vector is pruned.
 */
function mayBeUndone({ vector, siblings }: TorcRecord, context: VersionVector): boolean {
  return (
    vector.length < VECTOR_PRUNE_THRESHOLD_ENTRIES &&
    siblings.some(({ dot }) => dot.actor < actorIdForHintedHandoffWrites(0) && !vectorCoversDot(context, dot))
  );
}
