/**
 * Keeps the keys of a large hash tag between the pages of a scan. A tag is stored in name order but scanned in the
 * order of places, so each page would otherwise read all of it.
 *
 * 1. A list is never older than a scan that uses it, so it has every key that exists throughout that scan. A page that
 *    enters the tag drops the list, and a list serves only the term in which it was read. At a level that
 *    accepts any replica, a scan may enter the tag on another node, and the list is then one more kind of stale copy.
 * 2. A list has all keys of a range of places. If the tag is too large, that range ends early.
 */
import { copyBytes, readU32 } from '@torc/base/bytes';
import { ByteWriter } from '@torc/base/byte-writer';
import type { EngineKey } from '@torc/storage/key';
import { CURSORS_PER_RING_POSITION, pageBoundaryOf } from '@torc/node/store/scan-cursor';

const MAX_LISTS = 64;
/** The size of all lists together. */
const MAX_BYTES: number = 32 * 1024 * 1024;
const IDLE_MS = 10_000;

/** The keys are grouped by place, and a group is sorted when a page reaches it. */
const GROUPS = 1024;
const PLACES_PER_GROUP = CURSORS_PER_RING_POSITION / GROUPS;

/** An entry has its place and the key's length, and then the key. */
const ENTRY_HEADER_BYTES = 8;
const OFFSETS: number = 2 ** 31;

export interface TagIdentity {
  readonly bucket: number;
  readonly position: number;
  /** Everything else that the list depends on, such as the term and the wanted type. */
  readonly variant: string;
}

export class TagKeys {
  readonly tag: TagIdentity;
  readonly firstPlace: number;
  isComplete = false;
  usedMs = 0;
  bytes = 0;
  readonly #groups: (ByteWriter | undefined)[] = [];
  #endGroup = GROUPS;
  #sorted: { readonly group: ByteWriter; readonly entries: Float64Array } | undefined;

  constructor(tag: TagIdentity, firstPlace: number) {
    this.tag = tag;
    this.firstPlace = firstPlace;
  }

  /** The first place that the list lacks. */
  get endPlace(): number {
    return this.#endGroup * PLACES_PER_GROUP;
  }

  add(place: number, { bytes, start, end }: EngineKey): void {
    const group = (this.#groups[Math.floor(place / PLACES_PER_GROUP)] ??= new ByteWriter(0));
    this.bytes -= group.bytes.length;
    group.u32(place);
    group.u32(end - start);
    const at = group.grow(end - start);
    copyBytes(bytes, start, end, group.bytes, at);
    this.bytes += group.bytes.length;
  }

  /** Whether the list has a group that `dropLastGroup` may take. It keeps its first, so that a scan advances. */
  get mayShrink(): boolean {
    return this.endPlace - PLACES_PER_GROUP > this.firstPlace;
  }

  dropLastGroup(): void {
    this.#endGroup -= 1;
    this.bytes -= this.#groups[this.#endGroup]?.bytes.length ?? 0;
    this.#groups[this.#endGroup] = undefined;
  }

  /** Returns the keys from a place on. Only those of a single page boundary can exceed the limits. */
  page(from: number, maxKeys: number, maxBytes: number): { keys: Uint8Array[]; nextPlace: number } {
    const keys: Uint8Array[] = [];
    let [keyBytes, boundary, keysBelow] = [0, -1, 0];
    for (let group = Math.floor(from / PLACES_PER_GROUP); group < this.#endGroup; group += 1) {
      const writer = this.#groups[group];
      if (writer === undefined) continue;
      for (const entry of this.#entriesOf(writer)) {
        const place = Math.floor(entry / OFFSETS);
        if (place < from) continue;
        if (pageBoundaryOf(place) !== boundary) [boundary, keysBelow] = [pageBoundaryOf(place), keys.length];
        if (keysBelow > 0 && (keys.length >= maxKeys || keyBytes >= maxBytes))
          return { keys: keys.slice(0, keysBelow), nextPlace: boundary };
        const start = entry - place * OFFSETS + ENTRY_HEADER_BYTES;
        const length = readU32(writer.bytes, start - 4);
        keys.push(writer.bytes.subarray(start, start + length));
        keyBytes += length;
      }
    }
    return { keys, nextPlace: this.endPlace };
  }

  /** Returns `place * OFFSETS + offset` for each key of a group, in ascending order. */
  #entriesOf(group: ByteWriter): Float64Array {
    if (this.#sorted?.group === group) return this.#sorted.entries;
    const { bytes, end } = group;
    const found: number[] = [];
    for (let at = 0; at < end; at += ENTRY_HEADER_BYTES + readU32(bytes, at + 4))
      found.push(readU32(bytes, at) * OFFSETS + at);
    this.#sorted = { group, entries: Float64Array.from(found).sort() };
    return this.#sorted.entries;
  }
}

export class TagReadAhead {
  /** The least recently created comes first. */
  #lists: TagKeys[] = [];
  /** A list that is being filled takes memory even if it has been dropped. */
  readonly filling: Set<TagKeys> = new Set();

  find({ bucket, position, variant }: TagIdentity, place: number): TagKeys | undefined {
    return this.#lists.findLast(
      ({ tag, isComplete, firstPlace, endPlace }) =>
        isComplete &&
        tag.bucket === bucket &&
        tag.position === position &&
        tag.variant === variant &&
        place >= firstPlace &&
        place < endPlace,
    );
  }

  /** Call in the turn of the snapshot from which the list is filled. */
  create(tag: TagIdentity, place: number, nowMs: number): TagKeys {
    const list = new TagKeys(tag, place);
    list.usedMs = nowMs;
    this.#lists = [...this.#lists.slice(1 - MAX_LISTS), list];
    return list;
  }

  /** Call while a list grows. The largest lists end earlier, until all fit. */
  shrink(): void {
    const all = [...new Set([...this.#lists, ...this.filling])];
    while (all.reduce((sum, { bytes }) => sum + bytes, 0) > MAX_BYTES) {
      const [largest] = all.filter(({ mayShrink }) => mayShrink).sort((a, b) => b.bytes - a.bytes);
      if (largest === undefined) return;
      largest.dropLastGroup();
    }
  }

  /** Call for the positions that a page has entered, before its reply. */
  drop(bucket: number, from: number, to: number): void {
    this.#lists = this.#lists.filter(({ tag }) => tag.bucket !== bucket || tag.position < from || tag.position > to);
  }

  remove(list: TagKeys): void {
    this.#lists = this.#lists.filter((other) => other !== list);
  }

  dropIdle(nowMs: number): void {
    if (this.#lists.length > 0) this.#lists = this.#lists.filter(({ usedMs }) => nowMs - usedMs < IDLE_MS);
  }
}
