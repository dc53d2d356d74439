/**
 * Chooses the *victims*, the keys that a pool should evict next (`docs/internals/eviction.md#choosing-keys`). Keys are
 * ranked by *coldness*: their idle time, divided by a weight that grows with their read count.
 *
 * Each shard has a scan position that cycles through its keys, like the hand in the CLOCK algorithm. Keys are stored in
 * hash order, so a *window* of consecutive keys is a random sample that costs one seek. A key becomes a victim if its
 * coldness reaches a *cutoff*, which is computed from the recent windows of all the pool's shards. A window that has
 * only hot keys therefore yields no victim.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import { wallMsFromStamp } from '@torc/base/record/dot';
import {
  siblingCount,
  winningSiblingIsLive,
  winningSiblingIsTombstone,
  winningSiblingStamp,
  winningSiblingType,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import { readCollectionId } from '@torc/collections/pages/head';
import type { CollectionId } from '@torc/collections/pages/page-store';
import { EngineKey, keyRangeOfRingPositions } from '@torc/storage/key';
import { ScanBlockSource } from '@torc/storage/read/scan-block-source';
import type { Snapshot } from '@torc/storage/read/snapshot';
import type { EvictionParts } from './eviction-parts.ts';
import { isCollectionValueType } from '../store/collections/garbage-queue.ts';
import { keyExpiryMsOfRecord } from '../store/expired-key-access-reporter.ts';
import { RecordWalk, type ScanResumePoint } from '../store/record-walk.ts';
import type { AccessSketch } from './access-sketch.ts';
import { type Budget, isVolatile } from './budget.ts';
import { liveBytesAt } from './size-census.ts';
import type { Shard } from './size-ledger.ts';

/**
 * A window ends when it reaches any of these limits. `candidates` are evictable keys; `records` includes tombstones.
 */
const WINDOW = { candidates: 256, records: 1024, bytes: 1024 * 1024, shards: 8 };

/**
 * While eviction is behind on a slow disk, windows are this many times larger, because each seek takes several
 * event-loop turns.
 */
const SLOW_DISK_SCALE = 4;

/**
 * The cutoff is a quantile of the last `samples` keys, of which each window contributes `perWindow`. The first
 * `warmUpWindows` windows only fill this history, and yield no victims.
 */
const HISTORY = { samples: 512, perWindow: 16, warmUpWindows: 8 };

/** After this many consecutive windows without a victim, the cutoff may be outdated, so half the history is dropped. */
const STALE_AFTER_WINDOWS = 4;

/** Under the `lru` policies, a key's idle time is divided by its read count, up to this maximum. */
const MAX_LRU_WEIGHT = 8;

/** The coldness of a key under `volatile-ttl` is this number divided by its TTL in ms. */
const TTL_SCALE: number = 2 ** 36;

export interface Victim {
  readonly key: EngineKey;
  readonly shard: Shard;
  /** The stamp of the sampled value. */
  readonly stamp: number;
  /**
   * The number of siblings when sampled. A hint can add one, possibly without an expiry, and leave `stamp` unchanged.
   */
  readonly siblings: number;
  readonly sampledMs: number;
  readonly coldness: number;
  /** Set for a collection that has pages. */
  readonly id: CollectionId | undefined;
  /** The size of the collection's pages: 0 for a key without pages, and `undefined` until it has been measured. */
  pageBytes: number | undefined;
}

/**
 * The values from which a key's coldness is computed, since the coldness itself grows with time. `atMs` is the time of
 * the key's last use, or under `volatile-ttl` its expiry time.
 */
interface Usefulness {
  readonly atMs: number;
  readonly weight: number;
}

interface Window {
  readonly nowMs: number;
  readonly cutoff: number;
  readonly scale: number;
  readonly candidates: Usefulness[];
  readonly victims: Victim[];
  records: number;
  bytes: number;
}

export interface SamplerDeps extends Pick<EvictionParts, 'ports' | 'clock' | 'engine' | 'recordStore' | 'random'> {
  sketch(): AccessSketch | undefined;
}

export class VictimSampler {
  /** The number of consecutive windows without a victim. */
  fruitlessWindows = 0;
  /** The number of consecutive windows without any evictable key. */
  emptyWindows = 0;
  readonly #deps: SamplerDeps;
  readonly #policy: Budget['policy'];
  readonly #needsExpiry: boolean;
  readonly #readAhead: ScanBlockSource;
  readonly #hands = new WeakMap<Shard, ScanResumePoint>();
  /** The keys sampled from recent windows, oldest first. */
  #history: Usefulness[] = [];
  #windows = 0;

