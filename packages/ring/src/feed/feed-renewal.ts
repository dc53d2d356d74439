/**
 * Invalidates the cursors of all change feeds after committed writes may have been lost. A reader may have fetched a
 * lost value, and no entry would name its key again.
 *
 * A member that learns of such a loss makes a durable note, and gives one head of each database a new id. Until then it
 * serves no page of that database.
 */
import { DiskError } from '@torc/base/errors';
import { hasNewGeneration } from '@torc/cluster/topology/forks';
import { hasUncheckedReplicas } from '@torc/cluster/topology/out-of-service';
import type { Topology } from '@torc/cluster/topology/topology';
import {
  unrenewedLoss,
  noteLostWritesForFeeds,
  noteLostWritesForFeedsNow,
  noteRenewedFeeds,
} from '@torc/node/feed/lost-writes';
import { runInBackground } from '@torc/storage/background-errors';
import type { Engine } from '@torc/storage/engine';
import type { RejectedOutcome } from '../outcome.ts';
import type { PageDeps } from '../scan/page-sources.ts';

const ATTEMPT_MS = 3000;

type Renew = (db: number, deadlineMs: number) => Promise<RejectedOutcome | undefined>;

export class FeedRenewal {
  readonly #deps: PageDeps;
  readonly #renew: Renew;
  /** By database, the number of the loss that its last renewal covers. */
  readonly #covered = new Map<number, number>();
  #isRunning = false;

  constructor(deps: PageDeps, renew: Renew) {
    const { clock, node, peers, ring } = deps;
    this.#deps = deps;
    this.#renew = renew;
    let known = ring.topology;
    // The loss is noted again after the adoption, because an earlier renewal may precede the loss itself.
    ring.onChange((topology) => {
      if (admitsLoss(known, topology)) noteLostWritesForFeeds(node.engine);
      known = topology;
    });
    peers.handlers.onRound(() => {
      if (this.#loss > 0 && !this.#isRunning) void runInBackground(clock, this.#renewAll());
    });
  }

  isDue(db: number): boolean {
    return this.#loss > (this.#covered.get(db) ?? 0);
  }

  get #loss(): number {
    return unrenewedLoss(this.#deps.node.engine);
  }

  /** Until a loss's topology is stored, the loss stays noted, so that a crash right afterwards causes a renewal. */
  get #awaitsTopology(): boolean {
    const { topology, unstored } = this.#deps.ring;
    return unstored !== undefined && admitsLoss(topology, unstored);
  }

  async #renewAll(): Promise<void> {
    const { clock, node } = this.#deps;
    const loss = this.#loss;
    const databases = node.buckets.map(({ db }) => db);
    const renew = async (db: number): Promise<void> => {
      if ((await this.#renew(db, clock.monotonicMs() + ATTEMPT_MS)) === undefined) this.#covered.set(db, loss);
    };
    this.#isRunning = true;
    await Promise.all(databases.filter((db) => this.isDue(db)).map(renew));
    this.#isRunning = false;
    const isCovered = databases.every((db) => this.#covered.get(db) === loss);
    if (isCovered && !this.#awaitsTopology) noteRenewedFeeds(node.engine, loss);
  }
}

/**
 * Call the result before `next` is stored, because a restarted member cannot compare it with its predecessor. It throws
 * a `DiskError` if the note cannot be written. A retry makes no further note, since each would invalidate all cursors.
 */
export function createAdoptionNoter(engine: Engine): (current: Topology, next: Topology) => void {
  let noted: { readonly from: number; readonly to: number } | undefined;
  return (current, next) => {
    const isLoss = admitsLoss(current, next);
    const isRetry = noted?.from === current.epoch && noted.to === next.epoch;
    if (isLoss && !isRetry && !noteLostWritesForFeedsNow(engine))
      throw new DiskError('full', '', 'cannot store a new topology because the disk is full');
    noted = isLoss ? { from: current.epoch, to: next.epoch } : undefined;
  };
}

/** Whether a fork has been found, or a fence has given up writes. */
function admitsLoss(before: Topology, now: Topology): boolean {
  const hasNewFence = now.members.some(
    ({ actor }) => hasUncheckedReplicas(now, actor) && !hasUncheckedReplicas(before, actor),
  );
  return hasNewFence || hasNewGeneration(before, now);
}
