/**
 * Lists the live keys of given hash ranges from a local snapshot. This serves one page of a ring-wide scan, which any
 * node may be coordinating.
 */
import { isSoleTombstone, winningSiblingIsTombstone, winningSiblingType } from '@torc/base/record/encoded-record';
import { visibleTypeOf } from '@torc/base/record/value-type';
import { RecordWalk } from '@torc/node/store/record-walk';
import { keyRangeOfRingPositions } from '@torc/storage/key';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { refusalReply, type ReplyBody, type RequestBody } from '../peers/peer-request.ts';
import {
  type Cursors,
  CURSORS_PER_RING_POSITION,
  END_CURSOR,
  firstCursorAtRingPosition,
} from '@torc/node/store/scan-cursor';
import { KeyPage } from './key-page.ts';
import { deleteExpiredKey, NOT_HERE, SourceCheck, type SourceDeps } from './source-check.ts';
import type { TagKeys, TagReadAhead } from './tag-read-ahead.ts';

export const KEY_SCAN_PAGE_BYTES: number = 1024 * 1024;
/** A page across positions takes a hash tag of up to this many keys whole. A larger one gets pages of its own. */
const TAG_KEYS = 1024;
/** Maximum records examined per page, live or not. */
const PAGE_RECORDS = 16_384;

/** Records between yields to the event loop. */
const PAUSE_EVERY = 512;

const EXPIRED = refusalReply('expired', 'the deadline has passed');
const TOO_LARGE = refusalReply(
  'too-busy',
  'the scan page would be too large: too many keys hash to the same scan cursor',
);

export type ListKeysRequest = Extract<RequestBody, { kind: 'list-keys' | 'list-typed-keys' }>;

export interface KeyScanDeps extends SourceDeps {
  readonly cursors: Cursors;
  readonly tags: TagReadAhead;
}

export async function listKeys(deps: KeyScanDeps, ask: ListKeysRequest, deadlineMs: number): Promise<ReplyBody> {
  const { node } = deps;
  for (let flush; (flush = node.keyLocks.barrierOf(ask.bucket)) !== undefined;) await flush.waited;
  const check = new SourceCheck(deps, ask);
  if (!check.begin()) return NOT_HERE;
  const answer = await node.whileOpen(readPage(deps, ask, deadlineMs));
  if (answer.kind !== 'listed-keys') return answer;
  return (await check.confirm(deadlineMs, lastPositionBefore(answer.next))) ? answer : NOT_HERE;
}

async function readPage(deps: KeyScanDeps, ask: ListKeysRequest, deadlineMs: number): Promise<ReplyBody> {
  const from = ask.ranges[0]?.from ?? 0;
  if (ask.place > 0) return pageInTag(deps, ask, from, deadlineMs);
  const walked = from === ask.ranges.at(-1)?.to ? from : await walkPage(deps, ask, deadlineMs);
  if (typeof walked === 'number') {
    deps.tags.drop(ask.bucket, from, walked);
    return pageInTag(deps, ask, walked, deadlineMs);
  }
  if (walked.kind === 'listed-keys') deps.tags.drop(ask.bucket, from, lastPositionBefore(walked.next));
  return walked;
}

function lastPositionBefore(next: number): number {
  return Math.floor(((next || END_CURSOR) - 1) / CURSORS_PER_RING_POSITION);
}

/** Returns a page that ends with a hash tag at the latest. */
async function pageInTag(
  deps: KeyScanDeps,
  ask: ListKeysRequest,
  position: number,
  deadlineMs: number,
): Promise<ReplyBody> {
  const { clock, leaders, tags } = deps;
  const { bucket, limit } = ask;
  const first = firstCursorAtRingPosition(position);
  const partition = leaders.partitions.at(bucket, position) ?? 0;
  const type = ask.kind === 'list-keys' ? undefined : ask.type;
  const variant = JSON.stringify([partition, leaders.leadership?.termOf(partition), ask.fromAnyReplica, type]);
  const tag = { bucket, position, variant };
  const list = tags.find(tag, ask.place) ?? tags.create(tag, ask.place, clock.monotonicMs());
  const isNew = !list.isComplete;
  if (isNew && !(await readTag(deps, ask, list, deadlineMs))) return EXPIRED;
  const { keys, nextPlace } = list.page(ask.place, limit, KEY_SCAN_PAGE_BYTES);
  if (keys.length > PEER_LIMITS.pageEntries) return TOO_LARGE;
  if (isNew && nextPlace === list.endPlace) tags.remove(list);
  list.usedMs = clock.monotonicMs();
  const isAtEnd = nextPlace === CURSORS_PER_RING_POSITION && position === ask.ranges.at(-1)?.to;
  return { kind: 'listed-keys', keys, next: isAtEnd ? 0 : first + nextPlace };
}

