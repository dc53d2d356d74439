/**
 * The collections that a restore is building over several commands. They have pages but no head yet, so the collector
 * must leave them alone. A build can be continued only while nothing can have removed its pages: in the term in which
 * it began, and without a rollback of the commit log.
 *
 * A build is never ended explicitly, because the command that sets its head may still be abandoned and run again. It
 * times out, and the collector then frees its pages unless a head names them.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { CollectionIdAndHashSeed } from '@torc/collections/pages/page-store';
import { CommandAborted } from '@torc/commands/errors';
import { memberOf } from '@torc/control/member';
import { BACKUP_IDLE_TIMEOUT_MS } from '@torc/ring/backup/held-snapshots';
import type { TorcNode } from '@torc/node/node';
import { TRY_AGAIN_ERROR_CODE } from './open-snapshots.ts';

interface PartialCollection {
  readonly db: number;
  readonly identity: CollectionIdAndHashSeed;
  /** Undefined on a standalone node. */
  readonly term: object | undefined;
  readonly refusedBatches: number;
  readonly timer: Timer;
}

export class CollectionsBeingRestored {
  readonly #node: TorcNode;
  readonly #clock: Clock;
  /** By the timestamp of the collection's id. */
  readonly #builds = new Map<number, PartialCollection>();
  #isStopped = false;

  constructor(node: TorcNode, clock: Clock) {
    this.#node = node;
    this.#clock = clock;
  }

  /** Begins a build, or restarts its timeout. */
  keepAlive(db: number, identity: CollectionIdAndHashSeed): void {
    if (this.#isStopped) throw new CommandAborted(`${TRY_AGAIN_ERROR_CODE} the node is stopping`);
    const { engine, keyLocks: holds } = this.#node;
    const { stamp } = identity;
    this.#builds.get(stamp)?.timer.cancel();
    const timer = this.#clock.setTimer(BACKUP_IDLE_TIMEOUT_MS, () => {
      this.#builds.delete(stamp);
      holds.building.delete(stamp);
      holds.onAbandoned(db, identity);
    });
    const term = this.#termOf(db, identity);
    this.#builds.set(stamp, { db, identity, term, refusedBatches: engine.refusedBatches, timer });
    holds.building.add(stamp);
  }

  /** Returns the identity of a build that can be continued. */
  find(db: number, stamp: number): CollectionIdAndHashSeed | undefined {
    const build = this.#builds.get(stamp);
    if (build?.db !== db || build.refusedBatches !== this.#node.engine.refusedBatches) return undefined;
    return build.term === this.#termOf(db, build.identity) ? build.identity : undefined;
  }

  /** Call when the node stops. The collector's sweep finds unfinished collections after the next start. */
  stop(): void {
    this.#isStopped = true;
    for (const { timer } of this.#builds.values()) timer.cancel();
    this.#builds.clear();
  }

  #termOf(db: number, { position }: CollectionIdAndHashSeed): object | undefined {
    const leaders = memberOf(this.#node)?.leaders;
    const partition = leaders?.partitions.at(db, position);
    return partition === undefined ? undefined : leaders?.leadership?.termOf(partition);
  }
}
