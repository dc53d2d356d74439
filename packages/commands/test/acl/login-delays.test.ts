/**
 * Tests the delay after a wrong password: it grows up to a limit for the client's address, and does not affect other
 * addresses.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LoginDelays } from '../../src/acl/login-delays.ts';

test('the login delay of an address doubles up to a second, and resets after a minute without failures', () => {
  const delays = new LoginDelays();
  const taken = Array.from({ length: 9 }, (_, at) => delays.recordFailure('a', at));
  assert.deepEqual(taken, [10, 20, 40, 80, 160, 320, 640, 1000, 1000]);
  assert.equal(delays.recordFailure('b', 10), 10);
  assert.equal(delays.recordFailure('a', 61_000), 10);
});

test('failed logins are tracked for at most 4,096 client addresses, and the oldest is forgotten first', () => {
  const delays = new LoginDelays();
  for (let address = 0; address <= 4096; address += 1) delays.recordFailure(String(address), 0);
  assert.deepEqual([delays.recordFailure('1', 0), delays.recordFailure('0', 0)], [20, 10]);
});
