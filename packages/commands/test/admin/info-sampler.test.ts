/** Tests the rates that INFO reports. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InfoSampler } from '../../src/admin/info/info-sampler.ts';

test('the rates cover the time between the last two samples, even if a sample is late', () => {
  const sampler = new InfoSampler(5000);
  sampler.sample(6000, { commands: 1000, inputBytes: 500, outputBytes: 70 });
  sampler.sample(8000, { commands: 1010, inputBytes: 900, outputBytes: 70 });
  assert.deepEqual(sampler.rates, { commands: 5, inputBytes: 200, outputBytes: 0 });
});
