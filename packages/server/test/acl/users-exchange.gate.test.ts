/**
 * Tests the replication of ACL users among five nodes, in virtual time. Users change at any node, amid lost and late
 * messages, broken links, full disks and restarts. When the faults end, the nodes are connected only in a chain, so
 * they must relay changes.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UnconfirmedUsersChange } from '@torc/commands/acl/user-store';
import { DiskError } from '@torc/base/errors';
import { readDocumentFile } from '@torc/node/documents/shared-document';
import { SharedDocumentExchange, type SharedDocumentExchangeDeps } from '@torc/ring/documents/shared-document-exchange';
import { PeerHandlers } from '@torc/ring/peers/peer-handlers';
import { PeerProtocols } from '@torc/ring/peers/peer-protocols';
import type { PeerReply } from '@torc/ring/peers/peer-request';
import { sleep } from '@torc/node/time/sleep';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { EMPTY_STORED_USERS } from '../../src/acl/settings-import.ts';
import { mergeUsers, type UsersDocument } from '../../src/acl/users-document.ts';
import { usersDefinitionOf } from '../../src/acl/users-file.ts';
import { Users } from '../../src/acl/users.ts';
import { ACL_COMMAND_CATALOG as catalog } from '../../src/admin/server-commands.ts';
import { SeededRandom } from '@torc/testkit/random-choices';

const ACTORS = [0, 1, 2, 3, 4];

interface Running {
  readonly users: Users;
  readonly exchange: SharedDocumentExchange;
  readonly handlers: PeerHandlers;
}

class World {
  readonly scheduler = new Scheduler();
  readonly clock = new SimClock(this.scheduler, { wallStartMs: 1_000_000 });
  readonly random: SeededRandom;
  readonly nodes: Running[] = [];
  readonly disks: SimDisk[] = [];
  /** The merge of every users document that was ever written to any node's disk. */
  written: UsersDocument = new Map();
  troublePercent = 20;
  messages = 0;
  readonly #links = new Set<string>();
  /** The planted bug: timers for retries never fire. */
  readonly #neverRetries: boolean;

  constructor(seed: number, neverRetries = false) {
    this.random = new SeededRandom(seed);
    this.#neverRetries = neverRetries;
    for (const actor of ACTORS) this.restart(actor);
  }

  node(actor: number): Running {
    return this.nodes[actor] as Running;
  }

  storedAt(actor: number): UsersDocument {
    return readDocumentFile(usersDefinitionOf(), this.disks[actor] as SimDisk)?.document ?? new Map();
  }

  restart(actor: number): void {
    for (const other of ACTORS) this.link(actor, other, false);
    this.nodes[actor]?.exchange.close();
    const skewMs = this.random.int(20_000);
    const image = this.disks[actor]?.snapshot();
    const disk = new SimDisk(
      { clock: this.clock, random: new SimRandom(skewMs) },
      { faults: { laterMs: [0, 7] }, ...(image && { image }) },
    );
    const rename = disk.rename.bind(disk);
    disk.rename = (from, to) => {
      if (this.disks[actor] !== disk || this.random.chance(this.troublePercent))
        throw new DiskError('full', to, 'full');
      rename(from, to);
      this.written = mergeUsers(this.written, this.storedAt(actor));
    };
    this.disks[actor] = disk;
    const users = new Users({ catalog, wallMs: () => this.clock.wallMs() + skewMs, disk });
    const handlers = new PeerHandlers();
    const exchange = new SharedDocumentExchange({
      clock: this.#neverRetries ? withoutTimers(this.clock) : this.clock,
      peers: {
        handlers,
        protocols: new PeerProtocols(),
        hasFeature: (to) => this.#links.has(`${actor}${to}`),
        isConnected: (to) => this.#links.has(`${actor}${to}`),
        ask: (to, ask) => this.#ask(actor, to, ask),
      },
      actor,
      votes: () => new Map(ACTORS.map((one) => [one, 1])),
      others: () => ACTORS.filter((other) => other !== actor),
      replica: users.document,
    });
    void users.join(exchange);
    this.nodes[actor] = { users, exchange, handlers };
  }

  link(a: number, b: number, isUp: boolean): void {
    if (a === b || this.#links.has(`${a}${b}`) === isUp) return;
    for (const name of [`${a}${b}`, `${b}${a}`]) this.#links[isUp ? 'add' : 'delete'](name);
    this.node(a).handlers.emit(isUp ? 'reached' : 'lost', b);
    this.node(b).handlers.emit(isUp ? 'reached' : 'lost', a);
  }

  async #ask(
    from: number,
    to: number,
    ask: Parameters<SharedDocumentExchangeDeps['peers']['ask']>[1],
  ): Promise<PeerReply | 'lost'> {
    assert.ok(ask.kind === 'merge-users');
    this.messages += 1;
    const peer = this.node(to);
    const arrives = async (): Promise<boolean> => {
      await sleep(this.clock, this.random.int(200));
      return this.node(to) === peer && this.#links.has(`${from}${to}`) && !this.random.chance(this.troublePercent);
    };
    if (!(await arrives())) return 'lost';
    const answer = await peer.handlers.serve(from, { ...ask, id: 1, stamp: 0, remainingMs: 0 }, 0);
    return (await arrives()) ? { ...answer, id: 0, stamp: 0 } : 'lost';
  }
}