  constructor(deps: SamplerDeps, budget: Budget) {
    this.#deps = deps;
    this.#readAhead = new ScanBlockSource(deps.engine.parts.blocks, deps.engine.parts.compressor);
    this.#policy = budget.policy;
    this.#needsExpiry = isVolatile(budget) && !deps.ports.probe.planted('volatile-policy-evicts-any-key');
  }

  get isWarm(): boolean {
    return this.#windows >= HISTORY.warmUpWindows;
  }

  /** Returns the coldness that separates the coldest `share` of the history from the rest, or 0 if it is empty. */
  cutoff(share: number): number {
    const nowMs = this.#deps.clock.wallMs();
    const sorted = new Float64Array(this.#history.map((sample) => this.#coldnessOf(sample, nowMs))).sort();
    return sorted[Math.floor((1 - share) * sorted.length)] ?? 0;
  }

  /** Reads one window from randomly chosen `shards`. Returns the keys that reach `cutoff(share)`, coldest first. */
  async sample(shards: readonly Shard[], share: number, isUrgent: boolean): Promise<Victim[]> {
    const { clock, engine } = this.#deps;
    const cutoff = this.isWarm ? this.cutoff(share) : Infinity;
    const scale = isUrgent && this.isWarm && !engine.parts.blocks.readsInline ? SLOW_DISK_SCALE : 1;
    const window: Window = { nowMs: clock.wallMs(), cutoff, scale, candidates: [], victims: [], records: 0, bytes: 0 };
    const left = [...shards];
    const snapshot = engine.snapshots.takeUncommitted();
    try {
      for (let count = 0; count < WINDOW.shards && left.length > 0 && !isFull(window); count += 1)
        await this.#advance(this.#draw(left), snapshot, window);
    } finally {
      snapshot.close();
    }
    this.#remember(window);
    return window.victims.sort((a, b) => b.coldness - a.coldness);
  }

  resetWindowCounts(): void {
    this.fruitlessWindows = 0;
    this.emptyWindows = 0;
  }

  /** Whether the key has been read since it was sampled. */
  wasRead({ key, sampledMs }: Victim): boolean {
    const sketch = this.#sketchIfRanked();
    const nowMs = this.#deps.clock.wallMs();
    sketch?.find(key.bucket, key.bytes, key.start, key.end, nowMs);
    return sketch !== undefined && sketch.idleMs < nowMs - sampledMs;
  }

  /** Removes and returns a random shard, chosen with a probability proportional to its size. */
  #draw(shards: Shard[]): Shard {
    let left = this.#deps.random.fraction() * shards.reduce((sum, { bytes }) => sum + bytes, 0);
    const at = shards.findIndex(({ bytes }) => (left -= bytes) < 0);
    return shards.splice(at, 1)[0] as Shard;
  }

