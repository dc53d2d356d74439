/**
 * Lists the live keys of given hash ranges from a local snapshot. This serves one page of a ring-wide scan, which any
 * node may be coordinating.
 *
 * A leader confirms its leadership before it replies: a majority must acknowledge a replication message that was sent
 * after the snapshot was taken, in the same Raft term. The page then has every committed key, and no write that a later
 * leader could roll back.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import { isSoleTombstone, winningSiblingIsTombstone, winningSiblingType } from '@torc/base/record/encoded-record';
import { visibleTypeOf } from '@torc/base/record/value-type';
import { hashRangeIdOf } from '@torc/cluster/ring/doubling';
import type { Engine } from '@torc/storage/engine';
import { EngineKey } from '@torc/storage/key';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { BackgroundWriter } from '@torc/node/store/background-writer';
import type { KeyLocks } from '@torc/node/store/key-locks';
import { keyRangeOfRingPositions } from '@torc/node/store/ranges';
import { RecordWalk } from '@torc/node/store/record-walk';
import type { ReplicationHost } from '../replication/replication-host.ts';
import { RoutedRequestWithCallback } from '../request.ts';
import type { Router } from '../routing/router.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { refusalReply, type ReplyBody, type RequestBody } from '../peers/peer-request.ts';
import {
  END_CURSOR,
  firstCursorAtRingPosition,
  lastRingPositionInPartition,
  CURSORS_PER_RING_POSITION,
  type Cursors,
} from './cursor.ts';
import { KeyPage } from './key-page.ts';

export const KEY_SCAN_PAGE_BYTES: number = 1024 * 1024;
/**
 * If all keys of a scan page share one Redis hash tag, the page may have this many keys even if fewer were requested.
 * Building each such page requires reading all keys with that tag, so many small pages would be slow.
 */
const TAG_KEYS = 1024;
/** Maximum records examined per page, live or not. */
const PAGE_RECORDS = 16_384;

/** Records between yields to the event loop. */
const PAUSE_EVERY = 512;

const NOT_HERE = refusalReply('not-replica', 'this node cannot serve the partition at the moment');

export type ListKeysRequest = Extract<RequestBody, { kind: 'list-keys' | 'list-typed-keys' }>;

/** The members of `TorcNode` that are needed to list its keys. */
interface ScannedNode {
  readonly engine: Engine;
  readonly backgroundWriter: BackgroundWriter;
  readonly keyLocks: Pick<KeyLocks, 'barrierOf'>;
  isLive(walk: RecordWalk): boolean;
  wallMs(): number;
  whileOpen<T>(work: Promise<T>): Promise<T>;
}

export interface KeyScanDeps extends PickNodeDependencies<'clock' | 'ring'> {
  readonly node: ScannedNode;
  readonly leaders: ReplicationHost;
  readonly router: Router;
  readonly cursors: Cursors;
}

export async function listKeys(deps: KeyScanDeps, ask: ListKeysRequest, deadlineMs: number): Promise<ReplyBody> {
  const { leaders, node, ring, router } = deps;
  for (let flush; (flush = node.keyLocks.barrierOf(ask.bucket)) !== undefined; ) await flush.waited;
  const partitions = partitionsOf(deps, ask);
  const isHere = (partition: number): boolean =>
    ask.fromAnyReplica ? leaders.hasCompleteReplica(partition) : router.routes.to(partition) === ring.actor;
  if (partitions.length === 0 || !partitions.every(isHere)) return NOT_HERE;
  const terms = (): string => JSON.stringify(partitions.map((partition) => leaders.leadership?.termOf(partition)));
  const before = terms();
  try {
    const answer = await node.whileOpen(walkPage(deps, ask, deadlineMs));
    if (ask.fromAnyReplica || answer.kind !== 'listed-keys') return answer;
    const last =
      leaders.partitions.at(ask.bucket, Math.floor(((answer.next || END_CURSOR) - 1) / CURSORS_PER_RING_POSITION)) ??
      Infinity;
    const walked = partitions.filter((partition) => partition <= last);
    const confirmed = await Promise.all(
      walked.map((partition) => confirmPartitionHasLeader(deps, partition, deadlineMs)),
    );
    return confirmed.every(Boolean) && terms() === before ? answer : NOT_HERE;
  } catch (error) {
    if (error instanceof DamageError) return refusalReply('damaged', error.message);
    if (error instanceof DiskError) return refusalReply('stopped', error.message);
    throw error;
  }
}

/**
 * Checks that the partition has a working leader, by sending it a read of no keys at consistency level `strict`. Like
 * any other command, the read locates the leader, and triggers an election if the leader does not respond.
 */
