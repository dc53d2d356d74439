/**
 * Tests that overload errors keep their position among the replies to forwarded and local commands, and that rejected
 * commands change nothing.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InProcessRing } from '../../support/in-process-ring.ts';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { until } from '@torc/testkit/until';

const KEYS = 20;

test('under overload, an INCR that is rejected has no effect, and every other is applied once', async () => {
  await using ring = await InProcessRing.start({ layout: 'sharded', latencyBudgetMs: 1 });
  using client = await RawRespClient.connect(ring.port);
  const counts = Array.from({ length: KEYS }, () => 0);
  /**
   * Keys whose counter may be higher than expected, because an INCR had an unknown outcome. This can happen on a busy
   * machine.
   */
  const unsure = new Set<number>();
  for (let round = 0; round < 20; round += 1) {
    const replies = await Promise.all(Array.from({ length: 500 }, (_, n) => client.command('INCR', `key${n % KEYS}`)));
    for (const [n, reply] of replies.map(replyToText).entries()) {
      const key = n % KEYS;
      if (reply.includes('UNKNOWN')) unsure.add(key);
      if (/OVERLOADED scope=(node|ring) retry-after-ms=1 |UNAVAILABLE/.test(reply) || unsure.has(key)) continue;
      counts[key] = (counts[key] as number) + 1;
      assert.equal(reply, String(counts[key]));
    }
  }
  assert.ok((ring.nodes[0]?.server.info.overloaded.ring ?? 0) > 0);
  for (const [key, count] of counts.entries()) {
    const read = async (): Promise<string | undefined> =>
      /^\d+$/.exec(replyToText(await client.command('INCRBY', `key${key}`, '0')))?.[0];
    if (!unsure.has(key)) assert.equal(await until('a command is not refused', 30_000, read), String(count));
  }
});
