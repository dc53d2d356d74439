/**
 * Tests, in the simulator, a standalone node that becomes a one-member ring while serving a client, with power failures
 * at various moments.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RingApi } from '@torc/control/ring-api';
import { composeNode, type NodePorts } from '@torc/node/compose';
import { joinRing } from '@torc/control/compose';
import { memberOf, type JoinRingOptions, type RingMember } from '@torc/control/member';
import { enrolDataDirectory } from '@torc/ring/membership/enrol';
import { readIdentity } from '@torc/ring/membership/identity-file';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimNetwork } from '@torc/sim/network/network';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { createEnginePorts } from '@torc/sim/runs/engine-setup';
import { Scheduler } from '@torc/sim/scheduler';
import { DEFAULT_RESP_LIMITS } from '@torc/wire/resp/limits';
import { membershipFromPeerList, parsePeerList } from '@torc/server/settings/peer-list';
import { RespServer } from '@torc/server/resp/resp-server';
import { FakeSocket } from '../../support/simulated-server/fake-socket.ts';

const ENGINE = { ...DEFAULT_NODE_OPTIONS.engine, segmentBytes: 256 * 1024, reserveBytes: 64 * 1024 };
const EXPECTED = { ...membershipFromPeerList(parsePeerList('n1=db1:17379'), 'n1', true), keepsData: true };
const WALL_MS = 1_800_000_000_000;

/** One simulated node, and a client that sends INCRs one at a time. */
class World {
  readonly scheduler = new Scheduler();
  /** The client's replies, in order. `longestMs` is the longest wait for a reply. */
  readonly replies: string[] = [];
  longestMs = 0;
  readonly #random: SimRandom;
  readonly #network: SimNetwork;
  #clock = new SimClock(this.scheduler, { wallStartMs: WALL_MS });
  #disk: SimDisk;
  #server: RespServer | undefined;
  #lives = 0;

  constructor(seed: number) {
    this.#random = new SimRandom(seed);
    this.#network = new SimNetwork({ scheduler: this.scheduler, random: this.#random.fork('network') });
    this.#network.addHost({ name: 'n1' });
    this.#disk = new SimDisk({ clock: this.#clock, random: this.#random.fork('disk') });
  }

  /** Starts the node. It starts as a ring member if its directory has already been converted. */
  async start(): Promise<void> {
    const random = this.#random.fork(`life ${this.#lives}`);
    const ports: NodePorts = createEnginePorts({
      clock: this.#clock,
      disk: this.#disk,
      random,
      probe: new SimCoverageAndFaultProbe({ random, cruelty: 0 }),
    });
    const listener: CommitLogBatchListener = {
      durable: (batch) => this.#server?.durable(batch),
      abandoned: (above) => this.#server?.abandoned(above),
      refused: () => assert.fail('the disk is full'),
      stopped: () => {},
    };
    const membership = readIdentity(this.#disk) && (await this.scheduler.settle(this.#enrol()));
    const node = await this.scheduler.settle(
      composeNode(ports, listener, { ...DEFAULT_NODE_OPTIONS, engine: ENGINE }, membership && joinRing(membership)),
    );
    this.#server = new RespServer(node, this.#clock, {
      host: '',
      port: 0,
      maxConnections: 100,
      limits: DEFAULT_RESP_LIMITS,
      version: '0',
      runId: '0',
      directory: '',
      sync: 'always',
      debugAllowed: false,
      random: () => 0.5,
      shutdown: () => {},
    });
    const member = memberOf(node);
    if (member !== undefined) this.#enter(this.#server, member);
    this.#count(this.#server);
  }

  async becomeRing(): Promise<void> {
    const server = this.#server as RespServer;
    const begin = await server.node.prepareRing(joinRing(await this.#enrol()));
    this.#enter(server, begin());
  }

  /** Sends a command on a new connection. The returned array will hold its reply. */
  send(command: string): string[] {
    const replies: string[] = [];
    const socket = new FakeSocket({ highWaterMark: 65_536, onSent: (bytes) => replies.push(bytes.toString()) });
    this.#server?.accept(socket.asSocket());
    socket.push(Buffer.from(`${command}\r\n`));
    return replies;
  }

  cutPower(): void {
    this.#lives += 1;
    this.#server = undefined;
    this.#clock.kill();
    this.#network.kill('n1', 0);
    this.#clock = new SimClock(this.scheduler, { wallStartMs: WALL_MS });
    this.#disk = this.#disk.restart('dropped', { label: String(this.#lives), clock: this.#clock });
  }

  async #enrol(): Promise<JoinRingOptions> {
    const clock = this.#clock;
    const { identity, topology } = await enrolDataDirectory(this.#disk, EXPECTED);
    return {
      ...identity,
      topology,
      transport: (own) => this.#network.open({ host: 'n1', clock, identity: own }),
    };
  }

  #enter(server: RespServer, member: RingMember): void {
    server.enterRing({
      ring: new RingApi(member, this.#clock),
      placeOf: () => undefined,
      listed: [],
      leaders: member.router,
    });
    member.begin(server.runner);
  }

  #count(server: RespServer): void {
    const clock = this.#clock;
    let sentMs = 0;
    const send = (): void => {
      sentMs = clock.monotonicMs();
      socket.push(Buffer.from('INCR count\r\n'));
    };
    const onSent = (bytes: Uint8Array): void => {
      this.replies.push(Buffer.from(bytes).toString().trim());
      this.longestMs = Math.max(this.longestMs, clock.monotonicMs() - sentMs);
      clock.setTimer(1, send);
    };
    const socket = new FakeSocket({ highWaterMark: 65_536, onSent });
    server.accept(socket.asSocket());
    send();
  }
}

