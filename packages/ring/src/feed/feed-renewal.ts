/**
 * Invalidates the cursors of all change feeds after committed writes may have been lost. A reader may have fetched a
 * lost value, and no entry would name its key again.
 *
 * A member that learns of such a loss makes a durable note, and gives one head of each database a new id. Until then it
 * serves no page of that database.
 */
import { allowsFeeds } from '@torc/cluster/format-upgrades';
import { generationOf } from '@torc/cluster/topology/forks';
import { hasUncheckedReplicas } from '@torc/cluster/topology/out-of-service';
import type { Topology } from '@torc/cluster/topology/topology';
import { lossesBeforeRenewal, noteLostWritesForFeeds, noteRenewedFeeds } from '@torc/node/feed/loss-count';
import { runInBackground } from '@torc/storage/background-errors';
import type { RejectedOutcome } from '../outcome.ts';
import type { PageDeps } from '../scan/page-sources.ts';

const ATTEMPT_MS = 3000;

type Renew = (db: number, deadlineMs: number) => Promise<RejectedOutcome | undefined>;

export class FeedRenewal {
  readonly #deps: PageDeps;
  readonly #renew: Renew;
  /** By database, the count of losses that its last renewal covers. */
  readonly #covered = new Map<number, number>();
  #isRunning = false;

  constructor(deps: PageDeps, renew: Renew) {
    const { clock, node, peers, ring } = deps;
    this.#deps = deps;
    this.#renew = renew;
    let known = ring.topology;
    ring.onChange((topology) => {
      if (allowsFeeds(topology) && admitsLoss(known, topology)) noteLostWritesForFeeds(node.engine);
      known = topology;
    });
    peers.handlers.onRound(() => {
      if (this.#losses > 0 && !this.#isRunning) void runInBackground(clock, this.#renewAll());
    });
  }

  isDue(db: number): boolean {
    return this.#losses > (this.#covered.get(db) ?? 0);
  }

  get #losses(): number {
    return lossesBeforeRenewal(this.#deps.node.engine);
  }

  async #renewAll(): Promise<void> {
    const { clock, node, ring } = this.#deps;
    const losses = this.#losses;
    const databases = allowsFeeds(ring.topology) || node.feeds.any ? node.buckets.map(({ db }) => db) : [];
    const renew = async (db: number): Promise<void> => {
      if ((await this.#renew(db, clock.monotonicMs() + ATTEMPT_MS)) === undefined) this.#covered.set(db, losses);
    };
    this.#isRunning = true;
    await Promise.all(databases.filter((db) => this.isDue(db)).map(renew));
    this.#isRunning = false;
    if (databases.every((db) => this.#covered.get(db) === losses)) noteRenewedFeeds(node.engine, losses);
  }
}

/** Whether a fork has been found, or a fence has given up writes. */
function admitsLoss(before: Topology, now: Topology): boolean {
  const hasNewFence = now.members.some(
    ({ actor }) => hasUncheckedReplicas(now, actor) && !hasUncheckedReplicas(before, actor),
  );
  return hasNewFence || highestGenerationOf(now) > highestGenerationOf(before);
}

function highestGenerationOf({ classes }: Topology): number {
  return classes
    .flatMap(({ placements }) => placements)
    .reduce((highest, { number }) => Math.max(highest, generationOf(number)), 0);
}
