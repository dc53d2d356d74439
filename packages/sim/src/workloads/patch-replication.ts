/**
 * Checks the replication of patches, on a ring with one hash and one list. Each scenario leads to a moment at which a
 * follower may lack the base of a patch. The run reports a violation if:
 *
 * 1. the replicas' heads and pages differ at the end, or a node does not restart;
 * 2. a command fails, for example because it reads a replica that has only a part of a collection;
 * 3. a patch does not apply, unless the scenario has made the follower differ.
 */
import { printableText } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import type { PlantedBug } from '@torc/base/ports/probe';
import { winningSiblingIsTombstone, winningSiblingStamp } from '@torc/base/record/encoded-record';
import { forEachRecordSync } from '@torc/ring/replication/replica-store/record-scan';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { EngineKey, collectionPageBucketOf, keyRangeOfBucket } from '@torc/storage/key';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply } from '@torc/wire/resp/reply';
import { convergenceProblems } from '../cluster/convergence.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import { type SmallRingFixture, createSmallRingFixture } from './small-ring.ts';

export const PATCH_REPLICATION_SCENARIOS = [
  'a follower flushes',
  'a follower differs',
  'a follower gets pieces',
  'a follower gets pieces twice',
  'a leader is cut off',
  'nodes crash',
] as const;

type PatchScenario = (typeof PATCH_REPLICATION_SCENARIOS)[number];

const HASH = '{p}hash';
const LIST = '{p}list';
const FIELDS = 60;
const HEALED_WITHIN_MS = 30_000;
const UNFIT = 'follower: a patch does not apply';

export interface PatchReplicationResult {
  readonly violations: readonly string[];
  readonly reached: ReadonlyMap<string, number>;
}

export function runPatchReplicationWorkload(
  scenario: PatchScenario,
  seed: number,
  planted: readonly PlantedBug[],
): Promise<PatchReplicationResult> {
  const always = scenario.startsWith('a follower gets pieces') || seed % 2 === 0 ? ['short-backlogs'] : [];
  const ring = createSmallRingFixture(seed, scenario, { planted, always, racks: ['a1', 'a2', 'a3'], partitionBits: 1 });
  return new PatchReplicationWorkload(ring).run(scenario);
}

class PatchReplicationWorkload {
  readonly #ring: SmallRingFixture;
  readonly #leader: SimMember;
  readonly #follower: SimMember;
  #values = 0;
  #expectsUnfitPatch = false;

  constructor(ring: SmallRingFixture) {
    this.#ring = ring;
    [this.#leader, this.#follower] = ring.world.replicasOf({ db: 0, key: HASH }) as [SimMember, SimMember];
    // Only a record that is still in the active memtable is patched, so the memtables must hold both collections.
    for (const member of ring.world.members) {
      const memtableBytes = 1024 * (48 + ring.random.below(48));
      member.engineOptions = { memtableBytes, logBytes: memtableBytes, segmentBytes: 16_384, memoryBytes: 1 << 20 };
    }
  }

  async run(scenario: PatchScenario): Promise<PatchReplicationResult> {
    const { probe, violations, world } = this.#ring;
    await world.start();
    await this.#heal();
    for (let field = 0; field < FIELDS; field += 4) await this.#setFields(field, 4);
    if (scenario === 'a follower flushes') await this.#flushFollower();
    else if (scenario === 'a follower differs') await this.#rollFollowerBack();
    else if (scenario === 'a follower gets pieces') await this.#refillFollower();
    else if (scenario === 'a follower gets pieces twice') await this.#refillFollowerTwice();
    else if (scenario === 'a leader is cut off') await this.#cutLeaderOff();
    else await this.#crashNodes();
    if (violations.length === 0) await this.#heal();
    if (violations.length === 0) this.#compareReplicas();
    return { violations, reached: probe.counts };
  }

  /** The follower's next memtable lacks the bases that the leader's still has. */
  async #flushFollower(): Promise<void> {
    const { world } = this.#ring;
    await world.pass(200);
    await world.settle(this.#follower.running.node.flush());
    for (let field = 0; field < FIELDS; field += 10) await this.#setFields(field, 1);
    await world.pass(200);
    this.#follower.crash('dropped');
    await world.settle(this.#follower.start());
  }

  /** The follower's pages return to older versions of the same sizes, as if its disk had lost a write. */
  async #rollFollowerBack(): Promise<void> {
    const { world } = this.#ring;
    await world.pass(200);
    this.#expectsUnfitPatch = true;
    const pages = recordsOf(this.#follower, collectionPageBucketOf(0));
    await this.#setFields(0, FIELDS / 2);
    await world.pass(200);
    const putter = new LocalRecordOverwriter(this.#follower.running.node.engine);
    this.#follower.running.node.engine.withLoaded(() => {
      for (const { key, record } of pages)
        putter.put(new EngineKey().pointAtEncoded(key, 0, key.length), record, 0, record.length);
    });
    await this.#setFields(FIELDS / 2, FIELDS / 2);
  }

  /** The follower misses many new pages. It catches up while the collections change, and clients read at its node. */
  async #refillFollower(firstMissedField = FIELDS): Promise<void> {
    const { random, violations, world } = this.#ring;
    if (random.chance(0.3)) this.#follower.loseDisk();
    else this.#follower.crash('process');
    for (let field = firstMissedField; field < 2 * FIELDS; field += 4) await this.#setFields(field, 4);
    world.network.slow([this.#leader.host], [this.#follower.host], { latencyFactor: 40 });
    await this.#underLoad(async () => {
      await world.settle(this.#follower.start());
      await this.#heal();
    });
    // A packet on the slow link can still take two seconds.
    world.network.heal();
    if (violations.length === 0) await world.pass(2500);
  }

  /** Between its two copies, the follower misses changes of the records that it got during the first. */
  async #refillFollowerTwice(): Promise<void> {
    await this.#refillFollower();
    await this.#refillFollower(0);
  }