/** Resolves to false if the deadline has passed. */
async function readTag(deps: KeyScanDeps, ask: ListKeysRequest, list: TagKeys, deadlineMs: number): Promise<boolean> {
  const { clock, cursors, node } = deps;
  const { bucket, position } = list.tag;
  const [snapshot, wallMs] = [node.engine.snapshots.takeForListing(), node.wallMs()];
  deps.tags.filling.add(list);
  try {
    const range = keyRangeOfRingPositions(bucket, position, position);
    const walk = RecordWalk.overKeys(node.engine, snapshot, range);
    let records = 0;
    for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
      const place = mayBeListed(ask, walk) ? cursors.of(walk.key) % CURSORS_PER_RING_POSITION : -1;
      if (place >= list.firstPlace && place < list.endPlace && isLive(deps, ask, walk, wallMs))
        list.add(place, walk.key);
      if ((records += 1) % PAUSE_EVERY !== 0) continue;
      deps.tags.shrink();
      await node.engine.pause();
      if (clock.monotonicMs() >= deadlineMs) return false;
    }
    deps.tags.shrink();
    list.isComplete = true;
    return true;
  } finally {
    deps.tags.filling.delete(list);
    snapshot.close();
  }
}

function isLive(deps: KeyScanDeps, { fromAnyReplica }: ListKeysRequest, walk: RecordWalk, wallMs: number): boolean {
  if (deps.node.isLive(walk, wallMs)) return true;
  if (!fromAnyReplica && !winningSiblingIsTombstone(walk.recordBytes, walk.recordStart))
    deleteExpiredKey(deps, walk.key);
  return false;
}

function mayBeListed(ask: ListKeysRequest, { recordBytes, recordStart }: RecordWalk): boolean {
  if (isSoleTombstone(recordBytes, recordStart)) return false;
  return ask.kind === 'list-keys' || ask.type === visibleTypeOf(winningSiblingType(recordBytes, recordStart));
}

/** Resolves to a position if the page would begin with a large hash tag there. */
async function walkPage(deps: KeyScanDeps, ask: ListKeysRequest, deadlineMs: number): Promise<ReplyBody | number> {
  const { clock, cursors, node } = deps;
  const { bucket, limit, ranges } = ask;
  const page = new KeyPage(Math.max(limit, TAG_KEYS), KEY_SCAN_PAGE_BYTES);
  const listed = (next: number): ReplyBody => {
    const keys = page.finish();
    return { kind: 'listed-keys', keys, next: Math.min(next, page.next) % END_CURSOR };
  };
  const last = ranges.at(-1)?.to ?? 0;
  let [records, position, emptyBelow, tagKeys, keysBefore] = [0, -1, 0, 0, 0];
  const isFull = (): boolean => page.length >= limit || page.next < END_CURSOR || records >= PAGE_RECORDS;
  const [snapshot, wallMs] = [node.engine.snapshots.takeForListing(), node.wallMs()];
  try {
    for (const { from, to } of ranges) {
      // Skip a range that is known to be empty. While reading an earlier range, the iterator found that the next stored
      // key is at ring position `emptyBelow`. A range that ends before that position has no keys.
      if (to < emptyBelow) continue;
      emptyBelow = Infinity;
      const walk = RecordWalk.overKeys(node.engine, snapshot, keyRangeOfRingPositions(bucket, from, last));
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        if (walk.key.position > to) {
          emptyBelow = walk.key.position;
          break;
        }
        if (records > 0 && walk.key.position !== position && isFull())
          return listed(firstCursorAtRingPosition(walk.key.position));
        if (walk.key.position !== position) [position, tagKeys, keysBefore] = [walk.key.position, 0, page.length];
        const cursor = mayBeListed(ask, walk) ? cursors.of(walk.key) : -1;
        if (cursor >= 0 && cursor < page.next && isLive(deps, ask, walk, wallMs)) page.add(cursor, walk.place().key);
        if (cursor >= 0 && (tagKeys += 1) > Math.max(limit, TAG_KEYS)) {
          page.endAt(firstCursorAtRingPosition(position));
          return keysBefore === 0 ? position : listed(END_CURSOR);
        }
        records += 1;
        if (records % PAUSE_EVERY !== 0) continue;
        if (page.length > 2 * PEER_LIMITS.pageEntries) return TOO_LARGE;
        await node.engine.pause();
        if (clock.monotonicMs() >= deadlineMs) return EXPIRED;
      }
    }
    return listed(END_CURSOR);
  } finally {
    snapshot.close();
  }
}
