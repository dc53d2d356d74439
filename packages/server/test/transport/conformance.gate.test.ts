/** Runs the transport conformance suite on both production transports: TCP and in-process. */
import { describe, test } from 'node:test';
import { TRANSPORT_CASES } from '@torc/testkit/conformance/transport';
import { memoryFixture, tcpFixture } from './conformance-fixtures.ts';

// The cases run concurrently, because they spend most of their time waiting.
describe('transports', { concurrency: 8 }, () => {
  for (const each of TRANSPORT_CASES) {
    test(`transport over sockets: ${each.name}`, () => each.run(tcpFixture));
    test(`transport in memory: ${each.name}`, () => each.run(memoryFixture));
  }
});
