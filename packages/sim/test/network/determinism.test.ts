/**
 * Tests that the same seed and calls produce the same trace, that another seed does not, and that no trace text is
 * built without a sink.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection } from '@torc/base/ports/transport';
import { Trace } from '../../src/cluster/trace.ts';
import { UNRELIABLE_NETWORK } from '../../src/network/settings.ts';
import { SimRandom } from '../../src/random.ts';
import { TestNetwork } from './test-network.ts';

const NAMES = ['a', 'b', 'c', 'd'];

/** Runs a random program that exercises every call and every fault. */
async function runWorkload(seed: number): Promise<{ hash: string; count: number; log: string }> {
  const lines: string[] = [];
  const trace = new Trace(
    () => 0,
    (line) => void lines.push(line),
  );
  const hosts = NAMES.map((name, i) => ({ name, rack: `r${i % 2}`, dc: i < 3 ? 'east' : 'west' }));
  const world = new TestNetwork(hosts, { seed, settings: UNRELIABLE_NETWORK, trace });
  const program = new SimRandom(seed).fork('program');
  const connections: Connection[] = [];
  const boots = new Map<string, number>();
  const restart = (name: string): void => {
    const boot = (boots.get(name) ?? 1) + 1;
    boots.set(name, boot);
    world.start(name, boot);
  };
  for (let step = 0; step < 250; step++) {
    const [one, other] = [program.pick(NAMES), program.pick(NAMES)];
    const which = program.below(20);
    if (which < 5 && one !== other) connections.push(world.dial(one, other, program.chance(0.5) ? 'bulk' : 'urgent'));
    else if (which < 13 && connections.length > 0) {
      const length = program.below(3000);
      program.pick(connections).send(new Uint8Array(length).fill(65 + (step % 20)), 0, length);
    } else if (which === 13 && connections.length > 0) program.pick(connections).close();
    else if (which === 14) world.network.reset([one], [other]);
    else if (which === 15) world.network.cutOneWay([one], [other], program.chance(0.5) ? 'stall' : 'refuse');
    else if (which === 16) world.network.isolate([one]);
    else if (which === 17) world.network.heal();
    else if (which === 18) {
      world.kill(one);
      restart(one);
    } else if (which === 19) {
      world.clocks.get(one)?.kill();
      world.network.powerOff(one);
      await world.scheduler.runFor(program.below(3000));
      restart(one);
    }
    await world.scheduler.runFor(program.below(200));
  }
  world.network.heal();
  await world.scheduler.runUntilIdle();
  return { hash: trace.hash(), count: lines.length, log: world.log.join('\n') };
}

test('the same seed and calls produce an identical network trace', async () => {
  for (const seed of [1, 2, 3, 4]) {
    const [first, second] = [await runWorkload(seed), await runWorkload(seed)];
    assert.ok(first.count > 200, `${first.count} events`);
    assert.deepEqual(first, second);
  }
});

test('different seeds produce different network traces', async () => {
  const hashes = new Set<string>();
  for (let seed = 1; seed <= 10; seed++) hashes.add((await runWorkload(seed)).hash);
  assert.equal(hashes.size, 10);
});

test('the trace hash depends on the times, texts and order of the events', () => {
  const hashOf = (...events: [number, string][]): string => {
    const trace = new Trace(() => 0);
    for (const [timeMs, text] of events) trace.event(timeMs, text);
    return trace.hash();
  };
  const hashes = [hashOf([1, 'a'], [2, 'b']), hashOf([1, 'b'], [2, 'a']), hashOf([1, 'a'], [3, 'b']), hashOf([1, 'a'])];
  assert.equal(new Set(hashes).size, 4);
  assert.equal(hashOf([1, 'a'], [2, 'b']), hashes[0]);
});

test('trace text is built only if the network has a trace sink', () => {
  const world = new TestNetwork(['a', 'b']);
  world.network.trace(() => assert.fail('a text was made'));
  const heard: string[] = [];
  const told = new TestNetwork(['a', 'b'], {
    trace: { event: (timeMs, text) => void heard.push(`${timeMs} ${text}`) },
  });
  told.network.trace(() => 'something');
  assert.equal(heard.at(-1), '0 something');
});
