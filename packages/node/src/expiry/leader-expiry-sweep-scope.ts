/**
 * Background expiry in a cluster. A node deletes the expired values of the partitions that it leads, and followers
 * receive the tombstones through ordinary replication.
 *
 * A value is deleted only when it has expired by this node's clock and also by another member's clock. A single clock
 * that jumps ahead therefore cannot cause values to be deleted early.
 */
import { FEATURE_WALL_TIME_REQUESTS } from '@torc/base/ports/transport';
import type { EngineKey, KeyRange } from '@torc/storage/key';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { Router } from '../routing/router.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import type { ExpirySweepScope } from './expiry-sweep-scope.ts';

/**
 * The number of peers that are asked for the time, to confirm that keys have expired. With two, a single peer whose
 * clock is behind does not delay expiry.
 */
const PEERS_ASKED = 2;
const ASK_TIMEOUT_MS = 1000;

const POSITIONS = 2 ** 32;

export interface LeaderExpirySweepScopeDeps extends PickNodeDependencies<'clock' | 'ring' | 'peers'> {
  readonly expiryClock: ExpiryClock;
  readonly leaders: ReplicationHost;
  readonly router: Router;
}

export class LeaderExpirySweepScope implements ExpirySweepScope {
  readonly canGrow = true;
  readonly #deps: LeaderExpirySweepScopeDeps;
  /**
   * The partitions that this node leads and whose expired keys need not be searched for again. The expiry index reports
   * each expired key only once, and in these partitions every key reported so far has been deleted. The partition
   * numbers refer to a ring of 2^`#bits` partitions.
   */
  #led = new Set<number>();
  #bits = -1;
  /** The first partition of each database, which changes with its layout. */
  #layout = '';

  constructor(deps: LeaderExpirySweepScopeDeps) {
    this.#deps = deps;
    deps.peers.handlers.onRequest('ask-time', () => ({ kind: 'time', wallMs: deps.expiryClock.wallMs() }));
  }

  refresh(): readonly KeyRange[] {
    const { partitions, trusted } = this.#deps.leaders;
    const layout = partitions.databases.map((db) => partitions.at(db, 0)).join();
    const before = partitions.bits === this.#bits && layout === this.#layout ? this.#led : new Set();
    const led = Array.from(partitions.all(), ({ partition }) => partition).filter((one) => trusted?.canRun(one));
    this.#led = new Set(led);
    this.#bits = partitions.bits;
    this.#layout = layout;
    return led.filter((partition) => !before.has(partition)).flatMap((partition) => partitions.rangesOf(partition));
  }

  owns(firstPrefix: number, lastPrefix: number): boolean {
    const db = Math.floor(firstPrefix / POSITIONS);
    if (db !== Math.floor(lastPrefix / POSITIONS)) return true;
    const { leaders } = this.#deps;
    const first = leaders.partitions.at(db, firstPrefix % POSITIONS);
    return first !== leaders.partitions.at(db, lastPrefix % POSITIONS) || (first !== undefined && this.#led.has(first));
  }

  async confirmTime(ownMs: number): Promise<number> {
    const { clock, peers, ring } = this.#deps;
    const { others } = ring;
    if (others.length === 0) return ownMs;
    const asked = others
      .filter((actor) => peers.hasFeature(actor, FEATURE_WALL_TIME_REQUESTS) && !peers.isDown(actor))
      .slice(0, PEERS_ASKED);
    const deadlineMs = clock.monotonicMs() + ASK_TIMEOUT_MS;
    const replies = await Promise.all(asked.map((actor) => peers.ask(actor, { kind: 'ask-time' }, deadlineMs)));
    const remoteMs = replies.map((reply) => (typeof reply !== 'string' && reply.kind === 'time' ? reply.wallMs : 0));
    return Math.min(ownMs, Math.max(0, ...remoteMs));
  }

  expire(key: EngineKey, cutoffMs: number): boolean {
    const { leaders, router } = this.#deps;
    const partition = leaders.partitions.at(key.bucket, key.position);
    if (partition === undefined) return true;
    const outcome = router.expire(partition, key, cutoffMs);
    // If this node is no longer the leader, the key was not deleted. The expiry index reports each expired key only
    // once, so the partition must be rescanned if this node becomes its leader again. Removing the partition from
    // `#led` triggers that rescan.
    if (outcome === 'not-leader') this.#led.delete(partition);
    return outcome !== 'refused';
  }
}
