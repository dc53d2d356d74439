/**
 * Tests layout changes of a database with data. Clients keep writing while database 0 is unsharded and sharded in turn.
 * Faults strike within milliseconds of the start of an attempt, which random faults rarely do.
 *
 * Every acknowledged write must be on all its replicas in the end, and on no other member. Without faults, no command
 * may fail or take a second.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { pendingShardingLayoutSwitchOf, shardingLayoutChangeRequestsOf } from '@torc/cluster/layout/change-state';
import { DatabaseApi } from '@torc/control/layout/database-api';
import type { Reply } from '@torc/wire/resp/reply';
import { type DbAndKey, readLocalRecord, bytesToText } from '../cluster/buckets.ts';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import { isMemberFullyRecovered, convergenceProblems } from '../cluster/convergence.ts';
import { callMembershipApi } from '../cluster/operator.ts';
import type { RequestResult } from '../cluster/requests.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import type { SimRandom } from '../random.ts';
import { createSmallRingFixture } from './small-ring.ts';

const DB = 0;
const COUNTERS = 8;
const HEALED_WITHIN_MS = 90_000;
const MAX_LATENCY_MS = 1000;

/** Clients are busy only for this long after the start of an attempt, because that is when they matter. */
const BUSY_MS = 150;

export const FAULT_KINDS_DURING_SHARDING = ['cut', 'isolate', 'crash', 'crash-all', 'lose-disk'] as const;

export interface OnlineShardingOptions {
  readonly seed: number;
  readonly planted?: readonly PlantedBug[];
  /** With more than three members, the database passes through the staging class. */
  readonly members: number;
  readonly changes: number;
  readonly faults: readonly (typeof FAULT_KINDS_DURING_SHARDING)[number][];
}

export interface OnlineShardingResult {
  readonly violations: readonly string[];
  readonly acknowledgedWrites: number;
  readonly attemptsGivenUp: number;
}

export function runOnlineShardingWorkload(options: OnlineShardingOptions): Promise<OnlineShardingResult> {
  return new OnlineShardingWorkload(options).run();
}

/** A member starts on a copy of its disk from before a write and a switch, and must get that write nevertheless. */
export function runRestartOnOutdatedDiskScenario(
  seed: number,
  planted: readonly PlantedBug[] = [],
): Promise<readonly string[]> {
  return new OnlineShardingWorkload({ seed, planted, members: 3, changes: 1, faults: [] }).runOutdated();
}

/** Clients write between `confirm` and the switch, while a follower is cut off. It must get these writes too. */
export function runWriteBeforeSwitchScenario(
  seed: number,
  planted: readonly PlantedBug[] = [],
): Promise<readonly string[]> {
  return new OnlineShardingWorkload({ seed, planted, members: 3, changes: 1, faults: [] }).runLateWrites();
}

/** Two members are cut off from each other as an attempt begins. Each must get the writes that the other has led. */
export function runLaggingFollowerScenario(
  seed: number,
  planted: readonly PlantedBug[] = [],
): Promise<readonly string[]> {
  return new OnlineShardingWorkload({ seed, planted, members: 3, changes: 1, faults: [] }).runLagging();
}

class OnlineShardingWorkload {
  readonly #options: OnlineShardingOptions;
  readonly #ring: ReturnType<typeof createSmallRingFixture>;
  readonly #random: SimRandom;
  readonly #world: ClusterWorld;
  readonly #written: DbAndKey[] = [];
  /** For each counter, the increments that were acknowledged, and those that may have run as well. */
  readonly #counters = Array.from({ length: COUNTERS }, () => ({ acknowledged: 0, unknown: 0 }));
  #serial = 0;
  #busyUntilMs = 0;
  #isOver = false;

