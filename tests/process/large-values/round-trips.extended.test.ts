/** A 16 MiB value and a 16 MiB element can be read, replicated and restored with default settings. */
import { describe } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { defineRoundTripTests, LargeValueScenario } from './round-trips.ts';

describe('a 16 MiB string and hash value', { skip: skipUnlessTorc }, () => {
  defineRoundTripTests(new LargeValueScenario(['string', 'hash']));
});
