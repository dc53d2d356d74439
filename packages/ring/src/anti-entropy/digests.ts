/**
 * Computes digests of a replica's records, as a Merkle tree, per range or per key. Trees are built on demand, so they
 * add no cost to writes, and no stored tree can disagree with the records.
 *
 * Each call takes its snapshot synchronously, and reads it in time slices (`pacing/background-work-pacer.ts`). It
 * resolves to `undefined` if a block is damaged, the node is stopping, or the comparison has been abandoned.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { KeyDigest, KeyDigests } from '@torc/cluster/merkle/key-differences';
import { type Digest, type DigestHashSeed, digestOf, MerkleTree } from '@torc/cluster/merkle/tree';
import { isAbsent } from '@torc/storage/absent-record';
import { isPurgeable, purgeRuleOfBucket } from '@torc/storage/compaction/purge-rule';
import type { Cursor } from '@torc/storage/cursor';
import type { KeyRange } from '@torc/storage/key';
import { ScanBlockSource } from '@torc/storage/read/scan-block-source';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { NodeParts } from '@torc/node/node-parts';
import { BACKGROUND_SLICE_MS } from '@torc/node/pacing/background-work-pacer';
import type { BackgroundWorkKind } from '@torc/node/pacing/shares';
import { enclosingKeyRangeOf, isCursorKeyBelowUpperBound } from '@torc/node/store/ranges';
import { RecordWalk } from '@torc/node/store/record-walk';

type LocalParts = Pick<NodeParts, 'engine' | 'evictor' | 'pacer' | 'ports'>;

/**
 * While hashing records, check whether the time slice is used up after every this many bytes. Each record counts as its
 * size plus a fixed `STEP_BYTES`.
 */
const LOOK_BYTES = 16 * 1024;
const STEP_BYTES = 256;

/** Maximum total size of the keys in one list of per-key digests. The list is truncated at this size. */
const LISTED_BYTES = 1024 * 1024;

/** A range never begins at a longer key, which keeps the messages that name many ranges small. */
const MAX_BOUND_BYTES = 256;

/** Consecutive key ranges. Range n runs from `bounds[n]` up to `bounds[n + 1]`. */
export interface KeyRangeDigests {
  readonly bounds: readonly Uint8Array[];
  readonly digests: readonly Digest[];
}

/** The parameters of a Merkle tree comparison. The leader and the follower must use the same ones. */
interface DigestOptions extends DigestHashSeed {
  /** Tombstones below this timestamp are ignored, because each replica purges them on its own compaction schedule. */
  readonly horizon: number;
  readonly isCaughtUp: boolean;
  readonly isUrgent: boolean;
}

export interface DigestRequest extends DigestOptions {
  /** Returns false to cancel the scan. Called before each time slice. */
  isWanted(): boolean;
}

/** Called with each record and its digest. Returns false to stop the iteration. */
type Visit = (walk: RecordWalk, digest: Digest) => boolean;

export class DigestReader {
  readonly #node: LocalParts;
  readonly #ignoresRecords: boolean;
  #isClosed = false;

  constructor(node: LocalParts) {
    this.#node = node;
    this.#ignoresRecords = node.ports.probe.planted('tree-of-keys-only');
  }