  constructor(options: OnlineShardingOptions) {
    const { members, planted = [], seed } = options;
    const racks = Array.from({ length: members }, (_, n) => `r${n}`);
    this.#options = options;
    this.#ring = createSmallRingFixture(seed, 'switching ring', {
      racks,
      partitionBits: 2,
      engineScale: 16,
      buckets: ['changing', 'other'],
      planted,
    });
    this.#random = this.#ring.random;
    this.#world = this.#ring.world;
  }

  async run(): Promise<OnlineShardingResult> {
    const world = this.#world;
    await world.start();
    await world.pass(2500);
    const clients = [...world.members, ...world.members].map((member) => this.#serve(member));
    for (let left = this.#options.changes; left > 0 && this.#ring.violations.length === 0; left -= 1)
      await this.#change();
    this.#isOver = true;
    await world.settle(Promise.all(clients));
    await this.#check();
    const attemptsGivenUp = this.#ring.probe.counts.get('layout: an attempt was given up') ?? 0;
    return { violations: this.#ring.violations, acknowledgedWrites: this.#written.length, attemptsGivenUp };
  }

  async runOutdated(): Promise<readonly string[]> {
    const world = this.#world;
    await world.start();
    await world.pass(2500);
    const [first, second, outdated] = world.members as [SimMember, SimMember, SimMember];
    await this.#change();
    await world.pass(1000);
    const image = outdated.copyDisk();
    for (let left = 8; left > 0; left -= 1) await world.settle(this.#setNew(first, DB));
    await this.#change();
    await world.pass(1000);
    outdated.restoreDisk(image);
    // A running peer would remember the member's progress, and have it rebuilt for that reason.
    for (const peer of [first, second]) {
      await world.settle(peer.stop());
      await world.settle(peer.start());
    }
    await world.pass(2500);
    await world.settle(outdated.start());
    await this.#check();
    return this.#ring.violations;
  }

  async runLateWrites(): Promise<readonly string[]> {
    const world = this.#world;
    await world.start();
    await world.pass(2500);
    const [driver, , follower] = world.members as [SimMember, SimMember, SimMember];
    const { changes, ring } = driver.running;
    const propose = changes.propose.bind(changes);
    const writes: Promise<void>[] = [];
    changes.propose = async (change, deadlineMs) => {
      if (pendingShardingLayoutSwitchOf(ring.topology) === undefined) return propose(change, deadlineMs);
      const cut = world.network.isolate([follower.host]);
      for (let left = 16; left > 0; left -= 1) writes.push(this.#setNew(driver, DB));
      await world.sleep(30);
      const isAgreed = await propose(change, deadlineMs);
      world.network.reset([follower.host]);
      cut.heal();
      return isAgreed;
    };
    await this.#change();
    await world.settle(Promise.all(writes));
    await this.#check();
    return this.#ring.violations;
  }

  async runLagging(): Promise<readonly string[]> {
    const world = this.#world;
    await world.start();
    await world.pass(2500);
    const [driver, second, third] = world.members as [SimMember, SimMember, SimMember];
    const { changes, ring } = driver.running;
    const propose = changes.propose.bind(changes);
    let cut: { heal(): void } | undefined;
    changes.propose = async (change, deadlineMs) => {
      const ends = pendingShardingLayoutSwitchOf(ring.topology) !== undefined;
      if (!ends && pendingShardingLayoutSwitchOf(change(ring.topology) ?? ring.topology) !== undefined) {
        cut = world.network.cut([second.host], [third.host]);
        await Promise.all(Array.from({ length: 16 }, () => this.#setNew(driver, DB)));
      }
      const isAgreed = await propose(change, deadlineMs);
      if (!ends) return isAgreed;
      changes.propose = propose;
      world.network.reset([third.host]);
      cut?.heal();
      return isAgreed;
    };
    await this.#change();
    await this.#check();
    return this.#ring.violations;
  }

  /** Requests the other layout, disturbs the first attempts, and waits for the end of the change. */
  async #change(): Promise<void> {
    const world = this.#world;
    const layout = shardingLayoutOf(world.topology, DB) === 'sharded' ? 'unsharded' : 'sharded';
    const deadlineMs = world.scheduler.nowMs() + HEALED_WITHIN_MS;
    let [seenEpoch, faultsLeft] = [0, this.#options.faults.length > 0 ? 2 : 0];
    while (
      shardingLayoutOf(world.topology, DB) !== layout ||
      shardingLayoutChangeRequestsOf(world.topology).length > 0
    ) {
      if (world.scheduler.nowMs() > deadlineMs) return this.#reportViolation(`the database does not become ${layout}`);
      if (shardingLayoutChangeRequestsOf(world.topology).length === 0) {
        const at = this.#random.pick(world.members);
        const asked = callMembershipApi(at, (growth) =>
          new DatabaseApi(at.running, growth, at.clock).changeLayout([DB], layout, 0),
        );
        await world.settle(asked);
      }
      await world.pass(2);
      const epoch = pendingShardingLayoutSwitchOf(world.topology)?.epoch ?? seenEpoch;
      if (epoch === seenEpoch) continue;
      seenEpoch = epoch;
      this.#busyUntilMs = world.scheduler.nowMs() + BUSY_MS;
      faultsLeft -= 1;
      if (faultsLeft >= 0) await this.#injectFault();
    }
  }

  async #injectFault(): Promise<void> {
    const [world, random] = [this.#world, this.#random];
    const fault = random.pick(this.#options.faults);
    const victim = random.pick(world.members);
    await world.pass(random.below(random.pick([10, 30, 60])));
    if (fault === 'cut' || fault === 'isolate') {
      const other = random.pick(world.members.filter((member) => member !== victim));
      const { network } = world;
      const cut = fault === 'cut' ? network.cut([victim.host], [other.host]) : network.isolate([victim.host]);
      await world.pass(random.below(2500));
      if (random.chance(0.5)) network.reset([victim.host]);
      return cut.heal();
    }
    const victims = fault === 'crash-all' ? world.members : [victim];
    for (const member of victims) member.crash(random.pick(['process', ...UNSYNCED_DATA_LOSS_MODES] as const));
    if (fault === 'lose-disk') victim.loseDisk();
    await world.pass(random.below(2500));
    await world.settle(Promise.all(victims.map((member) => member.start())));
    // A second lost disk could take the last copy with it.
    for (let ms = 0; fault === 'lose-disk' && ms < HEALED_WITHIN_MS && !this.#isRebuilt(); ms += 100)
      await world.pass(100);
  }

  #isRebuilt(): boolean {
    return this.#world.members.every(({ member }) => isMemberFullyRecovered(member));
  }

  async #serve(at: SimMember): Promise<void> {
    const [world, random] = [this.#world, this.#random];
    for (let idleMs = 0; !this.#isOver; idleMs += 2) {
      await world.sleep(2);
      const isDue = world.scheduler.nowMs() < this.#busyUntilMs || idleMs > 500;
      if (!isDue || at.member === undefined) continue;
      idleMs = random.below(300);
      const kind = random.pick(['set', 'set', 'set', 'other', 'increment', 'increment', 'many', 'scan'] as const);
      if (kind === 'increment') await this.#increment(at);
      else if (kind === 'scan') await this.#ask(at, DB, ['SCAN', '0']);
      else await this.#setNew(at, kind === 'other' ? DB + 1 : DB, kind === 'many' ? 3 : 1);
    }
  }

  /** Writes keys that nothing overwrites, so that a replica which has missed them stays different. */
  async #setNew(at: SimMember, db: number, count = 1): Promise<void> {
    const keys = Array.from({ length: count }, () => `key${(this.#serial += 1)}`);
    const { outcome } = await this.#ask(at, db, [count === 1 ? 'SET' : 'MSET', ...keys.flatMap((key) => [key, key])]);
    if (outcome === 'applied') this.#written.push(...keys.map((key) => ({ db, key })));
  }

  async #increment(at: SimMember): Promise<void> {
    const index = this.#random.below(COUNTERS);
    const script = ['EVAL', "return redis.call('INCR', KEYS[1])", '1'];
    const { outcome } = await this.#ask(at, DB, [...(this.#random.chance(0.7) ? ['INCR'] : script), `counter${index}`]);
    const counter = this.#counters[index] as { acknowledged: number; unknown: number };
    if (outcome === 'applied') counter.acknowledged += 1;
    else if (outcome !== 'rejected') counter.unknown += 1;
  }

  async #ask(at: SimMember, db: number, args: readonly string[]): Promise<RequestResult> {
    const { scheduler } = this.#world;
    const [connection, beganMs] = [at.connect(), scheduler.nowMs()];
    const parse = (reply: Reply): RequestResult => ({
      outcome: 'applied',
      values: reply instanceof Uint8Array ? [bytesToText(reply)] : [],
    });
    const answer = (await connection.send({ db, level: 'quorum' }, [{ args, parse }])).at(-1) as RequestResult;
    connection.close();
    const tookMs = scheduler.nowMs() - beganMs;
    if (this.#options.faults.length === 0 && (answer.outcome !== 'applied' || tookMs >= MAX_LATENCY_MS))
      this.#reportViolation(
        `${args.join(' ')} at ${at.id} ended as ${answer.code ?? answer.outcome} after ${tookMs} ms`,
      );
    return answer;
  }

  async #check(): Promise<void> {
    const world = this.#world;
    let left: readonly string[] = ['the ring has not been inspected'];
    for (let ms = 0; ms < HEALED_WITHIN_MS && left.length > 0; ms += 1000) {
      await world.pass(1000);
      left = convergenceProblems(world, []);
    }
    if (left.length > 0) return this.#reportViolation(`after healing: ${left.join('; ')}`);
    await world.pass(1000);
    for (const key of this.#written) {
      const lacking = world.replicasOf(key).find(({ running }) => readLocalRecord(running.node, key) === undefined);
      if (lacking !== undefined) return this.#reportViolation(`${lacking.id} lacks ${key.key} of database ${key.db}`);
    }
    for (const [index, { acknowledged, unknown }] of this.#counters.entries()) {
      const key = { db: DB, key: `counter${index}` };
      for (const { id, running } of world.replicasOf(key)) {
        const stored = readLocalRecord(running.node, key)?.siblings[0]?.value;
        const value = stored === undefined ? 0 : Number(bytesToText(stored));
        if (value < acknowledged || value > acknowledged + unknown)
          this.#reportViolation(`${key.key} is ${value} at ${id}, after ${acknowledged} acknowledged increments`);
      }
    }
  }

  #reportViolation(what: string): void {
    this.#ring.violations.push(what);
  }
}
