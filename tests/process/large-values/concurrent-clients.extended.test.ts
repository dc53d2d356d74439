/** Sixty-four clients send small commands with a large effect, to a ring with little memory. */
import { after, before, describe, test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { runLoad, SMALL_REQUEST_LOADS } from './concurrent-clients.ts';

describe('64 clients of a ring get no error, within its memory bound', { skip: skipUnlessTorc }, () => {
  let ring: TorcRing;
  before(async () => {
    ring = await TorcRing.start({ flags: ['--memory', '64mb', '--without-majority', 'serve'] });
    await ring.waitUntilBalanced();
  });
  after(() => ring[Symbol.asyncDispose]());

  for (const [name, load] of Object.entries(SMALL_REQUEST_LOADS)) {
    test(name, async (t) => t.diagnostic(await runLoad({ nodes: ring.nodes, memoryMib: 64 }, load)));
  }
});