test('a client gets every reply while its standalone node becomes a ring', async () => {
  const world = new World(1);
  await world.start();
  await world.scheduler.runFor(50);
  await world.scheduler.settle(world.becomeRing());
  const before = world.replies.length;
  await world.scheduler.runFor(600);
  assert.ok(before > 0 && world.replies.length > before + 10);
  assert.deepEqual(
    world.replies,
    world.replies.map((_, at) => `:${at + 1}`),
  );
  // The client waits for about one lease period, as after any start.
  assert.ok(world.longestMs < 120, `${world.longestMs} ms`);
});

test('a client that is blocked on keys in several slots keeps waiting while the node becomes a ring', async () => {
  const world = new World(2);
  await world.start();
  const replies = world.send('BLPOP a b c 0');
  await world.scheduler.runFor(50);
  await world.scheduler.settle(world.becomeRing());
  await world.scheduler.runFor(300);
  world.send('RPUSH c x');
  await world.scheduler.runFor(1000);
  assert.deepEqual(replies, ['*2\r\n$1\r\nc\r\n$1\r\nx\r\n']);
});

test('a SCAN that is inside a large hash tag while the node becomes a ring misses no key', async () => {
  const world = new World(4);
  await world.start();
  const missing = new Set(Array.from({ length: 6000 }, (_, n) => `{tag}${n}`));
  world.send([...missing].map((key) => `SET ${key} 1`).join('\r\n'));
  await world.scheduler.runFor(500);
  const page = async (cursor: string): Promise<string> => {
    const replies = world.send(`SCAN ${cursor} COUNT 200`);
    assert.ok(await world.scheduler.runUntil(() => replies.length > 0, 1000));
    assert.match(replies[0] ?? '', /^\*2/);
    const lines = replies.join('').split('\r\n');
    for (const line of lines) missing.delete(line);
    return lines[2] ?? '';
  };
  let cursor = await page(await page('0'));
  assert.ok(Number(cursor) > 2 ** 31 && missing.size > 5000);
  await world.scheduler.settle(world.becomeRing());
  for (let pages = 0; cursor !== '0'; pages += 1) {
    assert.ok(pages < 100);
    cursor = await page(cursor);
  }
  assert.equal(missing.size, 0);
});

test('a tracking client is reset once when its node becomes a ring, and then gets invalidations', async () => {
  const world = new World(3);
  await world.start();
  const early = world.send('HELLO 3\r\nCLIENT TRACKING ON\r\nGET a');
  const broadcast = world.send('HELLO 3\r\nCLIENT TRACKING ON BCAST PREFIX a');
  await world.scheduler.runFor(50);
  early.length = 0;
  await world.scheduler.settle(world.becomeRing());
  await world.scheduler.runFor(300);
  assert.deepEqual(early, ['>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n']);
  broadcast.length = 0;
  world.send('SET a 1');
  // Longer than the time after which an unconfirmed leader causes a reset.
  await world.scheduler.runFor(1800);
  assert.deepEqual(broadcast, ['>2\r\n$10\r\ninvalidate\r\n*1\r\n$1\r\na\r\n']);
});

test('no acknowledged write is lost to a power failure while the node becomes a ring', async () => {
  for (const afterMs of [0, 1, 2, 3, 5, 8, 13, 21, 34, 55, 120, 300]) {
    const world = new World(afterMs);
    await world.start();
    await world.scheduler.runFor(20);
    void world.becomeRing().catch(() => undefined);
    await world.scheduler.runFor(afterMs);
    world.cutPower();
    const acknowledged = world.replies.length;
    await world.start();
    while (world.replies.length === acknowledged) await world.scheduler.runFor(20);
    // The INCR in flight at the power failure may have been applied.
    const next = world.replies[acknowledged];
    assert.ok(
      [`:${acknowledged + 1}`, `:${acknowledged + 2}`].includes(next ?? ''),
      `${afterMs} ms: ${acknowledged}, ${next}`,
    );
  }
});