export function confirmPartitionHasLeader(
  { leaders, router }: Pick<KeyScanDeps, 'leaders' | 'router'>,
  partition: number,
  deadlineMs: number,
): Promise<boolean> {
  const read = {
    rangeId: hashRangeIdOf(partition, leaders.partitions.bits),
    body: new Uint8Array(0),
    writes: false,
    level: 'strict',
  } as const;
  return new Promise((resolve) =>
    router.run(new RoutedRequestWithCallback(read, deadlineMs, ({ outcome }) => resolve(outcome === 'answered'))),
  );
}

export async function confirmPartitionsHaveLeaders(
  deps: KeyScanDeps,
  ask: ListKeysRequest,
  deadlineMs: number,
): Promise<boolean> {
  const confirmed = partitionsOf(deps, ask).map((partition) => confirmPartitionHasLeader(deps, partition, deadlineMs));
  return (await Promise.all(confirmed)).every(Boolean);
}

function partitionsOf({ leaders }: KeyScanDeps, { bucket, ranges }: ListKeysRequest): number[] {
  const partitions: number[] = [];
  const bits = leaders.partitions.bitsOfDatabase(bucket);
  for (const { from, to } of ranges) {
    for (let at = from; at <= to; at = lastRingPositionInPartition(at, bits) + 1) {
      const partition = leaders.partitions.at(bucket, at);
      if (partition !== undefined) partitions.push(partition);
    }
  }
  return partitions;
}

/** The confirmation of the page commits the deletion, so an omitted key cannot return under a slower clock. */
function deleteIfExpired({ leaders, node }: KeyScanDeps, walk: RecordWalk): void {
  if (winningSiblingIsTombstone(walk.recordBytes, walk.recordStart)) return;
  const { bucket, bytes, start, end, position } = walk.key;
  const key = new EngineKey().pointAt(bucket, bytes.slice(start, end), 0, end - start);
  const partition = leaders.partitions.at(bucket, position);
  if (partition !== undefined)
    node.engine.withLoaded(() => node.backgroundWriter.expire(partition, key, node.wallMs()));
}

function mayBeListed(ask: ListKeysRequest, { recordBytes, recordStart }: RecordWalk): boolean {
  if (isSoleTombstone(recordBytes, recordStart)) return false;
  return ask.kind === 'list-keys' || ask.type === visibleTypeOf(winningSiblingType(recordBytes, recordStart));
}

async function walkPage(deps: KeyScanDeps, ask: ListKeysRequest, deadlineMs: number): Promise<ReplyBody> {
  const { clock, cursors, node } = deps;
  const { bucket, limit, place, ranges } = ask;
  const first = firstCursorAtRingPosition(ranges[0]?.from ?? 0) + place;
  const page = new KeyPage(Math.max(limit, TAG_KEYS), KEY_SCAN_PAGE_BYTES);
  const listed = (next: number): ReplyBody => {
    const keys = page.finish();
    return { kind: 'listed-keys', keys, next: Math.min(next, page.next) % END_CURSOR };
  };
  const last = ranges.at(-1)?.to ?? 0;
  let [records, position, emptyBelow] = [0, -1, 0];
  const isFull = (): boolean => page.length >= limit || page.next < END_CURSOR || records >= PAGE_RECORDS;
  const { keysOnly } = node.engine.parts.blocks;
  const snapshot = node.engine.snapshots.take();
  try {
    for (const { from, to } of ranges) {
      // Skip a range that is known to be empty. While reading an earlier range, the iterator found that the next stored
      // key is at ring position `emptyBelow`. A range that ends before that position has no keys.
      if (to < emptyBelow) continue;
      emptyBelow = Infinity;
      const walk = new RecordWalk(node.engine, snapshot, keyRangeOfRingPositions(bucket, from, last), keysOnly);
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        if (walk.key.position > to) {
          emptyBelow = walk.key.position;
          break;
        }
        if (records > 0 && walk.key.position !== position && isFull())
          return listed(firstCursorAtRingPosition(walk.key.position));
        position = walk.key.position;
        const cursor = mayBeListed(ask, walk) ? cursors.of(walk.key) : -1;
        if (cursor >= first && cursor < page.next) {
          if (node.isLive(walk)) page.add(cursor, walk.place().key);
          else if (!ask.fromAnyReplica) deleteIfExpired(deps, walk);
        }
        records += 1;
        if (records % PAUSE_EVERY !== 0) continue;
        if (page.length > 2 * PEER_LIMITS.pageEntries)
          return refusalReply(
            'too-busy',
            'the scan page would be too large: too many keys hash to the same scan cursor',
          );
        await node.engine.pause();
        if (clock.monotonicMs() >= deadlineMs) return refusalReply('expired', 'the deadline has passed');
      }
    }
    return listed(END_CURSOR);
  } finally {
    snapshot.close();
  }
}
