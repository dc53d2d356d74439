import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '@torc/base/ports/clock';
import type { Engine } from '@torc/storage/engine';
import { type Reservation, RunSizeMeter } from '../../src/memory/run-size-meter.ts';
import type { MemoryHolding, StageMemory } from '../../src/memory/stage-memory.ts';
import { WorkMemory, workMemoryLimitsOf } from '../../src/memory/work-memory.ts';
import { Restart } from '../../src/scheduling/restart.ts';

const MIB = 1024 * 1024;

function open(): { memory: WorkMemory; meter: RunSizeMeter; endTurn: () => void } {
  const callbacks: (() => void)[] = [];
  const onTurnEnd = (callback: () => void): void => void callbacks.push(callback);
  const clock = { onTurnEnd, monotonicMs: () => 0, setTimer() {} } as unknown as Clock;
  const memory = new WorkMemory(clock, workMemoryLimitsOf(512 * MIB), () => 0);
  const endTurn = (): void => {
    for (const callback of callbacks.splice(0)) callback();
  };
  return { memory, meter: new RunSizeMeter(clock, { publishedRecords: 0 } as Engine, memory), endTurn };
}

function addReader(stage: StageMemory, bytes: number): void {
  stage.holding({ session: { noEvict: false }, progressBytes: () => undefined, evict: () => true }).set(bytes);
}

for (const sizesMib of [[1], [0.3, 1, 4]]) {
  test(`a stream of replies of ${sizesMib.join(', ')} MiB does not starve a larger one`, () => {
    const { memory, endTurn } = open();
    const stage = memory.output;
    const sending: MemoryHolding[] = [];
    const request = (sizeBytes: number): void =>
      memory.reserve({ stage, sizeBytes, mayWrite: false, hasWaited: false }, sizeBytes, (held) => sending.push(held));
    addReader(stage, 40 * MIB);
    for (let n = 0; n < 20; n += 1) for (const size of sizesMib) request(Math.round(size * MIB));
    request(20 * MIB);
    endTurn();
    for (let finished = 0; !sending.some(({ bytes }) => bytes === 20 * MIB); finished += 1) {
      assert.ok(finished < 1000, 'the larger reply is still waiting');
      const oldest = sending.shift() as MemoryHolding;
      request(oldest.bytes);
      oldest.release();
      endTurn();
    }
  });
}

for (const { name, firstMib, totalMib, busyAttempts, attempts } of [
  { name: 'is not blocked by its own reservation', firstMib: 12, totalMib: 15, busyAttempts: 1, attempts: 2 },
  { name: 'doubles its reservation when it is abandoned', firstMib: 1, totalMib: 8, busyAttempts: 99, attempts: 5 },
]) {
  test(`an overtaking command ${name}`, async () => {
    const { memory, meter, endTurn } = open();
    memory.execution.hold(40 * MIB);
    let reservation: Reservation | undefined;
    for (let attempt = 1; attempt <= attempts; attempt += 1) {
      if (attempt <= busyAttempts) memory.countWork(8 * MIB);
      meter.begin(false, 0, reservation);
      try {
        meter.add(firstMib * MIB);
        for (let bytes = firstMib * MIB; bytes < totalMib * MIB; bytes += 4096) meter.add(4096);
        return;
      } catch (error) {
        assert.ok(error instanceof Restart);
      }
      meter.end(false);
      const reserved = meter.reserve();
      for (let turn = 0; turn < 3 && memory.waiterCount > 0; turn += 1) endTurn();
      assert.equal(memory.waiterCount, 0);
      reservation = await reserved;
    }
    assert.fail(`the command has not finished in ${attempts} attempts`);
  });
}

test('two very large replies leave a bounded reserve, whose use evicts no client', () => {
  const { memory, endTurn } = open();
  const { output } = memory;
  for (let n = 0; n < 2; n += 1) addReader(output, 50 * MIB);
  assert.ok(output.mayOvertake(600_000));
  for (let bytes = 64 * MIB; output.isLarge(bytes); bytes -= MIB / 8) {
    while (output.mayOvertake(bytes)) addReader(output, bytes);
  }
  assert.ok(output.excessBytes <= 80 * MIB);
  // Long runs that were admitted earlier finish now.
  for (let n = 0; n < 4; n += 1) addReader(output, 32 * MIB);
  endTurn();
  assert.equal(output.evictions, 0);
});
