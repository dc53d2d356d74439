/** A lone node in a program, on a simulated disk: no answer rests on a write that the disk does not have. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Store } from '@torc/client/api/store';
import { CommandDriver } from '@torc/client/driver/command-driver';
import { compose } from '@torc/node/compose';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { enginePorts } from '@torc/sim/runs/engine-setting';
import { SimProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { channelTo, EmbeddedNode } from '../src/embedded/embedded-node.ts';

const MIB = 1024 * 1024;
const ENGINE = { reserveBytes: 4096, aheadBytes: 0, scrubBytesPerSecond: 0, memoryBytes: 16 * MIB, memtableBytes: MIB };

class World {
  readonly scheduler = new Scheduler();
  readonly clock = new SimClock(this.scheduler, { wallStartMs: 1_800_000_000_000 });
  readonly random = new SimRandom(1);
  readonly disk = new SimDisk({ clock: this.clock, random: this.random.fork('disk') });

  /** `cruelty` 1: every read of a table takes a later turn. */
  async open(cruelty = 0): Promise<{ embedded: EmbeddedNode; store: Store }> {
    const { clock, disk, random } = this;
    const ports = enginePorts({ clock, disk, random, probe: new SimProbe({ random, cruelty }) });
    const listening: EmbeddedNode[] = [];
    const listener = {
      durable: (batch: number) => listening[0]?.durable(batch),
      refused: (batch: number) => listening[0]?.refused(batch),
      stopped: assert.ifError,
    };
    const options = { ...DEFAULT_NODE_OPTIONS, engine: { ...DEFAULT_NODE_OPTIONS.engine, ...ENGINE } };
    const embedded = new EmbeddedNode(await this.scheduler.settle(compose(ports, listener, options)), ports);
    listening.push(embedded);
    return {
      embedded,
      store: new Store(new CommandDriver(channelTo(0, () => embedded)), clock, { timeoutMs: 60_000 }),
    };
  }

  /** Values as texts, errors as their codes. */
  outcomes(...calls: Promise<unknown>[]): Promise<string[]> {
    const shown = (value: unknown): string => (Buffer.isBuffer(value) ? String(value) : 'done');
    const codeOf = (error: unknown): string => (error as { code: string }).code;
    return this.scheduler.settle(Promise.all(calls.map((call) => call.then(shown, codeOf))));
  }
}

test('a write that the disk refuses is `full`, and a read behind it shows the old value', async () => {
  const world = new World();
  const { store } = await world.open();
  await world.outcomes(store.put('k', 'old'));
  world.disk.capacityBytes = world.disk.usedBytes();
  assert.deepEqual(await world.outcomes(store.put('k', Buffer.alloc(100_000)), store.get('k')), ['full', 'old']);
});

test('a write that is aborted while its key is loaded is not made, and a close answers open calls', async () => {
  const world = new World();
  const first = await world.open();
  await world.outcomes(first.store.put('k', 'old'));
  await world.outcomes(first.embedded.node.flush().then(() => first.embedded.close()));
  const { embedded, store } = await world.open(1);
  const abort = new AbortController();
  const calls = [store.delete('k', { signal: abort.signal }), store.get('k'), embedded.close()];
  abort.abort();
  assert.deepEqual(await world.outcomes(...calls), ['aborted', 'old', 'done']);
  assert.deepEqual(await world.outcomes((await world.open()).store.get('k')), ['old']);
});

test('after a failure of the disk an open write is `unknown`, and other calls are `closed`', async () => {
  const world = new World();
  const { embedded, store } = await world.open();
  const open = [store.put('k', 'v'), store.get('k')];
  embedded.stopped(new Error('a sync failed'));
  assert.deepEqual(await world.outcomes(...open, store.put('later', 'v')), ['unknown', 'closed', 'closed']);
});
