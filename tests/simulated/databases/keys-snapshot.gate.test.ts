/** KEYS and its relatives read one snapshot of an unsharded database, or of a hash tag (`docs/internals/scan.md`). */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { MIN_PROTOCOL } from '@torc/base/protocol';
import { DEFAULT_LIMITS } from '@torc/node/limits';
import { TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { incrementAll } from '@torc/sim/workloads/transaction-scenarios';
import { Snapshot } from '@torc/storage/read/snapshot';
import { type PlainReply, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const NODES = ['n1', 'n2', 'n3'];
/** Enough keys for three pages. */
const STILL_KEYS = 9000;
const RENAMED_KEYS = 50;

interface Store {
  readonly ring: SimRing;
  readonly leader: string;
  readonly follower: string;
}

async function start(options: SimRingOptions = {}, prefix = 'k'): Promise<Store> {
  const ring = await SimRing.start({ partitionBits: 2, ...options });
  const ask = ring.pipeline('n1');
  const names = [
    ...Array.from({ length: STILL_KEYS }, (_, n) => `${prefix}:m${n}`),
    ...Array.from({ length: RENAMED_KEYS }, (_, n) => `${prefix}:a${n}`),
  ];
  for (let at = 0; at < names.length; at += 500) await ask(`MSET ${names.slice(at, at + 500).join(' v ')} v`);
  const leader = ring.leader(prefix) as string;
  return { ring, leader, follower: NODES.find((id) => id !== leader) as string };
}

/** Keeps sending the commands of each round, and returns the function that ends that. */
function keepSending(ring: SimRing, id: string, commandsOf: (round: number) => string[]): () => void {
  let [round, pending, isStopped] = [0, 0, false];
  const send = (): void => {
    const commands = commandsOf(round++);
    pending = commands.length;
    socket.receive(Buffer.from(commands.map((line) => `${line}\r\n`).join('')));
  };
  const socket = ring.openSocket(id, (bytes) => {
    pending -= bytes.filter((byte) => byte === 0x0a).length;
    if (pending === 0 && !isStopped) send();
  });
  send();
  return () => (isStopped = true);
}

/** Moves each key between two names, which lie on both sides of the still keys in name order. */
function keepRenaming(ring: SimRing, id: string, prefix = 'k'): () => void {
  return keepSending(ring, id, (round) => {
    const [from, to] = round % 2 === 0 ? 'az' : 'za';
    return Array.from({ length: RENAMED_KEYS }, (_, n) => `RENAME ${prefix}:${from}${n} ${prefix}:${to}${n}`);
  });
}

function assertEachKeyOnce(reply: PlainReply | undefined): void {
  assert.ok(Array.isArray(reply), String(reply));
  const renamed = reply.flatMap((key) => /:[az](\d+)$/.exec(String(key))?.[1] ?? []);
  assert.deepEqual([renamed.length, new Set(renamed).size], [RENAMED_KEYS, RENAMED_KEYS]);
  assert.equal(new Set(reply).size, STILL_KEYS + RENAMED_KEYS);
  assert.equal(reply.length, STILL_KEYS + RENAMED_KEYS);
}

/** Returns a function that counts the snapshots that have been read, but not closed. */
function watchSnapshots(t: TestContext): () => number {
  const [reads, closes] = [t.mock.method(Snapshot.prototype, 'cursor'), t.mock.method(Snapshot.prototype, 'close')];
  return () => {
    const open = new Set(reads.mock.calls.map((call) => call.this));
    for (const call of closes.mock.calls) open.delete(call.this);
    return open.size;
  };
}

test('KEYS has each renamed key once: through any node, from one copy, in a script, and with a key index', async () => {
  const { ring, leader, follower } = await start();
  const stop = keepRenaming(ring, leader);
  for (const id of NODES) assertEachKeyOnce((await ring.pipeline(id)('KEYS *'))[0]);
  assertEachKeyOnce((await ring.pipeline(follower)('TORC.LEVEL READ one', 'KEYS *'))[1]);
  const ask = ring.pipeline(follower);
  assertEachKeyOnce((await ask(`EVAL "return redis.call('KEYS', '*')" 0`))[0]);
  assert.deepEqual(await ask('DBSIZE'), [STILL_KEYS + RENAMED_KEYS]);
  await ask('TORC.RANGE k');
  for (const id of NODES) {
    const [keys] = await ring.pipeline(id)('KEYS k:*');
    assertEachKeyOnce(keys);
    assert.deepEqual(keys, (keys as string[]).toSorted());
  }
  stop();
});

test('in a sharded database, the keys of a hash tag and of a slot come from one snapshot', async () => {
  const { ring, leader, follower } = await start({ unsharded: [] }, '{t}');
  const ask = ring.pipeline(follower);
  const stop = keepRenaming(ring, leader, '{t}');
  const [slot] = (await ask('CLUSTER KEYSLOT t')) as [number];
  for (const line of ['KEYS {t}:*', `CLUSTER GETKEYSINSLOT ${slot} 99999`]) assertEachKeyOnce((await ask(line))[0]);
  stop();
});

test('a key whose expiry is extended during KEYS is listed', async () => {
  const { ring, leader, follower } = await start();
  const leases = Array.from({ length: 20 }, (_, n) => `SET lease${n} v PX 200`);
  const stop = keepSending(ring, leader, () => leases);
  await ring.world.pass(50);
  const delay = ring.world.network.slow([follower], [leader], { latencyFactor: 300 });
  const [keys] = await ring.pipeline(follower)('KEYS *');
  assert.equal((keys as string[]).length, STILL_KEYS + RENAMED_KEYS + leases.length);
  delay.heal();
  stop();
});

test('KEYS starts again at the next leader, and a restricted user gets only its keys', async (t) => {
  const { ring, leader, follower } = await start();
  const { snapshots } = ring.node(follower);
  const page = snapshots.page.bind(snapshots);
  const firsts: boolean[] = [];
  t.mock.method(snapshots, 'page', async (...request: Parameters<typeof page>) => {
    const result = await page(...request);
    if ('isFirst' in result && firsts.push(result.isFirst) === 1) ring.sim(leader).crash('process');
    return result;
  });
  assertEachKeyOnce((await ring.pipeline(follower)('KEYS *'))[0]);
  assert.deepEqual(firsts, [true, true, false, false]);
  const [, , keys] = await ring.pipeline(follower)('ACL SETUSER app on >x ~k:a* +keys', 'AUTH app x', 'KEYS *');
  assert.equal((keys as string[]).length, RENAMED_KEYS);
});

test('a snapshot is freed when its reader stops early or falls silent, and does not delay a stop', async (t) => {
  const { ring, leader, follower } = await start({ limits: { ...DEFAULT_LIMITS, listedKeys: 10 } });
  const openSnapshots = watchSnapshots(t);
  assert.match(String((await ring.pipeline(follower)('KEYS *'))[0]), /^-ERR more than 10 keys/);
  await ring.world.pass(50);
  assert.equal(openSnapshots(), 0);

  const request = { bucket: 0, level: 'quorum', pattern: Buffer.from('*'), inNameOrder: false, closes: false } as const;
  const abandon = (): Promise<unknown> => {
    const deadlineMs = ring.sim(follower).clock.monotonicMs() + 1000;
    return ring.world.settle(ring.node(follower).snapshots.page({ ...request, token: 0, deadlineMs }));
  };
  await abandon();
  await ring.world.pass(1000);
  assert.equal(openSnapshots(), 1);
  await ring.world.pass(6000);
  assert.equal(openSnapshots(), 0);
  await abandon();
  const beganMs = ring.world.scheduler.nowMs();
  await ring.stopNode(leader);
  assert.ok(ring.world.scheduler.nowMs() - beganMs < 3000);
});

test('KEYS waits for a command across slots that may have committed, except at the level sloppy', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  const ask = (...commands: string[]): Promise<string> => ring.ask(ring.leaderOf(y), ...commands);
  ring.hold('resolve', y);
  await ring.begin(ring.bystander, ...incrementAll(x, y));
  assert.match(await ask(`KEYS ${y}*`), /^UNAVAILABLE a key is locked .* in doubt/);
  assert.doesNotMatch(await ask('TORC.LEVEL READ sloppy', `KEYS ${y}*`), /UNAVAILABLE/);
  await ring.release();
  assert.equal(await ask(`KEYS ${y}*`), y);
});

test('KEYS scans while the leader runs the previous release', async (t) => {
  const { ring, leader, follower } = await start();
  ring.node(follower).peers.protocols.note(ring.sim(leader).actor, MIN_PROTOCOL);
  const scans = t.mock.method(ring.node(follower).scans, 'page');
  assertEachKeyOnce((await ring.pipeline(follower)('KEYS *'))[0]);
  assert.ok(scans.mock.callCount() > 0);
});
