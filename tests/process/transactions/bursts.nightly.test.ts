/** A burst of transactions that share a counter and a list commits on a sharded ring, with default options. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NODE_JS_PLATFORM } from '@torc/client/socket';
import { type Burst, runBurst } from '@torc/testkit/load/transaction-burst';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';

/** The bursts of 2,000 usually take longer than a call's timeout. */
const SHAPES: readonly Pick<Burst, 'client' | 'countPerClient' | 'hasOwnKey' | 'reads'>[] = [
  { client: 'library', reads: true, hasOwnKey: false, countPerClient: 125 },
  { client: 'library', reads: true, hasOwnKey: true, countPerClient: 500 },
  { client: 'library', reads: false, hasOwnKey: false, countPerClient: 500 },
  { client: 'redis', reads: true, hasOwnKey: true, countPerClient: 125 },
];

test('no transaction of a burst from four clients fails', { skip: skipUnlessTorc, timeout: 600_000 }, async (t) => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: FEW_PARTITIONS });
  const addresses = [0, 1, 2, 0].map((at) => `127.0.0.1:${ring.ports[at]}`);
  for (const [at, shape] of SHAPES.entries()) {
    const burst: Burst = { ...shape, addresses, keys: [`counter${at}`, `list${at}`], soloCount: 20 };
    const { errors, ...figures } = await runBurst(NODE_JS_PLATFORM, burst);
    t.diagnostic(JSON.stringify({ ...shape, ...figures }));
    assert.equal(errors.length, 0, `${errors.length} transactions failed, the first with ${errors[0]}`);
  }
});
