/**
 * Tries to resurrect a deleted value. One member is offline or isolated with stale data, while the others delete the
 * value, wait past the tombstone grace period and compact. Then the member returns. The run checks:
 *
 * 1. No read after the delete returns the value, and no replica has it at the end.
 * 2. A write that the member accepted while it was away is not lost.
 * 3. The tombstone eventually becomes eligible for purging.
 */
import type { Level } from '@torc/base/consistency-level';
import type { PlantedBug } from '@torc/base/ports/probe';
import type { VersionVector } from '@torc/base/record/version-vector';
import { LWW_DB, readLocalRecord, SIBLING_VALUES_DB, bytesToText } from '../cluster/buckets.ts';
import { ClusterWorld } from '../cluster/cluster-world.ts';
import { flushAndCompactAllMembers, convergenceProblems } from '../cluster/convergence.ts';
import { topologyOfPlan } from '../cluster/plan-topology.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import type { RequestResult, SimRequest } from '../cluster/requests.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';

export const RESURRECTION_SCENARIOS = [
  'a hint that is older than the tombstone',
  'a hint on a member that was down',
  'a hint on an old copy of a disk',
  'a replica that missed the delete',
  'a hint that carries the value as a sibling',
] as const;
export type ResurrectionScenario = (typeof RESURRECTION_SCENARIOS)[number];

const KEY = 'doomed';
const NEIGHBOURS = 30;
const DOOMED = 'deleted';
const KEPT = 'written while away';
/**
 * A wait long enough for the tombstone purge threshold to advance several times, and for the wall clock to catch up
 * with a restarted node's logical clock, which starts ahead of it.
 */
const LONG_MS = 15_000;
/**
 * Timeout for the ring to converge. A node that finds its disk restored from a backup moves its logical clock one
 * minute ahead of the wall clock. The timeout allows for the wall clocks to catch up.
 */
const HEALED_WITHIN_MS = 120_000;

export class ResurrectionRun {
  readonly #violations: string[] = [];
  readonly #world: ClusterWorld;
  readonly #scenario: ResurrectionScenario;
  readonly #db: number;
  readonly #away: SimMember;
  readonly #other: SimMember;

