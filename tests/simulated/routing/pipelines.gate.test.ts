/** A connection's commands for one leader travel together, and keep their order through pauses and failovers. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { sha1Hex } from '@torc/base/sha1';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { type Levels, SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { sendPipeline, replyText } from '@torc/sim/workloads/list-client';
import { UNSHARDED_DB } from '@torc/sim/workloads/pipeline-ordering';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import type { ReplyRecordingConnection } from '@torc/sim/cluster/reply-recording-connection';
import type { SimMember } from '@torc/sim/cluster/sim-member';

const LAYOUTS = [
  ['a sharded', 0],
  ['an unsharded', UNSHARDED_DB],
] as const;

/** Three nodes, and a connection to a follower of one database. */
class Ring {
  readonly world: ClusterWorld;
  readonly leader: SimMember;
  readonly follower: SimMember;
  readonly third: SimMember;
  readonly #db: number;
  readonly #connection: ReplyRecordingConnection;
  #awaited = 0;

  private constructor(world: ClusterWorld, db: number) {
    const leads = ({ actor, running: { router } }: SimMember): boolean =>
      router.leaderOf(router.partitionAt(db, 0) ?? 0) === actor;
    this.world = world;
    this.#db = db;
    this.leader = world.members.find(leads) ?? assert.fail('there is no leader');
    [this.follower, this.third] = world.members.filter((member) => member !== this.leader) as [SimMember, SimMember];
    this.#connection = this.follower.connectRaw();
  }

  static async start(db: number, levels?: Levels): Promise<Ring> {
    const { world } = new SimRing({
      ...SMALL_SHARDED,
      nodes: 3,
      cruelty: 0,
      levels,
      buckets: DEFAULT_BUCKETS.slice(0, 3),
      unsharded: [UNSHARDED_DB],
    });
    const engineOptions = { memtableBytes: 2 ** 20, memoryBytes: 2 ** 23, logBytes: 2 ** 22, segmentBytes: 2 ** 20 };
    for (const member of world.members) Object.assign(member, { engineOptions });
    await world.start();
    await world.pass(4000);
    const ring = new Ring(world, db);
    // The first reads of a connection run alone, until the size of its replies is known.
    await ring.ask(`SELECT ${db}`, ...times(8, () => 'GET none'));
    return ring;
  }

  send(...lines: (string | string[])[]): void {
    this.#awaited += lines.length;
    for (const line of lines)
      this.#connection.send(encodeRespCommand(typeof line === 'string' ? line.split(' ') : line));
  }

