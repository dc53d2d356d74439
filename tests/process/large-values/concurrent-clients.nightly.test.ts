/**
 * Like `concurrent-clients.extended.test.ts`, also on a standalone node, with a gigabyte of values, and with a limit on
 * the CPU time of a turn.
 */
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { BULK_LOADS, LONG_REPLY_LOAD, runLoad, SMALL_REQUEST_LOADS } from './concurrent-clients.ts';
import { TurnMeter } from './turn-meter.ts';

const MEMORY_MIB = 128;
const FLAGS = ['--memory', `${MEMORY_MIB}mb`];
const LOADS = { ...SMALL_REQUEST_LOADS, ...BULK_LOADS };

for (const [name, load] of Object.entries({ ...LOADS, 'read a list of 30 MiB': LONG_REPLY_LOAD })) {
  test(`64 clients of a standalone node ${name}`, { skip: skipUnlessTorc }, async (t) => {
    using turns = new TurnMeter();
    await using node = await TorcProcess.start(...FLAGS);
    t.diagnostic(await runLoad({ nodes: [node], memoryMib: MEMORY_MIB, turns }, load));
  });
}

for (const [name, load] of Object.entries(LOADS)) {
  test(`64 clients of a ring ${name}`, { skip: skipUnlessTorc }, async (t) => {
    using turns = new TurnMeter();
    await using ring = await TorcRing.start({ flags: [...FLAGS, '--without-majority', 'serve'] });
    await ring.waitUntilBalanced();
    t.diagnostic(await runLoad({ nodes: ring.nodes, memoryMib: MEMORY_MIB, turns }, load));
  });
}
