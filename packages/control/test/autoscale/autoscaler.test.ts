/** Tests three autoscalers against a model ring and a model node provider, in virtual time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_POLICY, type Policy } from '@torc/cluster/autoscale/policy';
import { SimClock } from '@torc/sim/clock';
import type { UnshardedDatabaseLoad } from '@torc/cluster/autoscale/decide';
import { Scheduler } from '@torc/sim/scheduler';
import { Autoscaler } from '../../src/autoscale/autoscaler.ts';
import { nextNodeToProvision, type NodeProvider, ProviderError } from '../../src/autoscale/provider.ts';
import type { ScalableRing, RingLoadSnapshot } from '../../src/autoscale/scalable-ring.ts';

const POLICY: Policy = {
  ...DEFAULT_POLICY,
  mayShard: [2],
  maxNodes: 5,
  everyMs: 1000,
  grow: { thresholds: { commands: 100 }, forMs: 3000, pauseMs: 5000 },
  shrink: { thresholds: { commands: 10 }, forMs: 3000, pauseMs: 5000 },
};
const JOIN_MS = 30_000;
const STEP_MS = 2000;

class World {
  readonly scheduler = new Scheduler();
  readonly autoscalers = new Map<string, Autoscaler>();
  members = ['n1', 'n2', 'n3'];
  named: string | undefined;
  commands = 50;
  isChanging = false;
  unsharded: readonly UnshardedDatabaseLoad[] = [];
  /** The names of the nodes that are in a data centre without replicas once they are members. */
  misplaced: readonly string[] = [];
  readonly down = new Set<string>();
  /** The provider's running nodes. */
  readonly running = new Set<string>();
  /** Every effective start and stop, every removal, and all log events except decisions. */
  readonly events: string[] = [];
  starts = 0;
  fault: 'start-fails' | 'never-joins' | 'stop-fails' | 'no-room' | 'disagree' | 'claim-unconfirmed' | undefined;
  onPlan: () => void = () => {};

  constructor(advises = false) {
    for (const self of this.members) {
      const listener = {
        decided: () => {},
        tookOver: () => this.events.push(`${self} runs`),
        failed: (problem: string) => this.events.push(problem),
      };
      const [clock, provider] = [new SimClock(this.scheduler), advises ? undefined : this.#provider()];
      const parts = { clock, ring: ringOf(this, self), policy: POLICY, provider, joinTimeoutMs: JOIN_MS, listener };
      this.autoscalers.set(self, new Autoscaler(parts));
      this.autoscalers.get(self)?.begin();
    }
  }

  kill(name: string): void {
    this.down.add(name);
    this.autoscalers.get(name)?.close();
  }

  async until(holds: () => boolean): Promise<void> {
    assert.ok(await this.scheduler.runUntil(holds, 300_000), this.events.join('\n'));
  }

  later(step: () => void): void {
    this.scheduler.at(this.scheduler.nowMs() + STEP_MS, step);
  }

  #provider(): NodeProvider {
    return {
      prefix: 'auto-',
      firstNumber: 1,
      start: ({ name }) => {
        this.starts += 1;
        if (this.fault === 'start-fails') return Promise.reject(new ProviderError('no quota'));
        this.running.add(name);
        this.events.push(`start ${name}`);
        if (this.fault !== 'never-joins') this.later(() => this.members.push(name));
        return Promise.resolve();
      },
      stop: ({ name }) => {
        assert.ok(!this.members.includes(name), `${name} is stopped as a member`);
        if (this.fault === 'stop-fails') return Promise.reject(new ProviderError('no rights'));
        if (this.running.delete(name)) this.events.push(`stop ${name}`);
        return Promise.resolve();
      },
    };
  }
}

function ringOf(world: World, self: string): ScalableRing {
  const look = (): RingLoadSnapshot => {
    const { commands, down, isChanging, members } = world;
    const figures = {
      disk: 0,
      eventLoop: 0,
      p99Ms: 0,
      hotPartition: 0,
      replicas: 1,
      commands,
      unsharded: world.unsharded,
    };
    const states = { nodes: members.length, silent: down.size, isChanging, isReplicated: down.size === 0 };
    const withoutReplicas = members
      .filter((node) => world.misplaced.includes(node))
      .map((node) => ({ node, dc: 'dc1' }));
    const isUnanimous = down.size === 0 && world.fault !== 'disagree';
    return { observation: { ...figures, ...states, withoutReplicas }, isUnanimous };
  };
  return {
    self,
    get members() {
      return [...world.members];
    },
    get activeAutoscaler() {
      return world.named;
    },
    canRun: (member) => Promise.resolve(!world.down.has(member)),
    claim: (before) => {
      if (world.named === before) world.named = self;
      if (world.fault === 'claim-unconfirmed') return Promise.resolve('no majority has answered');
      return Promise.resolve(world.named === self ? undefined : 'the label differs');
    },
    observe: () => Promise.resolve(look()),
    planRemoval: () => {
      world.onPlan();
      return Promise.resolve(world.fault === 'no-room' ? 'n1 lacks 3 GiB' : undefined);
    },
    shard: (db) => {
      world.events.push(`shard ${db}`);
      world.unsharded = [];
      return Promise.resolve(undefined);
    },
    remove: (member) => {
      world.events.push(`remove ${member}`);
      world.isChanging = true;
      world.later(() => {
        world.members = world.members.filter((name) => name !== member);
        world.isChanging = false;
      });
      return Promise.resolve(undefined);
    },
  };
}

