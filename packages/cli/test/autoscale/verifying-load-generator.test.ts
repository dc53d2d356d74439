/** The demo's load generator detects failed and lost writes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TorcError } from '@torc/client/api/errors';
import type { Store } from '@torc/client/api/store';
import { VerifyingLoadGenerator } from '../../src/autoscale/verifying-load-generator.ts';

test("the demo's load generator counts a rejected write, and detects a lost acknowledged write", async () => {
  const values = new Map<string, string>();
  const stop = new AbortController();
  const store = {
    get: (key: string) => Promise.resolve(values.get(key)),
    put: (key: string, value: string) => {
      if (key === 'demo:3') return Promise.reject(new TorcError('unavailable', 'no leader'));
      if (key !== 'demo:7') values.set(key, value);
      if (key === 'demo:20') stop.abort();
      return Promise.resolve();
    },
  };
  const load = new VerifyingLoadGenerator([store as unknown as Store]);
  load.rate = 5000;
  await load.run(stop.signal);
  await load.checkAll();
  assert.deepEqual([load.failed, load.firstFailure, [...load.lost]], [1, 'unavailable: no leader', [7]]);
});
