/**
 * One scripted schedule for each rule of flush marks on a ring. Random runs reach most of these schedules too rarely.
 * Each scenario judges only replies and stored values.
 */
import { InvariantError } from '@torc/base/assert';
import { asciiBytes } from '@torc/base/bytes';
import type { PlantedBug } from '@torc/base/ports/probe';
import { ringPositionOf } from '@torc/base/position';
import { readLocalRecord } from '../cluster/buckets.ts';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import { FLUSH_WORLD_OPTIONS } from '../cluster/flush-workload.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { TransactionRing, UNSHARDED_DB } from './transaction-ring.ts';

type Scenario = (ring: TransactionRing, keys: TransactionRing['keys'], seed: number) => Promise<void>;

const FAILOVER_MS = 3000;
const HOUR_MS = 3_600_000;
const MANY_KEYS: readonly string[] = Array.from({ length: 64 }, (_, n) => `k${n}`);
const SET_MANY_KEYS: readonly string[] = MANY_KEYS.map((key) => `SET ${key} old`);

export type FlushScenarioName =
  | 'a leader is killed during a flush'
  | 'hints from before and after a flush arrive late'
  | 'an older hint is read together with a flushed copy'
  | 'a flush is rolled back'
  | 'a leader with a fast clock flushes'
  | 'a partition with an intent is flushed';

export const FLUSH_SCENARIOS: Readonly<Record<FlushScenarioName, Scenario>> = {
  async 'a leader is killed during a flush'(ring, _keys, seed) {
    const { world } = ring;
    const db = seed % 2;
    const leader = world.replicasOf({ db, key: 'k0' })[0] as SimMember;
    const client = world.members.find((member) => member !== leader) as SimMember;
    await ring.ask(client, `SELECT ${db}`, ...SET_MANY_KEYS);
    await world.pass(100);
    const flush = ring.send(client, `SELECT ${db}`, 'FLUSHDB');
    await world.scheduler.runUntil(() => !hasValue(leader, db, 'k0'), 1000);
    await world.pass((seed >> 1) % 4);
    leader.crash(seed % 3 === 0 ? 'process' : 'random');
    for (let ms = 0; ms < FAILOVER_MS; ms += 50) {
      expectAllOrNothing(ring, db);
      if (ms === 1000) void leader.start();
      await world.pass(50);
    }
    ring.expect('the reply to FLUSHDB', await ring.replyOf(flush), 'OK');
    ring.expect('the keys', await ring.ask(client, `SELECT ${db}`, 'KEYS *'), '');
    const stored = world.members.map(({ running }) => running.node.engine.valueCount(db));
    ring.expect('the numbers of stored values', stored.join(), '0,0,0,0,0');
  },

  async 'hints from before and after a flush arrive late'(ring, { x }) {
    const holder = ring.followerOf(x);
    const client = ring.leaderOf(x);
    await ring.ask(client, `SET ${x}stored 1`, `SET ${x}again 1`);
    const cut = ring.world.network.isolate([holder.host]);
    await ring.world.pass(FAILOVER_MS);
    for (const name of ['stored', 'new']) await ring.writeHint(`${x}${name}`, 'before');
    ring.expect('the reply to FLUSHDB', await ring.ask(client, 'FLUSHDB'), 'OK');
    await ring.world.pass(1000);
    for (const name of ['again', 'later']) await ring.writeHint(`${x}${name}`, 'after');
    cut.heal();
    await ring.world.pass(2 * FAILOVER_MS);
    const values = await ring.read(...['stored', 'new', 'again', 'later'].map((name) => `${x}${name}`));
    ring.expect('the hinted keys', values, 'null null after after');
  },

  async 'an older hint is read together with a flushed copy'(ring, { x, y }) {
    const { members, network } = ring.world;
    const [holder, follower] = [ring.leaderOf(y), ring.followerOf(x)];
    const hostsBut = (...others: SimMember[]): string[] =>
      members.filter((member) => !others.includes(member)).map(({ host }) => host);
    await ring.ask(follower, `SET ${x}other 1`);
    ring.world.disableRelays();
    network.cut([holder.host], hostsBut(holder, follower));
    const cut = network.cut([holder.host], [follower.host]);
    await ring.world.pass(FAILOVER_MS);
    ring.expect('the hinted write', await ring.ask(holder, 'TORC.LEVEL WRITE one', `SET ${x} before`), 'OK');
    ring.expect('the reply to FLUSHDB', await ring.ask(follower, 'FLUSHDB'), 'OK');
    await ring.world.pass(100);
    // The follower can neither pass the hint on, nor help to elect a leader.
    network.cut([follower.host], hostsBut(holder, follower));
    cut.heal();
    await ring.world.pass(2 * FAILOVER_MS);
    ring.expect('the hinted key', await ring.ask(holder, 'TORC.LEVEL READ sloppy', `GET ${x}`), 'null');
  },

  async 'a flush is rolled back'(ring) {
    const { world } = ring;
    const select = `SELECT ${UNSHARDED_DB}`;
    const [leader, follower] = world.replicasOf({ db: UNSHARDED_DB, key: 'k0' }) as [SimMember, SimMember];
    await ring.ask(leader, select, ...SET_MANY_KEYS);
    await ring.ask(leader, select, 'GET k0');
    ring.send(leader, select, 'FLUSHDB');
    const cut = await isolateDuringFlush(world, leader);
    await world.pass(5);
    ring.expect('the key on the leader', String(hasValue(leader, UNSHARDED_DB, 'k0')), 'false');
    ring.expect('a read before the commit', (await ring.begin(leader, select, 'GET k0')).text, undefined);
    leader.crash('process');
    world.network.reset([leader.host]);
    await world.pass(FAILOVER_MS);
    ring.expect('a write in the next term', await ring.ask(follower, select, 'SET k0 new'), 'OK');
    cut.heal();
    await world.settle(leader.start());
    await world.pass(2 * FAILOVER_MS);
    const kept = MANY_KEYS.filter((key) => hasValue(leader, UNSHARDED_DB, key));
    ring.expect('the number of keys on the former leader', String(kept.length), '64');
    ring.expect('DBSIZE', await ring.ask(leader, select, 'DBSIZE'), '64');
  },

  async 'a leader with a fast clock flushes'(ring) {
    const { world } = ring;
    const select = `SELECT ${UNSHARDED_DB}`;
    const [leader, follower] = world.replicasOf({ db: UNSHARDED_DB, key: 'k0' }) as [SimMember, SimMember];
    leader.clock.jumpWall(HOUR_MS);
    await ring.ask(leader, select, ...SET_MANY_KEYS);
    await ring.ask(leader, select, 'FLUSHDB');
    leader.crash('process');
    const written = await ring.ask(follower, select, 'TORC.LEVEL WRITE strict', 'SET fresh new');
    ring.expect('a write in the next term', written, 'OK');
    await world.pass(1000);
    ring.expect('the keys', await ring.ask(follower, select, 'KEYS *'), 'fresh');
  },

  async 'a partition with an intent is flushed'(ring, { x, y }) {
    await ring.ask(ring.bystander, `SET ${x} moved`, `SET ${y}other 1`);
    ring.hold('resolve', y);
    await ring.begin(ring.bystander, `RENAME ${x} ${y}`);
    ring.expect('the source', await ring.read(x), 'null');
    const flush = await ring.begin(ring.bystander, 'FLUSHDB');
    await ring.release();
    ring.expect('the reply to FLUSHDB', await ring.replyOf(flush), 'OK');
    ring.expect('the destination', await ring.read(y), 'null');
  },
};

