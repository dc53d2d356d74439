/**
 * Decides whether this node may answer a request that reads some positions of a database.
 *
 * A leader confirms its leadership before it replies: a majority must acknowledge a replication message that was sent
 * after the snapshot was taken, in the same Raft term. The reply then has every committed key, and no write that a
 * later leader could roll back.
 */
import { hashRangeIdOf } from '@torc/cluster/ring/doubling';
import type { TorcNode } from '@torc/node/node';
import { EngineKey } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { PositionsRequest } from '@torc/wire/peer/listing-messages';
import { refusalReply, type ReplyBody } from '../peers/peer-request.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import { RoutedRequestWithCallback } from '../request.ts';
import type { Router } from '../routing/router.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { LAST_POSITION, lastRingPositionInPartition } from '@torc/node/store/scan-cursor';

export const NOT_HERE: ReplyBody = refusalReply('not-replica', 'this node cannot serve the partition at the moment');

/** A source that must wait for local work says so after this long, and is asked again. */
export const SOURCE_WAIT_MS = 500;

export type AskedPositions = Pick<PositionsRequest, 'bucket' | 'fromAnyReplica' | 'ranges'>;

export interface SourceDeps extends PickNodeDependencies<'clock' | 'ring' | 'stamps'> {
  readonly node: TorcNode;
  readonly leaders: ReplicationHost;
  readonly router: Router;
}

export class SourceCheck {
  /** Identifies this node's terms in the partitions, as of the first successful `begin`. */
  terms: string | undefined;
  partitions: readonly number[] = [];
  readonly #deps: SourceDeps;
  readonly #ask: AskedPositions;

  constructor(deps: SourceDeps, ask: AskedPositions) {
    this.#deps = deps;
    this.#ask = ask;
  }

  /** Whether this node leads all of the partitions, or has complete copies if that is enough. */
  get isHere(): boolean {
    const { leaders, ring, router } = this.#deps;
    const partitions = partitionsOf(this.#deps, this.#ask);
    const has = (partition: number): boolean =>
      this.#ask.fromAnyReplica ? leaders.hasCompleteReplica(partition) : router.routes.to(partition) === ring.actor;
    return partitions.length > 0 && partitions.every(has);
  }

  /** Call in the turn in which the data is read, or its snapshot taken. Returns `isHere`. */
  begin(): boolean {
    if (!this.isHere) return false;
    if (this.terms === undefined) this.partitions = partitionsOf(this.#deps, this.#ask);
    this.terms ??= this.#termsNow();
    return true;
  }

  /** Resolves to whether the data may be sent. Only the positions up to `last` have been read. */
  async confirm(deadlineMs: number, last: number = LAST_POSITION): Promise<boolean> {
    if (this.#ask.fromAnyReplica) return true;
    const lastPartition = this.#deps.leaders.partitions.at(this.#ask.bucket, last) ?? Infinity;
    const read = this.partitions.filter((partition) => partition <= lastPartition);
    const confirmed = await Promise.all(read.map((one) => confirmPartitionHasLeader(this.#deps, one, deadlineMs)));
    return confirmed.every(Boolean) && this.#termsNow() === this.terms;
  }

  #termsNow(): string {
    return JSON.stringify(this.partitions.map((partition) => this.#deps.leaders.leadership?.termOf(partition)));
  }
}

/** The confirmation of the reply commits the deletion, so an omitted key cannot return under a slower clock. */
export function deleteExpiredKey({ leaders, node }: SourceDeps, { bucket, bytes, start, end }: EngineKey): void {
  const key = new EngineKey().pointAt(bucket, bytes.slice(start, end), 0, end - start);
  const partition = leaders.partitions.at(bucket, key.position);
  if (partition !== undefined)
    node.engine.withLoaded(() => node.backgroundWriter.expire(partition, key, node.wallMs()));
}

/** A walk in name order has read only the key's name file, so its table's block may be on disk. */
export async function loadAndDeleteExpiredKey(deps: SourceDeps, key: EngineKey): Promise<void> {
  await deps.node.engine.load([key], new RecordView());
  deleteExpiredKey(deps, key);
}

/**
 * Checks that the partition has a working leader, by sending it a read of no keys at consistency level `strict`. Like
 * any other command, the read locates the leader, and triggers an election if the leader does not respond.
 */
export function confirmPartitionHasLeader(
  { leaders, router }: Pick<SourceDeps, 'leaders' | 'router'>,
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
  deps: SourceDeps,
  ask: AskedPositions,
  deadlineMs: number,
): Promise<boolean> {
  const confirmed = partitionsOf(deps, ask).map((partition) => confirmPartitionHasLeader(deps, partition, deadlineMs));
  return (await Promise.all(confirmed)).every(Boolean);
}

function partitionsOf({ leaders }: SourceDeps, { bucket, ranges }: AskedPositions): number[] {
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
