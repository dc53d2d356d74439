/**
 * Directed scenarios in which a member continues on an old copy of its disk. No acknowledged write may vanish unless a
 * member has saved and reports it, no deleted key may return, and no loss may be reported that has not happened.
 */
import { latin1Text } from '@torc/base/bytes';
import type { Level } from '@torc/base/consistency-level';
import type { PlantedBug } from '@torc/base/ports/probe';
import { readSmallFile } from '@torc/node/documents/small-file';
import { LWW_DB, SIBLING_VALUES_DB } from '../cluster/buckets.ts';
import { ClusterWorld } from '../cluster/cluster-world.ts';
import { convergenceProblems, flushAndCompactAllMembers } from '../cluster/convergence.ts';
import { topologyOfPlan } from '../cluster/plan-topology.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';

const KEYS: readonly string[] = ['a', 'b', 'c', 'd'];

/** Long enough for the horizon to pass a write, with a grace period of 0. */
const HORIZON_MS = 8000;

export class OutdatedDiskRun {
  readonly #violations: string[] = [];
  readonly #world: ClusterWorld;
  readonly #seed: number;
  /** The member whose disk is set back, a member that has all writes, and a third one. */
  readonly #reverted: SimMember;
  readonly #witness: SimMember;
  readonly #third: SimMember;
  #db = LWW_DB;