  async replies(): Promise<string[]> {
    const { received } = this.#connection;
    await this.world.until(() => received.length === this.#awaited, { stepMs: 1 });
    this.#awaited = 0;
    return received.splice(0).map(replyText);
  }

  ask(...lines: (string | string[])[]): Promise<string[]> {
    this.send(...lines);
    return this.replies();
  }

  /** Sends commands on a new connection. */
  async askAt(member: SimMember, ...lines: string[]): Promise<string[]> {
    return (await sendPipeline(this.world, member, `SELECT ${this.#db}`, ...lines)).slice(1);
  }

  /** Makes the leader's next read of a record wait for the disk, until the returned function is called. */
  pauseNextRead(t: TestContext): () => void {
    const { engine } = this.leader.running.node;
    let endRead = (): void => {};
    const loaded = new Promise<void>((resolve) => (endRead = resolve));
    t.mock.method(engine, 'load').mock.mockImplementationOnce(() => loaded);
    t.mock.method(engine, 'read').mock.mockImplementationOnce(() => {
      throw NEEDS_DISK_ERROR;
    });
    return endRead;
  }

  /** Sends a pipeline, whose replies are lost because the leader crashes after it has run the commands. */
  async askThroughFailover(...lines: string[]): Promise<string[]> {
    this.world.network.cutOneWay([this.leader.host], [this.follower.host]);
    this.send(...lines);
    await this.world.pass(50);
    this.leader.crash('process');
    this.world.network.reset([this.leader.host]);
    return this.replies();
  }
}

function times(count: number, make: (at: number) => string): string[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

/** Returns a function that counts the appends in which the leader has replicated commands since this call. */
function countAppends(t: TestContext, { leader }: Ring): () => number {
  const wrote = t.mock.method(leader.running.leaders.leadership ?? assert.fail(), 'wrote');
  return () => new Set(wrote.mock.calls.map(({ result }) => result)).size;
}

for (const [layout, db] of LAYOUTS) {
  test(`150 pushes to a list in ${layout} database share one commit, even on a new connection`, async (t) => {
    const ring = await Ring.start(db);
    const appends = countAppends(t, ring);
    const replies = await ring.askAt(ring.follower, ...times(150, (at) => `RPUSH list ${at}`));
    assert.deepEqual(
      replies,
      times(150, (at) => String(at + 1)),
    );
    assert.equal(appends(), 1);
  });

  test(`after a failover in ${layout} database, no command sees a later write of its pipeline`, async () => {
    const ring = await Ring.start(db);
    await ring.ask('SET key old');
    const replies = await ring.askThroughFailover('GET key', 'SETNX key no', 'DEL key', 'DEL key', 'INCR key');
    assert.deepEqual(replies, ['old', '0', '1', '0', '1']);
    assert.deepEqual(await ring.ask('GET key'), ['1']);
  });

  test(`on an isolated node, the last pipelined SET of a key in ${layout} database wins after healing`, async () => {
    const ring = await Ring.start(db, SLOPPY_LEVELS);
    const cut = ring.world.network.isolate([ring.follower.host]);
    await ring.world.pass(10_000);
    const replies = await ring.ask(...times(40, (at) => `SET key${at % 4} ${at}`), 'GET key3');
    assert.deepEqual(replies, [...times(40, () => 'OK'), '39']);
    cut.heal();
    await ring.world.pass(10_000);
    assert.deepEqual(await ring.askAt(ring.leader, 'MGET key0 key1 key2 key3'), ['36 37 38 39']);
  });
}

test('pipelined reads and writes of different keys in an unsharded database share one commit', async (t) => {
  const ring = await Ring.start(UNSHARDED_DB);
  const appends = countAppends(t, ring);
  const replies = await ring.ask(...times(20, (at) => (at % 2 === 0 ? `SET key${at} ${at}` : `GET key${at - 1}`)));
  assert.deepEqual(
    replies,
    times(20, (at) => (at % 2 === 0 ? 'OK' : String(at - 1))),
  );
  assert.equal(appends(), 1);
});

test('a pipelined write waits for an earlier command on another key that is reading the disk', async (t) => {
  const ring = await Ring.start(UNSHARDED_DB);
  const endRead = ring.pauseNextRead(t);
  ring.send('INCR first', 'SET second yes');
  await ring.world.pass(100);
  assert.deepEqual(await ring.askAt(ring.leader, 'GET second'), ['null']);
  endRead();
  assert.deepEqual(await ring.replies(), ['1', 'OK']);
});

test('a pipelined write to another database waits for an earlier command in an unsharded database', async (t) => {
  const ring = await Ring.start(UNSHARDED_DB);
  const endRead = ring.pauseNextRead(t);
  ring.send('INCR first', 'SELECT 0', 'SET second yes');
  await ring.world.pass(100);
  assert.deepEqual(await sendPipeline(ring.world, ring.third, 'GET second'), ['null']);
  endRead();
  assert.deepEqual(await ring.replies(), ['1', 'OK', 'OK']);
});

for (const command of ['MOVE key 2', 'COPY key key DB 2']) {
  test(`a read in the destination database does not overtake ${command}`, async (t) => {
    const ring = await Ring.start(0);
    await ring.ask('SET key value');
    const endRead = ring.pauseNextRead(t);
    ring.send(command, 'SELECT 2', 'GET key');
    await ring.world.pass(50);
    endRead();
    assert.deepEqual(await ring.replies(), ['1', 'OK', 'value']);
  });
}

test('pipelined commands do not overtake an EVALSHA whose script the leader lacks', async () => {
  const ring = await Ring.start(UNSHARDED_DB);
  const source = "return redis.call('INCR', 'count')";
  const sha = sha1Hex(source);
  ring.follower.server?.resp.info.scripts.add(source, 'eval');
  assert.deepEqual(await ring.ask(`EVALSHA ${sha} 1 other`, 'INCR count', 'GET count'), ['1', '2', '2']);
});

test('a pipelined write does not run until the large replies of earlier reads have been delivered', async () => {
  const ring = await Ring.start(UNSHARDED_DB);
  const large = 'x'.repeat(3000);
  await ring.ask(`SET key ${large}`);
  ring.world.network.cutOneWay([ring.leader.host], [ring.follower.host]);
  ring.send(...times(30, () => 'GET key'), 'SET key new');
  await ring.world.pass(50);
  assert.deepEqual(await ring.askAt(ring.leader, 'STRLEN key'), ['3000']);
  ring.world.network.heal();
  assert.deepEqual(await ring.replies(), [...times(30, () => large), 'OK']);
});

test('the timeout of a pipelined command restarts when the command before it succeeds', async (t) => {
  const ring = await Ring.start(UNSHARDED_DB);
  const { engine } = ring.leader.running.node;
  const read = t.mock.method(engine, 'read');
  const load = engine.load.bind(engine);
  t.mock.method(engine, 'load', (...args: Parameters<typeof load>) =>
    args[0].length === 0 ? load(...args) : ring.world.sleep(200),
  );
  let isLoaded = true;
  read.mock.mockImplementation(() => {
    isLoaded = !isLoaded;
    if (isLoaded) return false;
    throw NEEDS_DISK_ERROR;
  });
  const beganMs = ring.world.scheduler.nowMs();
  assert.deepEqual(
    await ring.ask(...times(30, (at) => `GET key${at}`)),
    times(30, () => 'null'),
  );
  assert.ok(ring.world.scheduler.nowMs() - beganMs >= 30 * 200);
});

test('after a pipelined INCR times out on an isolated node, a later GET and SET succeed without a leader', async () => {
  const ring = await Ring.start(UNSHARDED_DB, SLOPPY_LEVELS);
  await ring.ask('SET a old');
  await ring.world.pass(100);
  ring.world.network.isolate([ring.follower.host]);
  const [counted, ...rest] = await ring.ask('INCR c', 'GET a', 'SET b 1');
  assert.match(counted ?? '', /UNKNOWN/);
  assert.deepEqual(rest, ['old', 'OK']);
});
