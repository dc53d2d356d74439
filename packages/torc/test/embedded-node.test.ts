/** Tests an embedded standalone node on a simulated disk: no reply depends on a write that is not durable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError, Refusal } from '@torc/base/errors';
import { TorcError } from '@torc/client/api/errors';
import { Store } from '@torc/client/api/store';
import { RedisCommandStoreDriver } from '@torc/client/driver/command-driver';
import { composeNode } from '@torc/node/compose';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { createEnginePorts } from '@torc/sim/runs/engine-setup';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { createEmbeddedCommandChannel, EmbeddedNode } from '../src/embedded/embedded-node.ts';

const MIB = 1024 * 1024;
const ENGINE = { reserveBytes: 4096, aheadBytes: 0, scrubBytesPerSecond: 0, memoryBytes: 16 * MIB, memtableBytes: MIB };

class World {
  readonly scheduler = new Scheduler();
  readonly clock = new SimClock(this.scheduler, { wallStartMs: 1_800_000_000_000 });
  readonly random = new SimRandom(1);
  readonly disk = new SimDisk({ clock: this.clock, random: this.random.fork('disk') });

  /** Opens the node. With `cruelty` 1, every SSTable read completes in a later event-loop turn. */
  async open(cruelty = 0): Promise<{ embedded: EmbeddedNode; store: Store }> {
    const { clock, disk, random } = this;
    const ports = createEnginePorts({ clock, disk, random, probe: new SimCoverageAndFaultProbe({ random, cruelty }) });
    const listening: EmbeddedNode[] = [];
    const listener = {
      durable: (batch: number) => listening[0]?.durable(batch),
      refused: (batch: number) => listening[0]?.refused(batch),
      stopped: (error: Error) => listening[0]?.stopped(error),
    };
    const options = { ...DEFAULT_NODE_OPTIONS, engine: { ...DEFAULT_NODE_OPTIONS.engine, ...ENGINE } };
    const embedded = new EmbeddedNode(await this.scheduler.settle(composeNode(ports, listener, options)), ports);
    listening.push(embedded);
    return {
      embedded,
      store: new Store(new RedisCommandStoreDriver(createEmbeddedCommandChannel(0, () => embedded)), clock, {
        timeoutMs: 60_000,
      }),
    };
  }

  /** Waits for the calls. Returns each value as text (`done` if it is not a buffer), and each error as its code. */
  outcomes(...calls: Promise<unknown>[]): Promise<string[]> {
    const shown = (value: unknown): string => (Buffer.isBuffer(value) ? String(value) : 'done');
    const codeOf = (error: unknown): string => (error as { code: string }).code;
    return this.scheduler.settle(Promise.all(calls.map((call) => call.then(shown, codeOf))));
  }
}

test('on a full disk a write fails with `full`, and a following read returns the old value', async () => {
  const world = new World();
  const { store } = await world.open();
  await world.outcomes(store.put('k', 'old'));
  world.disk.capacityBytes = world.disk.usedBytes();
  assert.deepEqual(await world.outcomes(store.put('k', Buffer.alloc(100_000)), store.get('k')), ['full', 'old']);
});

test('a delete aborted while it waits for a disk read is not applied, and close waits for pending calls', async () => {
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

test('after a failed sync, writes fail with `unknown`, and reads return only durable values', async () => {
  const world = new World();
  const { store } = await world.open();
  await world.outcomes(store.put('kept', 'old'));
  world.disk.faults.failNth('sync');
  assert.deepEqual(await world.outcomes(store.put('k', 'v'), store.get('k')), ['unknown', 'closed']);
  const later = [store.put('kept', 'new'), store.get('k'), store.get('kept'), store.scan({ prefix: 'kept' }).next()];
  assert.deepEqual(await world.outcomes(...later), ['unknown', 'closed', 'old', 'done']);
});

test('a TorcError has the underlying Refusal or DiskError as its cause, and adds the call to its message', async () => {
  const world = new World();
  const first = await world.open();
  await world.outcomes(first.store.put('k', 'old'));
  await world.outcomes(first.embedded.node.flush().then(() => first.embedded.close()));
  const { store } = await world.open(1);
  const codesOf = async (call: Promise<unknown>): Promise<string[]> => {
    const error = await world.scheduler.settle(call.catch((thrown: unknown) => thrown));
    assert.ok(error instanceof TorcError && (error.cause instanceof Refusal || error.cause instanceof DiskError));
    assert.equal(error.message.replace(/ \((GET|PUT) ".*\)$/, ' (call)'), `${error.cause.message} (call)`);
    return [error.code, error.cause.code];
  };
  // Fail two reads: the asynchronous load of the key, and the command's retry.
  for (const nth of [1, 2]) world.disk.faults.failNth('read', nth);
  assert.deepEqual(await codesOf(store.get('k')), ['io', 'io']);
  assert.deepEqual(await codesOf(store.put(Buffer.alloc(100_000), 'v')), ['invalid', 'key-too-long']);
  await world.outcomes(store.put('k', 'new'));
  world.disk.capacityBytes = world.disk.usedBytes();
  assert.deepEqual(await codesOf(store.put('k', Buffer.alloc(100_000))), ['full', 'disk-full']);
});

test('a read from memory starts no timeout timer, and concurrent disk reads each get the right value', async (t) => {
  const world = new World();
  const first = await world.open();
  await world.outcomes(first.store.put('a', '1'), first.store.put('long', '2'));
  const { mock } = t.mock.method(world.clock, 'setTimer');
  assert.equal(String(await first.store.get('a')), '1');
  assert.equal(mock.callCount(), 0);
  await world.outcomes(first.embedded.node.flush().then(() => first.embedded.close()));
  const { store } = await world.open(1);
  assert.deepEqual(await world.outcomes(store.get('a'), store.get('long')), ['1', '2']);
});

test('calls do not overtake one that waits for the disk, also past an aborted one', async () => {
  const world = new World();
  const first = await world.open();
  await world.outcomes(first.store.put('k', '1'));
  await world.outcomes(first.embedded.node.flush().then(() => first.embedded.close()));
  const { store } = await world.open(1);
  const abort = new AbortController();
  const calls: Promise<unknown>[] = [store.get('k'), store.increment('k'), store.delete('k', { signal: abort.signal })];
  abort.abort();
  calls.push(store.get('k'), store.put('k', '7'), store.get('k'), store.command(['FLUSHDB']), store.put('k', '8'));
  assert.deepEqual(await world.outcomes(...calls), ['1', 'done', 'aborted', '2', 'done', '7', 'done', 'done']);
  assert.deepEqual(await world.outcomes(store.get('k')), ['8']);
});