  async tree(
    ranges: readonly KeyRange[],
    partitionBits: number,
    request: DigestRequest,
  ): Promise<MerkleTree | undefined> {
    const tree = new MerkleTree(partitionBits);
    const isRead = await this.#read(ranges, request, ({ cursor, key }, digest) => {
      tree.add(key.bucket, key.position, digest, sizeAt(cursor));
      return true;
    });
    return isRead ? tree : undefined;
  }

  async keys(ranges: readonly KeyRange[], request: DigestRequest): Promise<KeyDigests | undefined> {
    const digests: KeyDigest[] = [];
    let [sizeBytes, isCut] = [0, false];
    const isRead = await this.#read(ranges, request, ({ cursor: { keyBytes, keyStart, keyEnd } }, digest) => {
      isCut = digests.length === PEER_LIMITS.pageEntries || sizeBytes >= LISTED_BYTES;
      if (!isCut) digests.push({ key: keyBytes.slice(keyStart, keyEnd), ...digest });
      sizeBytes += keyEnd - keyStart;
      return !isCut;
    });
    return isRead ? { digests, isCut } : undefined;
  }

  /**
   * Divides the keys from `from` to `to` into ranges with about `rangeBytes` of records. If one message cannot name
   * them all, the last bound is below `to`.
   */
  async divide(
    from: Uint8Array,
    to: Uint8Array,
    rangeBytes: number,
    request: DigestRequest,
  ): Promise<KeyRangeDigests | undefined> {
    const bounds = [from];
    const digests = [new DigestSum()];
    let sizeBytes = 0;
    const isRead = await this.#read([{ from, to }], request, ({ cursor }, digest) => {
      if (sizeBytes >= rangeBytes && cursor.keyEnd - cursor.keyStart <= MAX_BOUND_BYTES) {
        const boundCount = bounds.push(new Uint8Array(cursor.keyBytes.subarray(cursor.keyStart, cursor.keyEnd)));
        if (boundCount === PEER_LIMITS.pageEntries) return false;
        digests.push(new DigestSum());
        sizeBytes = 0;
      }
      digests.at(-1)?.add(digest);
      sizeBytes += sizeAt(cursor);
      return true;
    });
    if (bounds.length === digests.length) bounds.push(to);
    return isRead ? { bounds, digests } : undefined;
  }

  /** Returns the digest of each range between two neighbours in `bounds`, which must be at least two ascending keys. */
  async between(bounds: readonly Uint8Array[], request: DigestRequest): Promise<Digest[] | undefined> {
    const digests = bounds.slice(1).map(() => new DigestSum());
    const range = { from: bounds[0] as Uint8Array, to: bounds.at(-1) as Uint8Array };
    let at = 0;
    const isRead = await this.#read([range], request, ({ cursor }, digest) => {
      while (!isCursorKeyBelowUpperBound(cursor, bounds[at + 1])) at += 1;
      digests[at]?.add(digest);
      return true;
    });
    return isRead ? digests : undefined;
  }

  close(): void {
    this.#isClosed = true;
  }

  async #read(ranges: readonly KeyRange[], request: DigestRequest, visit: Visit): Promise<boolean> {
    if (this.#isClosed) return false;
    const snapshot = this.#node.engine.snapshots.take().withHiddenRecords();
    try {
      return await this.#walk(snapshot, ranges, request, visit);
    } catch (error) {
      // Return false if the records cannot be read. A damaged block needs no handling here: the engine has already
      // reported it, and the replica will be rebuilt.
      if (error instanceof DamageError || error instanceof DiskError || error instanceof Refusal) return false;
      throw error;
    } finally {
      snapshot.close();
    }
  }

  async #walk(snapshot: Snapshot, ranges: readonly KeyRange[], request: DigestRequest, visit: Visit): Promise<boolean> {
    const { engine, evictor, pacer, ports } = this.#node;
    const kind = kindOf(request);
    // Caught-up replicas may differ in the tombstones of a cache, which each purges at its own time, so those are
    // ignored. A catch-up includes them, so that the follower receives those that it lacks.
    const early = request.isCaughtUp ? evictor.horizons.purgingEarly() : [];
    const databaseHorizons = Object.fromEntries(early.map((db) => [db, Infinity]));
    const purged = { horizon: request.horizon - 1, wallMs: 0, databaseHorizons };
    await pacer.slice(kind);
    let [beganMs, sizeBytes] = [ports.clock.monotonicMs(), 0];
    if (this.#isCancelled(request)) return false;
    // Without read-ahead, a slow disk would allow only one block per time slice.
    const blocks = new ScanBlockSource(engine.parts.blocks, engine.parts.compressor, { prefersInline: true });
    const walk = new RecordWalk(engine, snapshot, enclosingKeyRangeOf(ranges), blocks);
    let more = await walk.begin();
    for (const { from, to } of ranges) {
      if (more && isCursorKeyBelowUpperBound(walk.cursor, from)) more = await walk.seek(from);
      for (; more && isCursorKeyBelowUpperBound(walk.cursor, to); more = walk.nextNow() ?? (await walk.next())) {
        const { recordBytes, recordStart, recordEnd } = walk.cursor;
        const rule = early.length === 0 ? purged : purgeRuleOfBucket(purged, walk.key.bucket);
        const isNone = isAbsent(recordBytes, recordStart) || isPurgeable(recordBytes, recordStart, recordEnd, rule);
        if (!isNone && !visit(walk, this.#digestAt(walk, request))) return true;
        sizeBytes += STEP_BYTES + recordEnd - recordStart;
        if (sizeBytes < LOOK_BYTES) continue;
        sizeBytes = 0;
        if (ports.clock.monotonicMs() - beganMs < BACKGROUND_SLICE_MS) continue;
        pacer.worked(kind, beganMs);
        await pacer.slice(kind);
        if (this.#isCancelled(request)) return false;
        beganMs = ports.clock.monotonicMs();
      }
    }
    pacer.worked(kind, beganMs);
    return true;
  }

  #isCancelled(request: DigestRequest): boolean {
    return this.#isClosed || !request.isWanted();
  }

  #digestAt({ cursor }: RecordWalk, key: DigestHashSeed): Digest {
    if (!this.#ignoresRecords) return digestOf(cursor, key);
    const { keyBytes, keyStart, keyEnd } = cursor;
    return digestOf({ keyBytes, keyStart, keyEnd, recordBytes: keyBytes, recordStart: 0, recordEnd: 0 }, key);
  }
}

class DigestSum implements Digest {
  low = 0;
  high = 0;

  add({ low, high }: Digest): void {
    this.low = (this.low + low) >>> 0;
    this.high = (this.high + high) >>> 0;
  }
}

function sizeAt({ keyStart, keyEnd, recordStart, recordEnd }: Cursor): number {
  return keyEnd - keyStart + recordEnd - recordStart;
}

function kindOf({ isCaughtUp, isUrgent }: DigestOptions): BackgroundWorkKind {
  if (!isCaughtUp) return 'catch-up';
  return isUrgent ? 'repair' : 'daily-repair';
}