function withoutTimers(clock: SimClock): SharedDocumentExchangeDeps['clock'] {
  return { monotonicMs: () => clock.monotonicMs(), setTimer: () => ({ cancel: () => {} }) } as unknown as SimClock;
}

/**
 * Runs random changes and faults. Returns whether every node ends up with all durable changes, both in effect and on
 * disk.
 */
async function converges(world: World): Promise<boolean> {
  const { random, scheduler } = world;
  for (let step = 0; step < 60; step += 1) {
    const [a, b, name] = [random.pick(ACTORS), random.pick(ACTORS), random.pick(['u', 'v', 'w'])];
    const { users } = world.node(a);
    const kind = random.int(10);
    if (kind === 0) world.restart(a);
    else if (kind < 6) world.link(a, b, random.chance(60));
    else void Promise.allSettled([kind === 6 ? users.deleteUsers([name]) : users.setUser(name, ['on', `>${step}`])]);
    await scheduler.runFor(random.int(400));
  }
  for (const a of ACTORS) for (const b of ACTORS) world.link(a, b, Math.abs(a - b) === 1);
  await scheduler.runFor(1000);
  world.troublePercent = 0;
  await scheduler.runFor(15_000);
  const all = new Users({ catalog, wallMs: () => 0, stored: { ...EMPTY_STORED_USERS, document: world.written } });
  return ACTORS.every((actor) => {
    const onDisk = world.storedAt(actor);
    return mergeUsers(onDisk, world.written) === onDisk && world.node(actor).users.lines.join() === all.lines.join();
  });
}

test('after the faults end, all nodes have the same users, no change is lost, and messages stop', async () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const world = new World(seed);
    assert.ok(await converges(world), `seed ${seed}`);
    const { messages } = world;
    await world.scheduler.runFor(10_000);
    assert.equal(world.messages, messages, `seed ${seed}`);
  }
});

test('the convergence check for ACL users detects an injected bug: lost messages are never resent', async () => {
  const verdicts = await Promise.all([1, 2, 3, 4, 5].map((seed) => converges(new World(seed, true))));
  assert.ok(verdicts.includes(false));
});

test('a change to an ACL user is acknowledged once every connected node has stored it', async () => {
  const world = new World(1);
  world.troublePercent = 0;
  for (const actor of [1, 2, 3]) world.link(0, actor, true);
  await world.scheduler.settle(world.node(0).users.setUser('u', ['on']));
  assert.deepEqual(
    ACTORS.map((actor) => world.storedAt(actor).has('u')),
    [true, true, true, true, false],
  );
});

test('a starting node finishes syncing users as soon as every reachable peer has answered', async () => {
  const world = new World(1);
  world.troublePercent = 0;
  await world.scheduler.settle(Promise.allSettled([world.node(1).users.setUser('u', ['on'])]));
  const beganMs = world.clock.monotonicMs();
  for (const actor of [2, 3, 4]) world.node(0).handlers.emit('lost', actor);
  world.link(0, 1, true);
  await world.scheduler.settle(world.node(0).exchange.caughtUp());
  assert.ok(world.node(0).users.find('u') !== undefined && world.clock.monotonicMs() - beganMs < 1000);
});