  constructor(seed: number, planted: readonly PlantedBug[] = [], size = 3, tombstoneGraceMs = 0) {
    const random = new SimRandom(seed).fork('outdated disk');
    const members = [1, 2, 3, 4, 5].slice(0, size).map((n) => ({ id: `n${n}`, host: `h${n}`, rack: `r${n}`, dc: 'd' }));
    this.#seed = seed;
    this.#world = new ClusterWorld({
      random,
      probe: new SimCoverageAndFaultProbe({ random: random.fork('probe'), cruelty: 0, planted }),
      topology: topologyOfPlan({
        format: 1,
        shape: { members, partitionBits: 1, copies: [{ dc: 'd', copies: size }] },
      }),
      hintPolicy: { tombstoneGraceMs },
      reportViolation: (what) => this.#violations.push(what),
    });
    const memberAt = (offset: number): SimMember => this.#world.members[(seed + offset) % 3] as SimMember;
    [this.#reverted, this.#witness, this.#third] = [memberAt(0), memberAt(1), memberAt(2)];
  }

  /**
   * A machine returns with an old disk and an old clock, and accepts writes before it reaches a peer. The bits of the
   * seed choose the database, whether the original restarted after the copy, whether the copy restarts in
   * isolation, and whether it writes under a corrected clock too, and loses power after the restamping.
   */
  async revertMachine(): Promise<readonly string[]> {
    const [world, reverted, witness] = [this.#world, this.#reverted, this.#witness];
    this.#db = (this.#seed & 4) === 0 ? LWW_DB : SIBLING_VALUES_DB;
    await this.#start();
    await this.#write(witness, 'removed', 'before the copy', 'all');
    let cut = world.network.isolate([reverted.host]);
    await this.#restart(reverted);
    await this.#write(reverted, 'deleted', 'on the copy', 'one');
    const [image, copiedMs] = [reverted.copyDisk(), world.scheduler.nowMs()];
    if ((this.#seed & 1) === 0) await this.#restart(reverted);
    cut.heal();
    await this.#converge();
    await this.#write(witness, 'deleted', undefined, 'strict');
    // Leaders forget the ids of merged hints when they restart.
    for (const member of [witness, this.#third]) await this.#restart(member);
    await world.pass(HORIZON_MS);
    for (let round = 0; round < 6; round += 1) {
      await this.#write(witness, `{deleted}${round}`, 'beside it', 'strict');
      await flushAndCompactAllMembers(world);
    }
    cut = world.network.isolate([reverted.host]);
    reverted.restoreDisk(image);
    reverted.clock.jumpWall(copiedMs - world.scheduler.nowMs());
    await this.#restart(reverted);
    for (const value of ['first', 'second']) await this.#write(reverted, 'a', value, 'one');
    await this.#write(reverted, 'removed', undefined, 'one');
    if ((this.#seed & 2) === 0) await this.#restart(reverted);
    await this.#write(reverted, 'b', 'last', 'one');
    if ((this.#seed & 8) !== 0) {
      await this.#write(reverted, 'c', 'under the old clock', 'one');
      reverted.clock.jumpWall(witness.clock.wallMs() - reverted.clock.wallMs());
      await this.#write(reverted, 'c', undefined, 'one');
    }
    cut.heal();
    if ((this.#seed & 8) !== 0) await this.#crashAfterRestamping();
    await this.#converge();
    const expected = { a: 'second', b: 'last', c: '', removed: '', deleted: '' };
    for (const [key, value] of Object.entries(expected)) await this.#expect(key, value);
    this.#expectNoReport();
    return this.#violations;
  }

  /**
   * In a ring of five, a copy with a slow clock shares a hint with a member that cannot tell that it is outdated. The
   * bits of the seed choose whether the copy then restarts, and whether the write is delivered and deleted before the
   * copy meets the others.
   */
  async shareHint(): Promise<readonly string[]> {
    const [world, reverted, holder] = [this.#world, this.#reverted, this.#third];
    const deletes = (this.#seed & 2) !== 0;
    this.#db = SIBLING_VALUES_DB;
    await this.#loseWrites(true);
    const minority = world.network.isolate([reverted.host, holder.host]);
    reverted.clock.jumpWall(-20_000);
    await world.settle(Promise.all([reverted.start(), holder.start()]));
    await world.pass(3000);
    await this.#write(reverted, 'shared', 'once', 'sloppy');
    if (holder.running.leaders.hintCount !== 1) this.#violations.push('the hint has no second holder');
    const cut = world.network.isolate([reverted.host]);
    if ((this.#seed & 1) !== 0) await this.#restart(reverted);
    minority.heal();
    await world.pass(HORIZON_MS);
    await this.#expect('shared', 'once');
    if (deletes) await this.#write(this.#witness, 'shared', undefined, 'strict');
    // The holder knows the hint's boot, so only the others could take it for new.
    holder.crash('process');
    cut.heal();
    await world.pass(3000);
    await world.settle(holder.start());
    await this.#converge();
    await this.#expect('shared', deletes ? '' : 'once');
    this.#expectNoReport();
    return this.#violations;
  }

  /** A reverted machine with a hint first meets a member that has restarted, and so cannot tell that it is outdated. */
  async meetUnawarePeerFirst(): Promise<readonly string[]> {
    const [world, reverted, witness] = [this.#world, this.#reverted, this.#witness];
    await this.#start();
    const [image, copiedMs] = [reverted.copyDisk(), world.scheduler.nowMs()];
    await world.pass(20_000);
    await this.#write(reverted, 'a', 'before the revert', 'all');
    await world.pass(100);
    const cut = world.network.isolate([reverted.host]);
    reverted.restoreDisk(image);
    reverted.clock.jumpWall(copiedMs - world.scheduler.nowMs());
    for (const member of [reverted, this.#third]) await this.#restart(member);
    await this.#write(reverted, 'a', 'after the revert', 'one');
    const link = world.network.cut([witness.host], [reverted.host, this.#third.host]);
    cut.heal();
    await world.until(() => reverted.running.peers.isConnected(this.#third.actor), { stepMs: 10 });
    await world.pass(200);
    link.heal();
    await this.#converge();
    await this.#expect('a', 'after the revert');
    this.#expectNoReport();
    return this.#violations;
  }

  /** A copy of a running member lacks writes that only it and a running witness have. None may be lost. */
  async restoreBesideWitness(): Promise<readonly string[]> {
    const [world, reverted, witness] = [this.#world, this.#reverted, this.#witness];
    await this.#loseWrites();
    // Without a majority for these reads, the witness stops leading, and so cannot repair the copy at once.
    for (const key of KEYS) void witness.ask({ kind: 'read', db: this.#db, key, level: 'strict', isPlain: true });
    await world.pass(4000);
    await world.settle(reverted.start());
    const { recoveryStatus } = reverted.running;
    await world.until(() => recoveryStatus.isAcceptedBy(witness.actor), { stepMs: 1 });
    // The witness has had its say. The other two must not continue without it.
    const cut = world.network.isolate([witness.host]);
    await world.settle(this.#third.start());
    await world.pass(3000);
    cut.heal();
    await this.#converge();
    for (const key of KEYS) await this.#expect(key, 'acknowledged');
    this.#expectNoReport();
    return this.#violations;
  }

  /**
   * The witness is away while the copy and the third member continue, so a replica must save the writes of the history
   * that loses. The seed chooses how it leaves, and whether the copy also lacks a boot.
   */
  async restoreWithoutWitness(): Promise<readonly string[]> {
    const [world, reverted, witness] = [this.#world, this.#reverted, this.#witness];
    await this.#loseWrites(this.#seed % 2 === 1);
    const way = (['stop', 'crash', 'cut', 'power'] as const)[(this.#seed >> 1) % 4];
    const cut = world.network.isolate([witness.host]);
    if (way === 'stop') await world.settle(witness.stop());
    else if (way !== 'cut') witness.crash(way === 'crash' ? 'process' : 'dropped');
    await world.settle(Promise.all([reverted.start(), this.#third.start()]));
    await world.pass(3000);
    await this.#write(reverted, 'a', 'written later', 'strict');
    cut.heal();
    await world.settle(witness.start());
    await world.pass(1000);
    await this.#converge();
    const file = world.members.map(savedTextOf).join('');
    const isSaved = (key: string, value: string): boolean =>
      file.includes(`"${key}","type":"string","value":"${value}"`);
    // Either history may prevail, depending on their terms.
    for (const key of KEYS) {
      const value = key === 'a' ? 'written later' : 'acknowledged';
      if (!isSaved(key, value)) await this.#expect(key, value);
    }
    if (file.includes('before the copy')) this.#violations.push('a write is reported that was not lost');
    return this.#violations;
  }

  /**
   * Only the second majority writes, at log positions that the witness has passed in its own history. No write is lost,
   * and the witness must get them all.
   */
  async forkWithoutLoss(): Promise<readonly string[]> {
    const [world, reverted, witness] = [this.#world, this.#reverted, this.#witness];
    await this.#start();
    for (const key of KEYS) await this.#write(witness, key, 'before the copy', 'all');
    const lag = world.network.isolate([this.#third.host]);
    await world.pass(1500);
    const image = reverted.copyDisk();
    await this.#holdElections(3, witness);
    const cut = world.network.isolate([witness.host]);
    reverted.restoreDisk(image);
    lag.heal();
    await this.#restart(reverted);
    await world.pass(3000);
    for (const key of KEYS) await this.#write(reverted, key, 'written later', 'strict');
    await this.#holdElections(8, this.#third);
    cut.heal();
    await this.#converge();
    for (const key of KEYS) await this.#expect(key, 'written later');
    this.#expectNoReport();
    return this.#violations;
  }

  async #crashAfterRestamping(): Promise<void> {
    const [world, reverted] = [this.#world, this.#reverted];
    await world.until(() => world.probe.counts.has('hints: restamped'), { stepMs: 0.1 });
    for (const { record } of reverted.running.leaders.store.hinted.records())
      if (record.siblings.length > 1) this.#violations.push('the hints of a key show a restamped write twice');
    reverted.crash('dropped');
    await world.settle(reverted.start());
  }

  /** Raises the terms of the majority that `partner` forms with the reverted member. */
  async #holdElections(count: number, partner: SimMember): Promise<void> {
    const world = this.#world;
    const read = (): void => {
      for (const key of KEYS) void partner.ask({ kind: 'read', db: this.#db, key, level: 'strict', isPlain: true });
    };
    for (let round = 0; round < count; round += 1) {
      const cut = world.network.isolate([partner.host]);
      read();
      await world.pass(2500);
      cut.heal();
      read();
      await world.pass(2500);
    }
  }

  /** Leaves the witness running, and the other two down without the last writes. */
  async #loseWrites(restarts = false): Promise<void> {
    await this.#start();
    for (const key of ['kept', ...KEYS.slice(0, 2)]) await this.#write(this.#witness, key, 'before the copy', 'all');
    this.#third.crash('process');
    await this.#world.pass(1500);
    const image = this.#reverted.copyDisk();
    if (restarts) await this.#restart(this.#reverted);
    for (const key of KEYS) await this.#write(this.#witness, key, 'acknowledged', 'strict');
    await this.#world.pass(100);
    this.#reverted.restoreDisk(image);
  }

  async #start(): Promise<void> {
    await this.#world.start();
    await this.#converge();
  }

  async #restart(member: SimMember): Promise<void> {
    member.crash('process');
    await this.#world.settle(member.start());
    await this.#world.until(() => member.running.recoveryStatus.state !== 'new');
    await this.#world.pass(1000);
  }

  async #converge(): Promise<void> {
    const problems = (): readonly string[] =>
      convergenceProblems(
        this.#world,
        KEYS.map((key) => ({ db: this.#db, key })),
      );
    for (let waitedMs = 0; waitedMs < 30_000; waitedMs += 500) {
      await this.#world.pass(500);
      if (problems().length === 0) return;
    }
    this.#violations.push(...problems());
  }

  async #write(at: SimMember, key: string, value: string | undefined, level: Level): Promise<void> {
    const request = { kind: 'write', db: this.#db, key, value, level, isPlain: true } as const;
    const { outcome } = await this.#world.settle(at.ask(request));
    if (outcome !== 'applied') this.#violations.push(`a write of ${key} at ${at.id} ended with outcome ${outcome}`);
  }

  async #expect(key: string, value: string): Promise<void> {
    const request = { kind: 'read', db: this.#db, key, level: 'strict', isPlain: true } as const;
    const { outcome, values } = await this.#world.settle(this.#third.ask(request));
    if (outcome !== 'applied' || values.join() !== value)
      this.#violations.push(`a read of ${key} is ${outcome} with "${values.join()}" instead of "${value}"`);
  }

  #expectNoReport(): void {
    for (const { id, running } of this.#world.members)
      if (running.lostWrites.saved !== undefined) this.#violations.push(`${id} reports lost writes`);
  }
}

function savedTextOf({ disk, running }: SimMember): string {
  const { saved } = running.lostWrites;
  return latin1Text((saved && readSmallFile(disk, saved.file, Infinity)) ?? new Uint8Array(0));
}