  /** The leader logs patches that no follower gets, and finds them in its log after a restart. */
  async #cutLeaderOff(): Promise<void> {
    const { world } = this.#ring;
    await world.pass(1500);
    world.network.isolate([this.#leader.host]);
    this.#leader.connectRaw().send(encodeRespCommand(['HSET', HASH, 'field 7', this.#nextValue()]));
    await world.pass(100);
    this.#leader.crash('process');
    world.network.heal();
    await world.pass(3000);
    await world.settle(this.#leader.start());
  }

  async #crashNodes(): Promise<void> {
    const { random, world } = this.#ring;
    for (let round = 0; round < 3; round += 1) {
      await this.#underLoad(async () => {
        await world.pass(100 + random.below(200));
        const victims = random.chance(0.3) ? world.members : [random.pick(world.members)];
        for (const victim of victims) victim.crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
        await world.pass(random.pick([0, 50, 1000]));
        await world.settle(Promise.all(victims.map((victim) => victim.start())));
        await world.pass(random.below(600));
      });
      await this.#heal();
      this.#compareReplicas();
    }
  }

  async #underLoad(during: () => Promise<void>): Promise<void> {
    const { random, world } = this.#ring;
    const load = { isOver: false };
    const field = (): string => `field ${random.below(FIELDS)}`;
    const steps = [
      () => this.#ask(this.#leader, ['HSET', HASH, field(), this.#nextValue().slice(0, 20 + random.below(80))]),
      () =>
        this.#ask(random.pick(world.members), random.chance(0.6) ? ['RPUSH', LIST, this.#nextValue()] : ['LPOP', LIST]),
      () => this.#ask(this.#follower, ['TORC.LEVEL', 'READ', 'one'], ['HGET', HASH, field()]),
    ];
    const clients = steps.map(async (step) => {
      while (!load.isOver) await step().then(() => world.sleep(1 + random.below(8)));
    });
    await during();
    load.isOver = true;
    await world.settle(Promise.all(clients));
  }

  #setFields(first: number, count: number): Promise<void> {
    const pairs = Array.from({ length: count }, (_, n) => [`field ${first + n}`, this.#nextValue()]);
    return this.#ring.world.settle(this.#ask(this.#leader, ['HSET', HASH, ...pairs.flat()]));
  }

  #nextValue(): string {
    this.#values += 1;
    return `${this.#values}`.padEnd(100, '.');
  }

  async #ask(member: SimMember, ...commands: readonly string[][]): Promise<void> {
    const { violations, world } = this.#ring;
    const connection = member.connectRaw();
    const { received } = connection;
    const running = member.member;
    for (const command of commands) connection.send(encodeRespCommand(command));
    const isWaiting = (): boolean => running !== undefined && member.member === running;
    for (let waits = 0; waits < 3000 && isWaiting() && received.length < commands.length; waits += 1)
      await world.sleep(2);
    connection.close();
    const name = commands.at(-1)?.[0];
    for (const reply of received) {
      if (name === 'HGET' && reply === null) violations.push(`HGET at ${member.id} did not find its field`);
      if (reply instanceof ErrorReply && !/^(UNKNOWN|UNAVAILABLE)/.test(reply.text))
        violations.push(`${name} at ${member.id} answered ${reply.text}`);
    }
  }

  async #heal(): Promise<void> {
    const { probe, violations, world } = this.#ring;
    await world.pass(300);
    const hasUnfitPatch = (): boolean => !this.#expectsUnfitPatch && probe.counts.has(UNFIT);
    const isDone = (): boolean =>
      violations.length > 0 || hasUnfitPatch() || convergenceProblems(world, []).length === 0;
    for (let ms = 0; ms < HEALED_WITHIN_MS && !isDone(); ms += 100) await world.pass(100);
    violations.push(...(hasUnfitPatch() ? ['a patch did not apply'] : convergenceProblems(world, [])));
  }

  #compareReplicas(): void {
    const { violations, world } = this.#ring;
    const replicas = world.members.map((member) =>
      [...recordsOf(member, 0), ...recordsOf(member, collectionPageBucketOf(0))].map(
        ({ key, record }) =>
          `${printableText(key, 0, key.length)} at stamp ${winningSiblingStamp(record, 0)}, sum ${crc32c(record, 0, record.length)}`,
      ),
    );
    for (const [at, copy] of replicas.entries()) {
      const odd = copy.find((record) => replicas.some((other) => !other.includes(record)));
      if (odd !== undefined) violations.push(`the replicas differ: ${world.members[at]?.id} has ${odd}`);
    }
  }
}

/** Returns copies of a bucket's records, except for tombstones. */
function recordsOf({ running }: SimMember, bucket: number): { key: Uint8Array; record: Uint8Array }[] {
  const records: { key: Uint8Array; record: Uint8Array }[] = [];
  forEachRecordSync(running.node.engine, [keyRangeOfBucket(bucket)], (at) => {
    if (winningSiblingIsTombstone(at.recordBytes, at.recordStart)) return;
    const key = at.keyBytes.slice(at.keyStart, at.keyEnd);
    records.push({ key, record: at.recordBytes.slice(at.recordStart, at.recordEnd) });
  });
  return records;
}
