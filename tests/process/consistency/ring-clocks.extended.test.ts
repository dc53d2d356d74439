/** Tests that, when one node's clock is five seconds ahead, both that node and its peers log the difference. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { redisCliOutput } from '@torc/testkit/clients/redis-cli';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const waitMs = 30_000;
const AHEAD = 'if (process.argv.includes("n2")) { const now = Date.now; Date.now = () => now() + 5000; }';

test('clock skew between members is reported in the log and in the status', { skip: skipUnlessTorc }, async () => {
  process.env['NODE_OPTIONS'] = `--import=data:text/javascript,${encodeURIComponent(AHEAD)}`;
  await using ring = await TorcRing.start({ nodes: 2 });
  delete process.env['NODE_OPTIONS'];
  const told = (node: TorcProcess): Promise<number> =>
    until('a line that tells of the clocks', waitMs, () => {
      const line = /\{[^\n]*"event":"clock-differs"[^\n]*\}/.exec(node.output)?.[0];
      return line === undefined ? undefined : (JSON.parse(line) as { readonly aheadMs: number }).aheadMs;
    });
  // The logged offset is only the part that is certain despite the round-trip time, so it may be below five seconds.
  const [ahead, behind] = [await told(ring.node(1)), await told(ring.node(2))];
  assert.ok(ahead >= 1000 && ahead <= 5001, `${ahead} ms`);
  assert.ok(behind <= -1000 && behind >= -5001, `${behind} ms`);
  const status = JSON.parse(await redisCliOutput(ring.node(2).port, 'torc.status')) as { readonly timeMs: number };
  assert.ok(status.timeMs >= Date.now(), 'the status has the time of the node');
});