export async function runFlushScenario(
  name: FlushScenarioName,
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const ring = await new TransactionRing(seed, planted, [], FLUSH_WORLD_OPTIONS).start();
  try {
    await FLUSH_SCENARIOS[name](ring, ring.keys, seed);
  } catch (error) {
    if (!(error instanceof InvariantError)) throw error;
    return [error.message];
  }
  if (!ring.world.probe.counts.has('flush: marks written')) ring.violations.push('no flush marks were written');
  return ring.violations;
}

/** Cuts off the member that runs a flush, once it has asked the others for hints and before it writes. */
export function isolateDuringFlush(world: ClusterWorld, member: SimMember): Promise<{ heal(): void }> {
  const { databases } = member.running;
  const collect = databases.collect.bind(databases);
  let cut: { heal(): void } | undefined;
  databases.collect = () => collect().finally(() => (cut ??= world.network.isolate([member.host])));
  return world.scheduler.runUntil(() => cut !== undefined, 1000).then(() => cut as { heal(): void });
}

function hasValue({ running }: SimMember, db: number, key: string): boolean {
  const winner = readLocalRecord(running.node, { db, key })?.siblings[0];
  return winner !== undefined && winner.tombstone !== true;
}

/** Every replica must have all of a partition's `MANY_KEYS`, or none. */
function expectAllOrNothing({ violations, world }: TransactionRing, db: number): void {
  for (const member of world.members.filter((one) => one.member !== undefined)) {
    const states = new Map<number | undefined, boolean>();
    for (const key of MANY_KEYS) {
      const partition = member.running.leaders.partitions.at(db, ringPositionOf(asciiBytes(key), 0, key.length));
      const isKept = hasValue(member, db, key);
      if (states.get(partition) === !isKept) violations.push(`${member.id} has a part of partition ${partition}`);
      states.set(partition, isKept);
    }
  }
}