/** Creates a world with five members and no load. */
async function grown(): Promise<World> {
  const world = new World();
  world.commands = 500;
  await world.until(() => world.members.length === 5);
  assert.deepEqual(world.events.splice(0), ['n1 runs', 'start auto-1', 'start auto-2']);
  world.commands = 0;
  return world;
}

test('an autoscaler removes its added nodes one at a time, and stops each only after its removal', async () => {
  const world = await grown();
  await world.scheduler.runFor(120_000);
  assert.deepEqual(world.events, ['remove auto-2', 'stop auto-2', 'remove auto-1', 'stop auto-1']);
});

test('another autoscaler takes over and adds a node while the active one is down', async () => {
  const world = new World();
  await world.scheduler.runFor(10_000);
  world.kill('n1');
  world.commands = 500;
  await world.until(() => world.members.length === 4);
  assert.deepEqual(world.events, ['n1 runs', 'n2 runs', 'start auto-1']);
});

test('an autoscaler logs once that it became active, even if its takeover request timed out', async () => {
  const world = new World();
  await world.scheduler.runFor(10_000);
  world.fault = 'claim-unconfirmed';
  world.kill('n1');
  await world.scheduler.runFor(60_000);
  assert.deepEqual(world.events, ['n1 runs', 'n2 runs']);
});

test('a new autoscaler shuts down a node that its failed predecessor removed, once all members are up', async () => {
  const world = await grown();
  await world.until(() => world.isChanging);
  world.kill('n1');
  await world.scheduler.runFor(120_000);
  assert.deepEqual(world.events, ['remove auto-2', 'n2 runs']);
  world.commands = 50;
  world.down.clear();
  await world.until(() => !world.running.has('auto-2'));
});

test('no node is stopped while members disagree on the topology', async () => {
  const world = await grown();
  world.fault = 'disagree';
  await world.scheduler.runFor(120_000);
  assert.deepEqual(world.events, ['remove auto-2']);
});

test('no node is removed if the others lack disk space, or if another autoscaler took over meanwhile', async () => {
  const world = await grown();
  world.fault = 'no-room';
  await world.scheduler.runFor(60_000);
  assert.equal(world.autoscalers.get('n1')?.status.decisions.at(-1)?.problem, 'n1 lacks 3 GiB');
  world.fault = undefined;
  world.onPlan = () => (world.named = 'n2');
  await world.until(() => world.named === 'n2');
  await world.scheduler.runFor(1000);
  assert.deepEqual(world.events, []);
});

test('a node that does not join in time is stopped, and started again under the same name', async () => {
  const world = new World();
  [world.commands, world.fault] = [500, 'never-joins'];
  await world.until(() => world.starts === 2);
  const late = 'auto-1 has not joined within 30 s and will be stopped: see its log';
  assert.deepEqual(world.events, ['n1 runs', 'start auto-1', late, 'stop auto-1', 'start auto-1']);
});

test('a failed start is retried after a pause, and a failed stop does not block further removals', async () => {
  const failing = new World();
  [failing.commands, failing.fault] = [500, 'start-fails'];
  await failing.scheduler.runFor(66_000);
  assert.equal(failing.starts, 10);
  const world = await grown();
  world.fault = 'stop-fails';
  await world.until(() => world.members.length === 3);
  assert.equal(world.events[1], 'auto-2 is not a member, and could not be stopped: no rights');
});

test('the autoscaler holds while one of its own nodes is in a data centre without replicas', async () => {
  const world = new World();
  [world.commands, world.misplaced] = [500, ['n3', 'auto-1']];
  await world.scheduler.runFor(120_000);
  assert.deepEqual(world.events, ['n1 runs', 'start auto-1']);
  assert.match(
    world.autoscalers.get('n1')?.status.decisions.at(-1)?.text ?? '',
    /^auto-1 is in data centre dc1, which gets no replicas: .*--dc.*torc remove auto-1/,
  );
  world.misplaced = ['n3'];
  await world.until(() => world.members.includes('auto-2'));
});

test('an autoscaler without a node provider reports recommendations and starts no node', async () => {
  const world = new World(true);
  world.commands = 500;
  await world.scheduler.runFor(60_000);
  const decisions = world.autoscalers.get('n1')?.status.decisions ?? [];
  assert.deepEqual(
    decisions.map(({ reason, outcome }) => outcome ?? reason),
    ['rising', 'paused', 'advised', 'advised'],
  );
  assert.deepEqual(world.events, ['n1 runs']);
});

test('the name after auto-10 is auto-11, ignoring malformed member names such as auto-011 and auto-12x', () => {
  const members = ['n7', 'auto-2', 'auto-10', 'auto-011', 'auto-12x', 'auto-13; true', 'auto-1e3'];
  assert.deepEqual(nextNodeToProvision(members, { prefix: 'auto-', firstNumber: 1 }), { name: 'auto-11', number: 11 });
});

test('the autoscaler waits until it can safely shard an overloaded database, and only then adds a node', async () => {
  const world = new World();
  const busy = { db: 2, copies: 3, accesses: 0.9, disk: 0 };
  world.commands = 500;
  world.unsharded = [{ ...busy, obstacle: 'fails' }];
  await world.scheduler.runFor(100_000);
  assert.deepEqual(world.events, ['n1 runs']);
  assert.match(
    world.autoscalers.get('n1')?.status.decisions.at(-1)?.text ?? '',
    /cannot help the unsharded database 2/,
  );
  world.unsharded = [{ ...busy, obstacle: null }];
  await world.until(() => world.members.length === 4);
  assert.deepEqual(world.events, ['n1 runs', 'shard 2', 'start auto-1']);
});