  async #advance(shard: Shard, snapshot: Snapshot, window: Window): Promise<void> {
    const { engine, random } = this.#deps;
    const range = keyRangeOfRingPositions(shard.db, shard.from, shard.to - 1);
    const { blocks } = engine.parts;
    // On a slow disk, read ahead. Each block would otherwise cost one event-loop turn.
    const walk = new RecordWalk(engine, snapshot, range, blocks.readsInline ? blocks.uncached : this.#readAhead);
    try {
      for (let more = await walk.begin(this.#hands.get(shard)); more; more = walk.nextNow() ?? (await walk.next())) {
        this.#examine(walk, shard, window);
        if (isFull(window)) return void this.#hands.set(shard, walk.place());
      }
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      // Continue at a random position, so that the scan does not stay stuck at an unreadable block.
      const position = shard.from + random.below(shard.to - shard.from);
      return void this.#hands.set(shard, { position, key: new Uint8Array(0) });
    }
    this.#hands.delete(shard);
    shard.isBarren = !shard.hasCandidate;
    shard.hasCandidate = false;
  }

  #examine(walk: RecordWalk, shard: Shard, window: Window): void {
    const { recordBytes, recordStart } = walk;
    window.records += 1;
    window.bytes += liveBytesAt(walk);
    if (winningSiblingIsTombstone(recordBytes, recordStart) || (this.#needsExpiry && !this.#hasExpiry(walk))) return;
    shard.hasCandidate = true;
    // Leave an expired key to background expiry.
    if (!winningSiblingIsLive(recordBytes, recordStart, window.nowMs)) return;
    const usefulness = this.#usefulnessAt(walk, window.nowMs);
    const coldness = this.#coldnessOf(usefulness, window.nowMs);
    window.candidates.push(usefulness);
    if (coldness < window.cutoff) return;
    const { keyBytes, keyStart, keyEnd } = walk.cursor;
    const isCollection = isCollectionValueType(winningSiblingType(recordBytes, recordStart));
    const id = isCollection
      ? readCollectionId(recordBytes, winningSiblingValueOffset(recordBytes, recordStart))
      : undefined;
    window.victims.push({
      key: new EngineKey().pointAtEncoded(keyBytes.slice(keyStart, keyEnd), 0, keyEnd - keyStart),
      shard,
      stamp: winningSiblingStamp(recordBytes, recordStart),
      siblings: siblingCount(recordBytes, recordStart),
      sampledMs: window.nowMs,
      coldness,
      id,
      pageBytes: id === undefined ? 0 : undefined,
    });
  }

  /** Whether a volatile policy may evict the key. If the database keeps siblings, each value must have an expiry. */
  #hasExpiry(walk: RecordWalk): boolean {
    const { key, recordBytes, recordStart } = walk;
    if (keyExpiryMsOfRecord(recordBytes, recordStart) === 0) return false;
    if (siblingCount(recordBytes, recordStart) === 1 || !this.#deps.recordStore.keepsSiblings(key.bucket)) return true;
    return walk.record().siblings.every(({ tombstone, expiresAtMs }) => tombstone === true || (expiresAtMs ?? 0) > 0);
  }

  #usefulnessAt({ key, recordBytes, recordStart }: RecordWalk, nowMs: number): Usefulness {
    if (this.#policy === 'volatile-ttl') return { atMs: keyExpiryMsOfRecord(recordBytes, recordStart), weight: 1 };
    const writtenMs = wallMsFromStamp(winningSiblingStamp(recordBytes, recordStart));
    const sketch = this.#sketchIfRanked();
    if (sketch === undefined) return { atMs: writtenMs, weight: 1 };
    sketch.find(key.bucket, key.bytes, key.start, key.end, nowMs);
    const { reads, idleMs } = sketch;
    const uses = Math.max(reads, 1);
    const weight = this.#policy.endsWith('lfu') ? uses ** 2 : Math.min(uses, MAX_LRU_WEIGHT);
    return { atMs: Math.max(writtenMs, nowMs - idleMs), weight };
  }

  #coldnessOf({ atMs, weight }: Usefulness, nowMs: number): number {
    if (this.#policy === 'volatile-ttl') return TTL_SCALE / (Math.max(0, atMs - nowMs) + 1);
    return this.#policy.endsWith('random') ? 1 : (Math.max(0, nowMs - atMs) + 1) / weight;
  }

  #sketchIfRanked(): AccessSketch | undefined {
    return this.#policy.endsWith('lru') || this.#policy.endsWith('lfu') ? this.#deps.sketch() : undefined;
  }

  #remember({ candidates, victims, cutoff }: Window): void {
    const { random } = this.#deps;
    this.#windows += 1;
    this.emptyWindows = candidates.length > 0 ? 0 : this.emptyWindows + 1;
    this.fruitlessWindows = victims.length > 0 || cutoff === Infinity ? 0 : this.fruitlessWindows + 1;
    const isStale = candidates.length > 0 && this.fruitlessWindows >= STALE_AFTER_WINDOWS;
    if (isStale) this.#history.splice(0, Math.ceil(this.#history.length / 2));
    for (let left = HISTORY.perWindow; left > 0 && candidates.length > 0; left -= 1)
      this.#history.push(...candidates.splice(random.below(candidates.length), 1));
    this.#history.splice(0, this.#history.length - HISTORY.samples);
  }
}

function isFull({ candidates, records, bytes, scale }: Window): boolean {
  return Math.max(candidates.length / WINDOW.candidates, records / WINDOW.records, bytes / WINDOW.bytes) >= scale;
}
