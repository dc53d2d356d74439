/**
 * One scripted schedule for each rule of the protocol for commands across slots. Random runs reach most of these
 * schedules too rarely. Each scenario judges only replies and stored values.
 */
import { InvariantError } from '@torc/base/assert';
import type { PlantedBug } from '@torc/base/ports/probe';
import { MAX_KEY_LOCKS } from '@torc/node/store/key-locks';
import { KeyConflict } from '@torc/node/store/slot-locks';
import type { JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { readFromJointSnapshot } from '../cluster/transactions/joint-snapshot-reader.ts';
import { generateListElements } from './list-client.ts';
import { MOMENT_MS, TransactionRing, UNSHARDED_DB } from './transaction-ring.ts';

type Scenario = (ring: TransactionRing, keys: TransactionRing['keys']) => Promise<void>;

const FAILOVER_MS = 3000;

/** A transaction whose primary is the slot of the first key. */
export function incrementAll(...keys: readonly string[]): string[] {
  return ['MULTI', ...keys.map((key) => `INCR ${key}`), 'EXEC'];
}

/** Returns the values of keys in a joint snapshot, given the reply to TORC.BACKUP SNAPSHOT. */
function valuesInSnapshot({ world }: TransactionRing, reply: string, ...keys: readonly string[]): string {
  if (reply.includes('TRYAGAIN')) return 'no snapshot';
  const plan = JSON.parse(reply) as JointSnapshotPlan;
  return keys.map((key) => readFromJointSnapshot(world, plan, 0, key) || 'null').join(' ');
}

export type TransactionScenarioName =
  | 'a backup meets an intent'
  | 'the pause of a backup expires'
  | 'a commit record is rolled back'
  | 'an applied intent is rolled back'
  | 'one partition of a batch is rolled back'
  | 'a deposed primary is asked'
  | 'a read meets a committed intent'
  | 'a participant fails over'
  | 'a lock ends between two requests'
  | 'a key that was only read is written'
  | 'a reader loses a lock'
  | 'a key changes between two reads'
  | 'a key is prepared between two reads'
  | 'a key expires between two reads'
  | 'a read competes with constant writes'
  | 'the primary dies after its commit'
  | 'the primary dies before its commit'
  | 'two commands lock in opposite orders'
  | 'a long run has read a prepared key'
  | 'a later hint arrives after the intent'
  | 'a later hint meets an intent'
  | 'an earlier hint meets an intent'
  | 'a prepared key expires'
  | 'a prepared key is due for eviction'
  | 'a hint replaces a head that an intent renames'
  | 'a restored replica has a prepared key'
  | 'a script continues past a missing key'
  | 'all workers wait for a command that needs one'
  | 'a database with an intent is flushed';

const SCENARIOS: Readonly<Record<TransactionScenarioName, Scenario>> = {
  async 'a backup meets an intent'(ring, { x, y }) {
    ring.hold('resolve', y);
    await ring.begin(ring.bystander, ...incrementAll(x, y));
    const backup = await ring.begin(ring.bystander, 'TORC.BACKUP SNAPSHOT');
    await ring.world.pass(300);
    await ring.release();
    ring.expect('the snapshot', valuesInSnapshot(ring, await ring.replyOf(backup), x, y), '1 1');
  },

  async 'the pause of a backup expires'(ring, { x, y }) {
    ring.holdAt('snapshot', ring.leaderOf(y));
    const backup = await ring.begin(ring.bystander, 'TORC.BACKUP SNAPSHOT');
    await ring.world.pass(200);
    const transaction = await ring.begin(ring.bystander, ...incrementAll(x, y));
    ring.expect('a command across slots during the pause', transaction.text, undefined);
    ring.expect('a command in one slot', (await ring.begin(ring.bystander, `INCR ${y}2`)).text, '1');
    ring.expect('the reply after the pause', await ring.replyOf(transaction), '1 1');
    await ring.release();
    ring.expect('the snapshot', valuesInSnapshot(ring, await ring.replyOf(backup), x, y), 'no snapshot');
  },

  async 'a commit record is rolled back'(ring, { x, y }) {
    ring.hold('prepare', y);
    await ring.begin(ring.leaderOf(x), ...incrementAll(x, y));
    ring.cutLeaderFromFollowers(x);
    await ring.release();
    ring.leaderOf(x).crash('dropped');
    await ring.world.pass(FAILOVER_MS);
    ring.expect('the result', await ring.read(x, y), 'null null');
  },

  async 'an applied intent is rolled back'(ring, { x, y }) {
    ring.hold('resolve', y);
    await ring.begin(ring.bystander, ...incrementAll(x, y));
    ring.cutLeaderFromFollowers(y);
    await ring.release();
    ring.leaderOf(y).crash('dropped');
    await ring.world.pass(FAILOVER_MS);
    ring.expect('the result', await ring.read(x, y), '1 1');
  },

  async 'one partition of a batch is rolled back'(ring) {
    const [primary, first, second] = ring.findBatchedKeys();
    ring.hold('resolve', second);
    await ring.begin(ring.leaderOf(primary), ...incrementAll(primary, first, second));
    ring.cutLeaderFromFollowers(second);
    await ring.release();
    ring.leaderOf(second).crash('dropped');
    await ring.world.pass(FAILOVER_MS);
    ring.expect('the result', await ring.ask(ring.leaderOf(primary), ['MGET', primary, first, second]), '1 1 1');
  },

  async 'a deposed primary is asked'(ring, { x, y }) {
    ring.hold('resolve', y, (request) => request.type === 'resolve' && request.isCommitted);
    ring.cutLeaderFromFollowers(x);
    // The followers see their connections close, and hold an election that the old leader does not hear of.
    for (const { running, clock } of ring.replicasOf(x).slice(1)) {
      running.leaders.leadership?.leaderGone(ring.leaderOf(x).actor, clock.monotonicMs());
      running.leaders.wake();
    }
    ring.send(ring.followerOf(x), ...incrementAll(x, y));
    await ring.world.pass(1000);
    await ring.release();
    ring.world.network.heal();
    await ring.world.pass(FAILOVER_MS);
    ring.expect('the result', await ring.read(x, y), '1 1');
  },

  async 'a read meets a committed intent'(ring, { x, y }) {
    ring.hold('resolve', y);
    await ring.begin(ring.bystander, ...incrementAll(x, y));
    ring.expect('the first key', await ring.read(x), '1');
    const read = await ring.begin(ring.leaderOf(y), `GET ${y}`);
    await ring.release();
    ring.expect('the second key', read.text, '1');
  },

  async 'a participant fails over'(ring, { x, y }) {
    ring.hold('resolve', y);
    await ring.begin(ring.bystander, ...incrementAll(x, y));
    ring.leaderOf(y).crash('process');
    const increment = await ring.begin(ring.bystander, `INCR ${y}`);
    await ring.world.pass(700);
    await ring.release();
    ring.expect('a later increment', await ring.replyOf(increment), '2');
  },

  async 'a lock ends between two requests'(ring, { x, y }) {
    const script = `local n = redis.call('GET', KEYS[2]) or 0 redis.call('GET', '${y}2') redis.call('SET', KEYS[2], n + 1)`;
    ring.hold('acquire', y, (request) => request.type === 'acquire' && request.token !== undefined);
    await ring.begin(ring.leaderOf(x), ['EVAL', script, '2', x, y]);
    await ring.writeHint(y, '10');
    await ring.release();
    await ring.world.pass(MOMENT_MS);
    ring.expect('the result', await ring.read(y), '11');
  },

  async 'a key that was only read is written'(ring, { x, y, z }) {
    ring.hold('prepare', z);
    const transaction = await ring.begin(ring.bystander, 'MULTI', `INCR ${x}`, `GET ${y}`, `INCR ${z}`, 'EXEC');
    const isWritten = (await ring.begin(ring.bystander, `INCR ${y}`)).text === '1';
    const isBefore = isWritten && (await ring.read(x)) === 'null';
    await ring.release();
    ring.expect('the reply', transaction.text, isBefore ? '1 1 1' : '1 null 1');
  },

  async 'a reader loses a lock'(ring, { x, y, z }) {
    const script = "return {redis.call('GET', KEYS[2]), redis.call('GET', KEYS[3])}";
    ring.hold('acquire', z);
    const reader = await ring.begin(ring.leaderOf(x), ['EVAL', script, '3', x, y, z]);
    await ring.writeHint(y, 'first');
    await ring.ask(ring.bystander, `SET ${z} second`);
    await ring.release();
    ring.expect('the reply', reader.text, 'first second');
  },

  async 'a key changes between two reads'(ring, { x, y, z }) {
    await ring.ask(ring.bystander, `SET ${y} old`);
    ring.hold('read', z);
    const reader = await ring.begin(ring.leaderOf(x), ['MGET', x, y, z]);
    await ring.ask(ring.bystander, `SET ${y} first`);
    await ring.ask(ring.bystander, `SET ${z} second`);
    await ring.release();
    ring.expect('the reply', await ring.replyOf(reader), 'null first second');
  },

  async 'a key is prepared between two reads'(ring, { x, y, z }) {
    ring.holdAll(['read', z], ['resolve', y]);
    const reader = await ring.begin(ring.leaderOf(x), ['MGET', x, y, z]);
    await ring.begin(ring.bystander, ...incrementAll(z, y));
    ring.hold('resolve', y);
    await ring.world.pass(MOMENT_MS);
    await ring.release();
    ring.expect('the reply', await ring.replyOf(reader), 'null 1 1');
  },

  async 'a key expires between two reads'(ring, { x, y, z }) {
    await ring.ask(ring.bystander, `SET ${y} old PX 2000`);
    ring.hold('read', z);
    const reader = await ring.begin(ring.leaderOf(x), ['MGET', x, y, z]);
    // The key stays live by the clock of the reader's primary.
    ring.leaderOf(y).clock.jumpWall(3000);
    ring.expect('the expired key', await ring.read(y), 'null');
    await ring.ask(ring.bystander, `SET ${z} later`);
    await ring.release();
    ring.expect('the reply', await ring.replyOf(reader), 'null null later');
  },

  async 'a read competes with constant writes'(ring, { x, y }) {
    let isOutdated = false;
    // Each `verify` passes only after a write to its key.
    const mustWait = (): boolean => {
      const waits = !isOutdated;
      isOutdated = false;
      return waits;
    };
    ring.hold('verify', y, mustWait);
    const reader = await ring.begin(ring.leaderOf(x), ['MGET', x, y]);
    for (let count = 0; count < 5; count += 1) {
      await ring.ask(ring.bystander, `INCR ${y}`);
      isOutdated = true;
      ring.hold('verify', y, mustWait);
      await ring.world.pass(MOMENT_MS);
    }
    ring.expect('the reply during the writes', reader.text, 'null 1');
  },

  async 'the primary dies after its commit'(ring, { x, y }) {
    ring.hold('resolve', y);
    const transaction = await ring.begin(ring.bystander, ...incrementAll(x, y));
    ring.leaderOf(x).crash('process');
    await ring.world.pass(700);
    ring.expect('the reply before the intent is applied', transaction.text, undefined);
    await ring.release();
    ring.expect('the reply', await ring.replyOf(transaction), '1 1');
    ring.expect('the result', await ring.read(x, y), '1 1');
  },

  async 'the primary dies before its commit'(ring, { x, y, z }) {
    ring.hold('prepare', z);
    await ring.begin(ring.leaderOf(x), ...incrementAll(x, y, z));
    ring.leaderOf(x).crash('process');
    await ring.release();
    await ring.world.pass(1000);
    ring.expect('the result', await ring.read(x, y, z), 'null null null');
  },

  async 'two commands lock in opposite orders'(ring, { x, y }) {
    const both = [
      ring.send(ring.leaderOf(x), ...incrementAll(x, y)),
      ring.send(ring.leaderOf(y), ...incrementAll(y, x)),
    ];
    for (const transaction of both) ring.expect('a reply', await ring.replyOf(transaction), '1 1', '2 2');
  },

  async 'a long run has read a prepared key'(ring, { x, y }) {
    ring.hold('prepare', y);
    await ring.begin(ring.bystander, ...incrementAll(x, y));
    const filler = Array.from({ length: 200 }, () => `EXISTS${` ${y}3`.repeat(70)}`);
    const run = await ring.begin(ring.bystander, 'MULTI', `GET ${y}`, `SET ${y}2 1`, ...filler, 'EXEC');
    ring.hold('resolve', y);
    await ring.world.pass(MOMENT_MS);
    // These reads place the transaction before the long run.
    ring.expect('the state during the long run', `${await ring.read(x)} ${await ring.read(`${y}2`)}`, '1 null');
    await ring.world.pass(500);
    await ring.release();
    ring.expect('the value that the long run read', (await ring.replyOf(run)).split(' ')[0], '1');
  },

  async 'a later hint arrives after the intent'(ring, { x, y }) {
    ring.hold('resolve', y);
    await ring.begin(ring.leaderOf(x), ...incrementAll(x, y));
    ring.world.network.isolate([ring.followerOf(y).host]);
    await ring.writeHint(y, 'later');
    await ring.release();
    ring.world.network.heal();
    await ring.world.pass(FAILOVER_MS);
    ring.expect('the result', await ring.read(x, y), '1 later');
  },

  async 'a later hint meets an intent'(ring, { x, y }) {
    ring.hold('resolve', y);
    await ring.begin(ring.leaderOf(x), ...incrementAll(x, y));
    await ring.writeHint(y, 'later');
    await ring.release();
    ring.expect('the result', await ring.read(x, y), '1 later');
  },

  async 'an earlier hint meets an intent'(ring, { x, y }) {
    ring.world.network.isolate([ring.followerOf(y).host]);
    await ring.writeHint(y, 'earlier');
    ring.hold('resolve', y);
    await ring.begin(ring.leaderOf(x), ...incrementAll(x, y));
    ring.world.network.heal();
    await ring.world.pass(700);
    await ring.release();
    await ring.world.pass(1000);
    ring.expect('the result', await ring.read(x, y), '1 1');
  },

  async 'a prepared key expires'(ring, { x, y }) {
    await ring.ask(ring.bystander, `SET ${y} kept PX 200`);
    ring.hold('resolve', y);
    await ring.begin(ring.bystander, 'MULTI', `INCR ${x}`, `PERSIST ${y}`, 'EXEC');
    await ring.world.pass(2500);
    await ring.release();
    ring.expect('the result', await ring.read(x, y), '1 kept');
  },

  async 'a prepared key is due for eviction'(ring, { x, y }) {
    await ring.ask(ring.bystander, `SET ${y} ${'v'.repeat(4000)} EX 1000`);
    ring.hold('resolve', y);
    await ring.begin(ring.bystander, 'MULTI', `INCR ${x}`, `SET ${y} kept`, 'EXEC');
    const budget = await ring.ask(ring.bystander, 'CONFIG SET maxmemory-policy volatile-lru maxmemory 2000');
    ring.expect('the reply to CONFIG SET', budget, 'OK');
    await ring.world.pass(2500);
    await ring.release();
    ring.expect('the result', await ring.read(x, y), '1 kept');
  },

  async 'a hint replaces a head that an intent renames'(ring, { x, y }) {
    const elements = generateListElements('e', 100);
    await ring.ask(ring.bystander, `RPUSH ${y} ${elements}`);
    ring.hold('resolve', y);
    await ring.begin(ring.leaderOf(x), 'MULTI', `INCR ${x}`, `RENAME ${y} ${y}2`, 'EXEC');
    await ring.writeHint(y, 'later');
    await ring.world.pass(700);
    await ring.release();
    const list = await ring.ask(ring.bystander, `LRANGE ${y}2 0 -1`);
    ring.expect('the renamed list', list.replace(elements, 'whole'), 'whole');
  },

  async 'a restored replica has a prepared key'(ring, { x, y }) {
    const { world } = ring;
    const late = ring.followerOf(y);
    const images = world.members.filter((one) => one !== late).map((member) => [member, member.copyDisk()] as const);
    await ring.ask(ring.bystander, 'TORC.LEVEL WRITE all', `SET ${y} 10`);
    for (const [member, image] of images) member.restoreDisk(image);
    ring.markRestored();
    await ring.start(late);
    ring.hold('resolve', y);
    await ring.begin(ring.leaderOf(x), ...incrementAll(x, y));
    await world.settle(late.start());
    await world.pass(FAILOVER_MS);
    await ring.release();
    await world.pass(FAILOVER_MS);
    ring.expect('the result', await ring.read(x, y), '1 1');
  },

  async 'a script continues past a missing key'(ring, { x, y, z }) {
    await ring.ask(ring.bystander, `MSET ${y} 1 ${z} 2`);
    const script = "return {redis.call('GET', ARGV[1]), redis.call('GET', ARGV[2])}";
    ring.expect('the reply', await ring.ask(ring.bystander, ['EVAL', script, '1', x, y, z]), '1 2');
  },

  async 'all workers wait for a command that needs one'(ring, { x, y, z }) {
    const script = "redis.call('KEYS', 'none') return redis.call('INCR', ARGV[1])";
    // Each worker waits for a different key. With one key, the last script would wait for admission instead.
    const keys = Array.from({ length: MAX_KEY_LOCKS }, (_, n) => `${y}${n}`);
    ring.hold('acquire', z);
    await ring.begin(ring.bystander, ['EVAL', script, String(keys.length + 2), x, z, ...keys, x]);
    for (const [n, key] of keys.entries()) ring.send(ring.bystander, ['EVAL', script, '1', `${x}${n}`, key]);
    await ring.world.pass(500);
    await ring.release();
    await ring.world.pass(1000);
    ring.expect('the result', await ring.read(x, ...keys), `1${' 1'.repeat(keys.length)}`);
  },

  async 'a database with an intent is flushed'(ring, { x }) {
    const select = `SELECT ${UNSHARDED_DB}`;
    await ring.ask(ring.bystander, `SET ${x} moved`);
    ring.hold('resolve', UNSHARDED_DB);
    await ring.begin(ring.bystander, `MOVE ${x} ${UNSHARDED_DB}`);
    ring.expect('the source', await ring.read(x), 'null');
    const flush = await ring.begin(ring.bystander, select, 'FLUSHDB');
    await ring.release();
    ring.expect('the reply to FLUSHDB', await ring.replyOf(flush), 'OK');
    ring.expect('the destination', await ring.ask(ring.bystander, select, `GET ${x}`), 'null');
  },
};

export async function runTransactionScenario(
  name: TransactionScenarioName,
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const ring = await new TransactionRing(seed, planted, ['command-runs-long', 'tiny-slices']).start();
  try {
    await SCENARIOS[name](ring, ring.keys);
  } catch (error) {
    // Either error would stop a real node.
    if (!(error instanceof InvariantError || error instanceof KeyConflict)) throw error;
    return [error.message];
  }
  return ring.violations;
}