/** Nodes that all have the user `u`, and are then split into the majority 0 to 2 and the minority 3 and 4. */
async function splitWorld(): Promise<World> {
  const world = new World(1);
  world.troublePercent = 0;
  linkAll(world);
  await world.scheduler.settle(world.node(0).users.setUser('u', ['on', '>old']));
  await world.scheduler.runFor(3000);
  for (const a of [0, 1, 2]) for (const b of [3, 4]) world.link(a, b, false);
  return world;
}

function linkAll(world: World): void {
  for (const a of ACTORS) for (const b of ACTORS) world.link(a, b, true);
}

function acceptingOldPassword(world: World): number[] {
  return ACTORS.filter((actor) => world.node(actor).users.authenticate('u', Buffer.from('old')) !== undefined);
}

test('a minority revokes a password at once, but does not report the change as done', async () => {
  const world = await splitWorld();
  const { exchange, users } = world.node(3);
  for (let attempt = 0; attempt < 2; attempt += 1)
    await world.scheduler.settle(assert.rejects(users.deleteUsers(['u']), UnconfirmedUsersChange));
  assert.deepEqual(acceptingOldPassword(world), [0, 1, 2]);
  assert.deepEqual(exchange.pendingMembers(), [0, 1, 2]);
});

for (const [name, revoking, editing, revoke] of [
  ['a deletion by the majority', 0, 3, (users: Users) => users.deleteUsers(['u'])],
  ['a deletion by the minority', 3, 0, (users: Users) => users.deleteUsers(['u'])],
  ['a new password from the majority', 0, 3, (users: Users) => users.setUser('u', ['<old', '>new'])],
] as const) {
  test(`${name} outlasts later edits on the other side`, async () => {
    const world = await splitWorld();
    await world.scheduler.settle(Promise.allSettled([revoke(world.node(revoking).users)]));
    await world.scheduler.runFor(30 * 24 * 3600 * 1000);
    for (const rule of ['+get', '+set', '~*'])
      await world.scheduler.settle(Promise.allSettled([world.node(editing).users.setUser('u', [rule])]));
    linkAll(world);
    await world.scheduler.runFor(5000);
    assert.deepEqual(acceptingOldPassword(world), []);
    await world.scheduler.settle(world.node(editing).users.setUser('u', ['on', '>old']));
    assert.deepEqual(acceptingOldPassword(world), ACTORS, 'a later command still creates the user');
  });
}

test('a change stays pending on a member that applies it, but cannot store it', async () => {
  const world = await splitWorld();
  const disk = world.disks[2] as SimDisk;
  const rename = disk.rename.bind(disk);
  disk.rename = (_, to) => {
    throw new DiskError('full', to, 'full');
  };
  linkAll(world);
  await world.scheduler.settle(world.node(0).users.deleteUsers(['u']));
  await world.scheduler.runFor(5000);
  assert.deepEqual(world.node(0).exchange.pendingMembers(), [2]);
  disk.rename = rename;
  await world.scheduler.runFor(5000);
  assert.deepEqual(world.node(0).exchange.pendingMembers(), []);
});

test('simultaneous edits of one user at several nodes are all acknowledged, and all take effect', async () => {
  for (let seed = 1; seed <= 20; seed += 1) {
    const world = new World(seed);
    world.troublePercent = 0;
    linkAll(world);
    await world.scheduler.settle(world.node(0).users.setUser('u', ['on', '>old']));
    const edits = [['off'], ['+get'], ['~key']].map(async (rules, actor) => {
      await sleep(world.clock, world.random.int(600));
      await world.node(actor).users.setUser('u', rules);
    });
    await world.scheduler.settle(Promise.all(edits));
    await world.scheduler.runFor(5000);
    const { users } = world.node(4);
    assert.match(users.lines[1] ?? '', /^user u off .* ~key .* \+get$/, `seed ${seed}`);
    assert.equal(users.lines.length, 2);
  }
});
