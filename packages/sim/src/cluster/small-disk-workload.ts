/**
 * Gives some members small disks of unequal sizes, which no fault's end enlarges. A client repeatedly writes more than
 * they hold, and deletes nearly all of it. The other workloads' checkers judge the ring meanwhile. This one checks:
 *
 * 1. Without other faults, every member has room and is caught up within a minute of the deletes.
 * 2. The same holds at the end, and the keys that were kept have their values on every replica.
 * 3. A member always starts (`SimMember`).
 */
import type { EngineOptions } from '@torc/storage/options';
import type { SimRandom } from '../random.ts';
import { BALLAST_DB } from './buckets.ts';
import type { ClusterWorld } from './cluster-world.ts';
import type { CommandArgs } from './collections/model/keyspace.ts';
import { type CommandBatchResult, sendCommands } from './collections/send.ts';
import { convergenceProblems, memberProblems } from './convergence.ts';
import type { SmallDiskWorkloadPlan } from './plan.ts';

const KIB = 1024;

/** The default engine at 1/512, with a larger reserve, because the state of partitions does not shrink. */
export const SMALL_DISK_ENGINE: Partial<EngineOptions> = {
  segmentBytes: 64 * KIB,
  reserveBytes: 256 * KIB,
  memoryBytes: 1024 * KIB,
  memtableBytes: 128 * KIB,
  logBytes: 512 * KIB,
  blockBytes: 4 * KIB,
  tableBytes: 128 * KIB,
};

const VALUE_BYTES = 8 * KIB;
const KEYS: readonly string[] = Array.from({ length: 256 }, (_, n) => `ballast${n}`);
const KEPT_KEYS = KEYS.slice(0, 6);
const RECOVERED_WITHIN_MS = 60_000;
/** The longest faults end within this time. */
const DELETED_WITHIN_MS = 600_000;
const LOOK_EVERY_MS = 1000;

export class SmallDiskWorkload {
  readonly #plan: SmallDiskWorkloadPlan;
  readonly #world: ClusterWorld;
  readonly #random: SimRandom;
  readonly #isCalmSince: (sinceMs: number) => boolean;
  readonly #violations: string[] = [];

  constructor(
    plan: SmallDiskWorkloadPlan,
    world: ClusterWorld,
    random: SimRandom,
    isCalmSince: (sinceMs: number) => boolean,
  ) {
    this.#plan = plan;
    this.#world = world;
    this.#random = random;
    this.#isCalmSince = isCalmSince;
    for (const [at, member] of world.members.entries()) {
      member.engineOptions = SMALL_DISK_ENGINE;
      member.resizeDisk(plan.diskBytes[at] ?? Infinity);
    }
  }

  async run(): Promise<void> {
    const [world, random] = [this.#world, this.#random];
    const endMs = world.scheduler.nowMs() + this.#plan.lastsMs;
    do {
      const pauseMs = random.pick([0, 10, 100]);
      for (const key of KEYS) {
        await this.#send(['SET', key, randomValue(random)]);
        await world.sleep(pauseMs);
      }
      if (this.#problem() !== undefined) world.probe.reached('small disks: filled');
      await world.sleep(random.pick([0, 5000, 40_000]));
      if (!(await this.#delete())) return void this.#violations.push('the keys cannot be deleted');
      await this.#watchRecovery();
      await world.sleep(
        Math.min(random.fraction() * (this.#plan.lastsMs / 5), Math.max(endMs - world.scheduler.nowMs(), 0)),
      );
    } while (world.scheduler.nowMs() < endMs && this.#violations.length === 0);
  }

  get violations(): string[] {
    return this.#violations.map((what) => `small disks: ${what}`);
  }

  /** Describes what must still heal. */
  problems(): string[] {
    const keys = KEYS.map((key) => ({ db: BALLAST_DB, key }));
    return [...this.#fullDiskProblems(), ...convergenceProblems(this.#world, keys)];
  }

  #fullDiskProblems(): string[] {
    const full = this.#world.members.filter(({ member }) => member?.node.engine.isFull === true);
    return full.map(({ id, disk }) => `${id} has a full disk, with ${disk.freeBytes()} bytes free`);
  }

  #problem(): string | undefined {
    return this.#fullDiskProblems()[0] ?? memberProblems(this.#world)[0];
  }

  async #delete(): Promise<boolean> {
    const { scheduler } = this.#world;
    const untilMs = scheduler.nowMs() + DELETED_WITHIN_MS;
    const left = this.#random.chance(0.3) ? [['FLUSHDB']] : KEYS.slice(KEPT_KEYS.length).map((key) => ['DEL', key]);
    for (let command = left.shift(); command !== undefined; command = left.shift()) {
      if ((await this.#send(command)).outcome === 'applied') continue;
      if (scheduler.nowMs() >= untilMs) return false;
      left.push(command);
      await this.#world.sleep(100);
    }
    return true;
  }

  async #watchRecovery(): Promise<void> {
    const world = this.#world;
    const deletedMs = world.scheduler.nowMs();
    for (let problem = this.#problem(); problem !== undefined; problem = this.#problem()) {
      if (!this.#isCalmSince(deletedMs)) return;
      if (world.scheduler.nowMs() >= deletedMs + RECOVERED_WITHIN_MS)
        return void this.#violations.push(`a minute after the deletes at ${deletedMs.toFixed(0)} ms, ${problem}`);
      world.slack.wake();
      await world.sleep(LOOK_EVERY_MS);
    }
    world.probe.reached('judged: recovery from full disks');
  }

  async #send(command: CommandArgs): Promise<CommandBatchResult> {
    const { members } = this.#world;
    const running = members.filter(({ server }) => server !== undefined);
    const connection = this.#random.pick(running.length > 0 ? running : members).connect();
    const batch = { db: BALLAST_DB, level: 'quorum', form: 'alone', keys: [], commands: [command] } as const;
    return sendCommands(connection, batch).finally(() => connection.close());
  }
}

/** The value hardly compresses. */
function randomValue(random: SimRandom): string {
  return Array.from({ length: VALUE_BYTES / 8 }, () => random.uint32().toString(16).padStart(8, '0')).join('');
}
