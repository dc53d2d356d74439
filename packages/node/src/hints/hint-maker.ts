/**
 * Makes the record of a hint.
 *
 * 1. A node gives the dots of its hints under an actor of their own (`hintActorOf`). Otherwise an interval that it
 *    extends as a leader would cover a hint that it has not merged yet.
 * 2. An interval of that actor is extended only over hints that the new record has seen, or that lose to it anyway.
 * 3. A write that may have reached a leader supersedes nothing, and stands at the stamp that it was sent with. So it
 *    stays below every write that replaced it meanwhile.
 * 4. A hint leaves out siblings that a leader wrote. A copy may hold one that is never committed, and whose command
 *    runs again at the next leader: the hint would bring it back as a second sibling.
 */
import { Refusal } from '@torc/base/errors';
import { covers, type VersionVector } from '@torc/base/record/version-vector';
import { encodedBytes } from '@torc/base/record/codec';
import { hintActorOf } from '@torc/base/record/dot';
import { PRUNE_ABOVE_ENTRIES } from '@torc/base/record/prune';
import type { TorcRecord } from '@torc/base/record/record';
import { highestKnown, writeRecord } from '@torc/base/record/write';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '../node-parts.ts';
import { textOfKey } from '../replication/copies/hint-records.ts';
import { requireFewSiblings } from '../store/record-store.ts';
import type { NextVersion } from '../store/views.ts';

/** The number of keys without a local copy whose last hint is remembered. */
const REMEMBERED_KEYS = 4096;

export interface HintedWrite {
  readonly key: EngineKey;
  readonly next: NextVersion;
  readonly context: VersionVector | undefined;
  /** The merge of the copies and hints that were asked. */
  readonly base: TorcRecord | undefined;
  /** A whole copy on this node is among them. */
  readonly hasCopy: boolean;
  /** The stamp with which the command was sent to a leader; 0: no leader has it. */
  readonly sentStamp: number;
}

export class HintMaker {
  readonly #node: NodeParts;
  readonly #isFull: () => boolean;
  readonly #lastStamps = new Map<string, number>();

  /** `isFull`: the hints that this node holds take all the memory that they may. */
  constructor(node: NodeParts, isFull: () => boolean) {
    this.#node = node;
    this.#isFull = isFull;
  }

  keepsSiblings({ bucket }: EngineKey): boolean {
    return this.#node.buckets.some(({ db, conflict }) => db === bucket && conflict === 'siblings');
  }

  /** Throws a `Refusal`. */
  make(write: HintedWrite): TorcRecord {
    const { engine, identity, limits, recordStore, stamps } = this.#node;
    const { key, next, context, base, sentStamp } = write;
    recordStore.requireSizes(key.end - key.start, next.valueEnd - next.valueStart, next.storedBytes);
    if (this.#isFull()) {
      const text =
        'this node holds as many hints as it may (--hint-bytes): bring back a majority of the replicas; nothing was written';
      throw new Refusal('memory-full', text);
    }
    engine.admit(next.tombstone);
    // An earlier write through this node may stand at a stamp that was only heard of, and `base` may lack it.
    const seen = { highest: Math.max(highestKnown(base, context), sentStamp, stamps.highest) };
    stamps.prepare(seen);
    const dot = { actor: hintActorOf(identity.actor), stamp: stamps.next(seen) };
    if (sentStamp > 0) return writeRecord(undefined, next.version(sentStamp), dot, { lineageFloor: 0 });
    const options = { lineageFloor: this.#floorOf(write, dot.stamp), ...(context === undefined ? {} : { context }) };
    const record = writeRecord(base, next.version(0), dot, options);
    requireFewSiblings(record, encodedBytes(record), limits.siblings);
    if (context === undefined || base === undefined || !this.keepsSiblings(key) || !mayBeUndone(base, context))
      return record;
    const newest = base.vector.findLast(({ actor }) => actor === dot.actor)?.upto ?? 0;
    return writeRecord(undefined, next.version(0), dot, {
      context,
      lineageFloor: Math.max(options.lineageFloor, newest),
    });
  }

  /** The stamp that the newest interval has to reach to be extended. */
  #floorOf({ key, hasCopy }: HintedWrite, stamp: number): number {
    if (!this.keepsSiblings(key)) return 0;
    const text = textOfKey(key);
    const last = this.#lastStamps.get(text) ?? stamp;
    this.#lastStamps.delete(text);
    // A replica holds each hint until its copy has it.
    if (hasCopy) return this.#node.recordStore.lineageFloor;
    if (this.#lastStamps.size >= REMEMBERED_KEYS) this.#lastStamps.clear();
    this.#lastStamps.set(text, stamp);
    return last;
  }
}

/** Leaving siblings out may cost an interval. With a long vector a false sibling is the smaller harm, as in pruning. */
function mayBeUndone({ vector, siblings }: TorcRecord, context: VersionVector): boolean {
  return (
    vector.length < PRUNE_ABOVE_ENTRIES &&
    siblings.some(({ dot }) => dot.actor < hintActorOf(0) && !covers(context, dot))
  );
}
