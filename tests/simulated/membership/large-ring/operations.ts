/** Takes a ring under load through growth, a rolling restart and the loss of a zone, and checks every write. */
import assert from 'node:assert/strict';
import { unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import { countedRows } from '@torc/cluster/placement/fault-tolerance';
import { followersPerLeader } from '@torc/cluster/placement/groups/follower-counts';
import { encodeTopology } from '@torc/cluster/topology/codec';
import { holdsReplicas } from '@torc/cluster/topology/topology';
import { canServeCommands } from '@torc/control/status/readiness';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import { valuesOf } from '@torc/testkit/sim-ring';
import { nodeAt, startBalancer, ZonedRing } from './zoned-ring.ts';

const ZONES = 4;
const SPARE_AFTER_MS = 10_000;
const WRITE_INTERVAL_MS = 20;
const LONG_WAIT = { withinMs: 300_000, stepMs: 1000 };

export async function runOperations(from: number, to: number, report: (line: string) => void): Promise<void> {
  const ring = new ZonedRing({ nodes: from, zones: ZONES, placement: 'grouped', spareAfterMs: SPARE_AFTER_MS });
  const { world } = await ring.start();
  const writer = new Writer(ring);
  const phase = async (name: string, maxFailedShare: number, action: () => Promise<void>): Promise<void> => {
    const [beganMs, { epoch }] = [world.scheduler.nowMs(), world.topology];
    const writes = { count: 0, failed: 0, slowestMs: 0 };
    const { messages, byKind, bySender } = await ring.trafficDuring(() => writer.writeDuring(action, writes));
    const seconds = (world.scheduler.nowMs() - beganMs) / 1000;
    const figures = {
      seconds: Math.round(seconds),
      writes,
      topologies: world.topology.epoch - epoch,
      topologyBytes: encodeTopology(world.topology).length,
      followersPerLeader: followersPerLeader(countedRows(world.topology)),
      meanMessagesPerSecond: Math.round(messages / seconds / ring.live.length),
      peakMessagesPerSecond: Math.round(Math.max(...Object.values(bySender)) / seconds),
      byKind,
    };
    report(`${name}: ${JSON.stringify(figures)}`);
    assert.ok(writes.failed <= maxFailedShare * writes.count, `${name}: ${writes.failed} writes failed`);
  };
  await phase('load', 0, () => world.pass(5000));
  await phase('growth', 0, () => grow(ring, to));
  await phase('rolling restart', 0.01, () => restartEach(ring));
  await phase('lost zone', 0.01, () => loseZone(ring));
  await writer.verify();
  await phase('return of the zone', 0.01, () => startAll(ring));
  await writer.verify();
  const keys = writer.acknowledged.map((key) => ({ db: 0, key }));
  // A hand-over briefly leaves a partition without a leader, so allow up to 10 s for any that are in progress.
  for (let waits = 0; waits < 100 && convergenceProblems(world, []).length > 0; waits += 1) await world.pass(100);
  assert.deepEqual(convergenceProblems(world, keys), []);
}

async function grow({ world }: ZonedRing, size: number): Promise<void> {
  const [first = assert.fail()] = world.members;
  const formerSize = world.members.length;
  const all = Array.from({ length: size }, (_, index) => nodeAt(index, ZONES));
  const [node = assert.fail(), ...others] = all.slice(formerSize).map((one) => ({ ...one, address: one.id }));
  const result = await world.settle(callMembershipApi(first, (api) => api.apply({ kind: 'add', node, others })));
  assert.equal(world.members.length, size, JSON.stringify(result));
  await world.until(() => world.members.every(({ member }) => member !== undefined));
  for (const sim of world.members.slice(formerSize)) startBalancer(sim);
  await world.until(() => unfinishedMemberChanges(world.topology).length === 0, LONG_WAIT);
  await world.until(() => convergenceProblems(world, []).length === 0, LONG_WAIT);
}

async function restartEach(ring: ZonedRing): Promise<void> {
  const { world } = ring;
  const isCaughtUp = (): boolean =>
    world.members.every(({ running }) => {
      const { behind, leaderless } = running.leaders.overview;
      return behind.size + leaderless === 0;
    });
  for (const sim of world.members) {
    await ring.stopNode(sim.id);
    await ring.startNode(sim.id);
    startBalancer(sim);
    await world.until(() => canServeCommands(sim.running) && isCaughtUp(), { stepMs: 100 });
  }
}

/** Cuts the power of the zone that has the leading voter, and waits until spares have all of its replicas. */
async function loseZone({ world }: ZonedRing): Promise<void> {
  const zone = world.members.find(({ running }) => running.changes.isLeading)?.rack ?? assert.fail();
  const lost = world.members.filter(({ rack }) => rack === zone);
  for (const sim of lost) sim.crash('dropped');
  await world.until(() => !lost.some(({ actor }) => holdsReplicas(world.topology, actor)), LONG_WAIT);
}

async function startAll({ world }: ZonedRing): Promise<void> {
  const stopped = world.members.filter(({ member }) => member === undefined);
  await world.settle(Promise.all(stopped.map((sim) => sim.start())));
  for (const sim of stopped) startBalancer(sim);
  await world.until(() => convergenceProblems(world, []).length === 0, LONG_WAIT);
}

interface WriteCounts {
  count: number;
  failed: number;
  slowestMs: number;
}

/** Writes through random members at a fixed rate. Every key is new, so that no later write can hide a lost one. */
class Writer {
  readonly acknowledged: string[] = [];
  readonly #ring: ZonedRing;
  #keyCount = 0;

  constructor(ring: ZonedRing) {
    this.#ring = ring;
  }

  async writeDuring(action: () => Promise<void>, counts: WriteCounts): Promise<void> {
    const { world } = this.#ring;
    const writes: Promise<void>[] = [];
    const writeNext = (): void => {
      writes.push(this.#write(counts));
      timer = world.clock.setTimer(WRITE_INTERVAL_MS, writeNext);
    };
    let timer = world.clock.setTimer(0, writeNext);
    await action();
    timer.cancel();
    await world.settle(Promise.all(writes));
  }

  async verify(): Promise<void> {
    const { live, random, world } = this.#ring;
    const connections = live.map((sim) => sim.connect());
    const reads = this.acknowledged.map(async (key) => {
      const read = await random.pick(connections).ask({ kind: 'read', db: 0, key, level: 'strict', isPlain: true });
      assert.deepEqual(valuesOf(read), [key]);
    });
    await world.settle(Promise.all(reads));
    for (const connection of connections) connection.close();
  }

  async #write(counts: WriteCounts): Promise<void> {
    const { live, random, world } = this.#ring;
    const [key, beganMs] = [`key-${this.#keyCount++}`, world.scheduler.nowMs()];
    const { outcome } = await this.#ring.startWrite(random.pick(live).id, key, key, 'quorum');
    counts.count += 1;
    if (outcome === 'applied') {
      this.acknowledged.push(key);
      counts.slowestMs = Math.max(counts.slowestMs, Math.round(world.scheduler.nowMs() - beganMs));
    } else counts.failed += 1;
  }
}
