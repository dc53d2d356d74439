/**
 * Simulates an operator who keeps asking for the other layout of a database, and sometimes cancels the change. In a
 * world with such operators, even idle ones, any other change of a layout is a violation.
 */
import type { Timer } from '@torc/base/ports/clock';
import { shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { shardingLayoutChangeRequestsOf } from '@torc/cluster/layout/change-state';
import { DatabaseApi } from '@torc/control/layout/database-api';
import type { SimRandom } from '../random.ts';
import { LWW_DB } from './buckets.ts';
import type { ClusterWorld } from './cluster-world.ts';
import { callMembershipApi } from './operator.ts';

/** The probability that the operator interferes with a change that is still unfinished. */
const IMPATIENCE = 0.15;

export class SimShardingOperator {
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #db: number;
  readonly #pendingRequests: Promise<unknown>[] = [];
  #timer: Timer | undefined;

  constructor(world: ClusterWorld, random: SimRandom, db: number = LWW_DB) {
    this.#db = db;
    this.#world = world;
    this.#random = random;
    world.layouts.enable();
  }

  begin(everyMs: number): void {
    this.#timer = this.#world.clock.setTimer(this.#random.below(2 * everyMs), () => {
      this.#ask();
      this.begin(everyMs);
    });
  }

  /** Resolves when the last request has been answered. Its change may still be running. */
  async end(): Promise<void> {
    this.#timer?.cancel();
    await Promise.all(this.#pendingRequests);
  }

  #ask(): void {
    const [{ members, topology, trace }, random] = [this.#world, this.#random];
    const at = random.pick(members);
    const isChanging = shardingLayoutChangeRequestsOf(topology).length > 0;
    if (at.member === undefined || (isChanging && !random.chance(IMPATIENCE))) return;
    const cancels = isChanging && random.chance(0.5);
    const layout = shardingLayoutOf(topology, this.#db) === 'sharded' ? 'unsharded' : 'sharded';
    if (!cancels) this.#world.layouts.noteRequest(this.#db, layout);
    const asking = callMembershipApi<unknown>(at, (growth) => {
      const api = new DatabaseApi(at.running, growth, at.clock);
      return cancels ? api.cancel([this.#db]) : api.changeLayout([this.#db], layout, 0);
    });
    const text = (answer: unknown): string => (Array.isArray(answer) ? 'done' : JSON.stringify(answer));
    this.#pendingRequests.push(
      asking.then((answer) => trace.note(() => `${cancels ? 'cancel' : layout} at ${at.id}: ${text(answer)}`)),
    );
  }
}
