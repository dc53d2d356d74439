/** Tests the order, the timeouts and the cleanup of the queues in which a store's updates wait. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Deadline } from '../../src/api/deadline.ts';
import type { StoreDriver } from '../../src/api/driver.ts';
import { StoreCalls } from '../../src/api/store-calls.ts';
import { FakePlatform } from '../support/fake-platform.ts';

/** Runs calls with a timeout of 100 ms. Each is given as its keys and its duration. Returns their events in order. */
async function eventsOf(
  ...planned: readonly (readonly [keys: string, ms: number, timeoutMs?: number])[]
): Promise<string> {
  const platform = new FakePlatform(() => 'SILENCE');
  const calls = new StoreCalls({} as StoreDriver, platform.clock, 100);
  const events: string[] = [];
  const running = planned.map(([keys, ms, timeoutMs = 100], at) => {
    const work = async (): Promise<void> => {
      events.push(`${at}@${platform.nowMs}`);
      await new Promise<void>((resolve) => platform.clock.setTimer(ms, resolve));
    };
    const failed = (error: unknown): number => events.push(`${at}:${(error as { code: string }).code}`);
    return calls.inTurn(keys.split(''), new Deadline(calls, { timeoutMs }), work).catch(failed);
  });
  await platform.drive(Promise.all(running));
  assert.ok(!calls.queues.isBusy('a') && !calls.queues.isBusy('b'));
  return events.join(' ');
}

it('calls on a common key run in turn, in any order of their keys, and others run at once', async () => {
  assert.equal(await eventsOf(['a', 10], ['ba', 10], ['ab', 10], ['c', 10], ['b', 10]), '0@0 3@0 1@10 2@20 4@30');
});

it('a call that times out in a stalled queue does not let later calls overtake the running one', async () => {
  assert.equal(await eventsOf(['a', 500], ['a', 10], ['a', 10, 1000]), '0@0 1:timed-out 2@500');
});
