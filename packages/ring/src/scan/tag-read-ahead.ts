/**
 * Keeps the keys of a large hash tag between the pages of a scan. A tag is stored in name order but scanned in the
 * order of places, so each page would otherwise read all of it.
 *
 * 1. A list is never older than a scan that uses it, so it has every key that exists throughout that scan. A page that
 *    enters the tag drops the list, and a list serves only the term in which it was read. At a level that
 *    accepts any replica, a scan may enter the tag on another node, and the list is then one more kind of stale copy.
 * 2. A list has all keys of a range of places. If the tag is too large, that range ends early.
 */
import { readU32 } from '@torc/base/bytes';
import { ByteWriter } from '@torc/base/byte-writer';
import type { EngineKey } from '@torc/storage/key';
import { CURSORS_PER_RING_POSITION } from './cursor.ts';

const MAX_LISTS = 4;
const MAX_LIST_BYTES: number = 8 * 1024 * 1024;
const IDLE_MS = 10_000;

/** The keys are grouped by place, which saves sorting them. */
const GROUPS = 1024;
const PLACES_PER_GROUP = CURSORS_PER_RING_POSITION / GROUPS;

const NO_KEYS = new ByteWriter(0);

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
  readonly #groups: (ByteWriter | undefined)[] = [];
  #endGroup = GROUPS;
  #bytes = 0;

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
    this.#bytes -= group.bytes.length;
    group.u32(place);
    group.u32(end - start);
    group.raw(bytes.subarray(start, end));
    this.#bytes += group.bytes.length;
    while (this.#bytes > MAX_LIST_BYTES && this.endPlace - PLACES_PER_GROUP > this.firstPlace) {
      this.#endGroup -= 1;
      this.#bytes -= this.#groups[this.#endGroup]?.bytes.length ?? 0;
      this.#groups[this.#endGroup] = undefined;
    }
  }

  /** Visits the keys from `place` to the end of its group, and returns the first place of the next group. */
  visitGroup(place: number, visit: (place: number, key: Uint8Array) => void): number {
    const group = Math.floor(place / PLACES_PER_GROUP);
    const { bytes, end } = this.#groups[group] ?? NO_KEYS;
    for (let at = 0; at < end; ) {
      const [keyPlace, start] = [readU32(bytes, at), at + 8];
      at = start + readU32(bytes, at + 4);
      if (keyPlace >= place) visit(keyPlace, bytes.subarray(start, at));
    }
    return (group + 1) * PLACES_PER_GROUP;
  }
}

export class TagReadAhead {
  /** The least recently created comes first. */
  #lists: TagKeys[] = [];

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