  constructor(seed: number, how: ResurrectionScenario, planted: readonly PlantedBug[] = []) {
    const random = new SimRandom(seed).fork('resurrection run');
    const members = [1, 2, 3].map((n) => ({ id: `n${n}`, host: `h${n}`, rack: `r${n}`, dc: 'd' }));
    this.#world = new ClusterWorld({
      random,
      probe: new SimCoverageAndFaultProbe({ random: random.fork('probe'), cruelty: 0, planted }),
      topology: topologyOfPlan({ format: 1, shape: { members, partitionBits: 1, copies: [{ dc: 'd', copies: 3 }] } }),
      hintPolicy: { tombstoneGraceMs: 0 },
      reportViolation: (what) => this.#violations.push(what),
    });
    const at = random.below(3);
    this.#away = this.#world.members[at] as SimMember;
    this.#other = this.#world.members[(at + 1) % 3] as SimMember;
    this.#scenario = how;
    this.#db = how.endsWith('sibling') || random.chance(0.5) ? SIBLING_VALUES_DB : LWW_DB;
  }

  /** Returns the violations found. */
  async run(): Promise<readonly string[]> {
    await this.#world.start();
    await this.#world.pass(1000);
    if (this.#scenario === 'a hint on an old copy of a disk') await this.#restoreOldDisk();
    else if (this.#scenario === 'a hint that carries the value as a sibling') await this.#carrySibling();
    else await this.#stayAway();
    await this.#check();
    return this.#violations.map((what) => `${this.#scenario}: ${what}`);
  }

  async #stayAway(): Promise<void> {
    const [world, away] = [this.#world, this.#away];
    const isHint = this.#scenario.startsWith('a hint');
    const committed = isHint ? undefined : await this.#writeDoomed('all');
    const cut = world.network.isolate([away.host]);
    const context = committed ?? (await this.#writeDoomed('one'));
    await this.#ask(away, { kind: 'write', key: 'kept', value: KEPT, level: 'one' });
    if (this.#scenario.endsWith('down')) away.crash('process');
    await this.#deleteAndWait(context);
    cut.heal();
    await world.settle(away.start());
  }

  /**
   * Runs this scenario: a node stores a write for hinted handoff, and later delivers it. The value is then deleted, and
   * its tombstone is purged. Finally the node is restored from an old copy of its disk, which still holds the
   * undelivered write.
   */
  async #restoreOldDisk(): Promise<void> {
    const [world, away] = [this.#world, this.#away];
    const cut = world.network.isolate([away.host]);
    const context = await this.#writeDoomed('one');
    await this.#ask(away, { kind: 'write', key: 'kept', value: KEPT, level: 'one' });
    const image = away.copyDisk();
    cut.heal();
    // Restart all members, for two reasons:
    // 1. A restart increments each member's boot counter. When the disk copy taken above is restored, peers can
    //    recognize it as outdated by its lower counter.
    // 2. A restart makes the leaders forget the request ids that they have seen. The restored disk will deliver its
    //    write for hinted handoff a second time, and a leader that remembered the request id would ignore that write as
    //    a duplicate.
    await this.#awaitConvergence();
    for (const member of world.members) member.crash('process');
    for (const member of world.members) await world.settle(member.start());
    await this.#awaitConvergence();
    await this.#deleteAndWait(context);
    away.restoreDisk(image);
    await world.settle(away.start());
  }

  /**
   * Scenario: a replica is isolated while a key is deleted. It accepts a concurrent write to that key and stores it for
   * hinted handoff. The hint is not delivered until the delete's tombstone is old enough to be purged.
   */
  async #carrySibling(): Promise<void> {
    const [world, away] = [this.#world, this.#away];
    const first = world.network.isolate([away.host]);
    const context = await this.#writeDoomed('one');
    first.heal();
    await this.#awaitConvergence();
    const second = world.network.isolate([away.host]);
    await this.#deleteAndWait(context);
    await this.#ask(away, { kind: 'write', key: 'kept', value: KEPT, level: 'one' });
    await this.#ask(away, { kind: 'write', value: 'beside it', context: [], level: 'one' });
    const hints = away.running.leaders.trusted?.hints;
    if (hints !== undefined) hints.deliver = (): void => {};
    second.heal();
    await world.pass(LONG_MS);
    await flushAndCompactAllMembers(world);
    if (hints !== undefined) Reflect.deleteProperty(hints, 'deliver');
  }

  /**
   * Writes the value that the scenario will later delete. Then reads the key, and returns the causal context (version
   * vector) from that read.
   */
  async #writeDoomed(level: Level): Promise<VersionVector> {
    await this.#ask(this.#away, { kind: 'write', value: DOOMED, context: [], level });
    return (await this.#ask(this.#away, { kind: 'read', form: 'torc', level })).context ?? [];
  }

  async #deleteAndWait(context: VersionVector): Promise<void> {
    await this.#world.pass(1500);
    await this.#delete(KEY, context);
    // Write and delete more keys in the same hash slot. Their tombstones end up in the same SSTable, which makes that
    // table a candidate for compaction.
    for (let n = 0; n < NEIGHBOURS; n += 1) {
      await this.#delete(`{${KEY}}${n}`, []);
      // Compact after every fifth key. The engine does not begin to purge tombstones until it has several sorted runs,
      // and `flushAndCompactAllMembers` flushes a new run each time.
      if (n % 5 === 0) await flushAndCompactAllMembers(this.#world);
    }
    await this.#world.pass(LONG_MS);
    await flushAndCompactAllMembers(this.#world);
  }

  /**
   * Deletes the versions of the key that the causal context `context` covers. DEL cannot do that alone, because it
   * takes no context and ignores an absent key. So this first overwrites those versions with a write that carries the
   * context, and then sends DEL.
   */
  async #delete(key: string, context: VersionVector): Promise<void> {
    await this.#ask(this.#other, { kind: 'write', key, value: 'superseding', context, level: 'strict' });
    await this.#ask(this.#other, { kind: 'write', key, level: 'strict' });
  }

  async #check(): Promise<void> {
    const world = this.#world;
    await this.#awaitConvergence();
    for (const member of world.members) {
      const doomed = await this.#ask(member, { kind: 'read', level: 'strict' });
      const kept = await this.#ask(member, { kind: 'read', key: 'kept', level: 'strict' });
      if (doomed.values.includes(DOOMED)) this.#violations.push(`${member.id} reads the deleted value`);
      if (!kept.values.includes(KEPT)) this.#violations.push(`${member.id} does not return an acknowledged write`);
    }
    for (let waitedMs = 0; this.#remains().length > 0 && waitedMs < HEALED_WITHIN_MS; waitedMs += LONG_MS / 3) {
      if (this.#violations.length > 0) return;
      await world.pass(LONG_MS / 3);
      await flushAndCompactAllMembers(world);
    }
    this.#violations.push(...this.#remains());
  }

  #remains(): string[] {
    return this.#world.members.flatMap(({ id, running }) => {
      const siblings = readLocalRecord(running.node, { db: this.#db, key: KEY })?.siblings ?? [];
      if (siblings.some(({ value }) => bytesToText(value) === DOOMED)) return [`${id} holds the deleted value`];
      const isKept = siblings.some(({ dot }) => dot.stamp >= running.horizon.purgesBelow);
      return isKept ? [`the horizon of ${id} does not pass the tombstone`] : [];
    });
  }

  async #awaitConvergence(): Promise<void> {
    for (let waitedMs = 0; waitedMs < HEALED_WITHIN_MS; waitedMs += 1000) {
      await this.#world.pass(1000);
      if (convergenceProblems(this.#world, []).length === 0) return;
    }
    this.#violations.push(...convergenceProblems(this.#world, []));
  }

  async #ask(at: SimMember, request: Partial<SimRequest> & Pick<SimRequest, 'kind' | 'level'>): Promise<RequestResult> {
    const answer = await this.#world.settle(at.ask({ db: this.#db, key: KEY, isPlain: true, ...request }));
    if (answer.outcome !== 'applied')
      this.#violations.push(`a ${request.kind} at ${at.id} ended with outcome ${answer.outcome}`);
    return answer;
  }
}
