/** Both real transports pass the suite that the simulated one passes: over sockets, and within one process. */
import { describe, test } from 'node:test';
import { TRANSPORT_CASES } from '@torc/testkit/conformance/transport';
import { memoryBench, tcpBench } from './bench.ts';

// Side by side: most of a case is waiting.
describe('transports', { concurrency: 8 }, () => {
  for (const each of TRANSPORT_CASES) {
    test(`transport over sockets: ${each.name}`, () => each.run(tcpBench));
    test(`transport in memory: ${each.name}`, () => each.run(memoryBench));
  }
});
