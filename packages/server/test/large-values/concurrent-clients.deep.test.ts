/** Like `concurrent-clients.long.test.ts`, also on a standalone node, and with a gigabyte of values. */
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { BULK_LOADS, runLoad, SMALL_REQUEST_LOADS } from './concurrent-clients.ts';

const MEMORY_MIB = 128;
const FLAGS = ['--memory', `${MEMORY_MIB}mb`];

for (const [name, load] of Object.entries({ ...SMALL_REQUEST_LOADS, ...BULK_LOADS })) {
  test(`64 clients of a standalone node ${name}`, { skip: skipUnlessTorc }, async (t) => {
    await using node = await TorcProcess.start(...FLAGS);
    t.diagnostic(await runLoad({ nodes: [node], memoryMib: MEMORY_MIB }, load));
  });
}

for (const [name, load] of Object.entries(BULK_LOADS)) {
  test(`64 clients of a ring ${name}`, { skip: skipUnlessTorc }, async (t) => {
    await using ring = await TorcRing.start({ flags: FLAGS });
    await ring.waitUntilBalanced();
    t.diagnostic(await runLoad({ nodes: ring.nodes, memoryMib: MEMORY_MIB }, load));
  });
}
