/**
 * The conformance suite of the `TestInstrumentationProbe` port.
 */
import { PLANTED_BUGS, type PlantedBug, type TestInstrumentationProbe } from '@torc/base/ports/probe';
import { type ConformanceCase, type Closable, expect, expectEqual, defineCase } from './suite.ts';

export interface InstrumentationProbeFixture extends Closable {
  readonly probe: TestInstrumentationProbe;
  /** The deliberately planted bugs that this probe enables. There are none in production. */
  readonly planted: readonly PlantedBug[];
  /**
   * True if the `TestInstrumentationProbe` under test is the implementation used in production. That implementation
   * must never inject a fault. The tests then check that `TestInstrumentationProbe.cruel`, which says whether to inject
   * a fault, always returns false.
   */
  readonly production: boolean;
}

const probeCase = defineCase<InstrumentationProbeFixture>;

export const INSTRUMENTATION_PROBE_CASES: readonly ConformanceCase<InstrumentationProbeFixture>[] = [
  probeCase('`reached` accepts any branch name, any number of times', async ({ probe }) => {
    for (const branch of ['a', 'a', '', '__proto__', 'a branch with spaces']) probe.reached(branch);
  }),
  probeCase('`planted` returns true for exactly the enabled bugs', async ({ probe, planted }) => {
    for (const bug of [...PLANTED_BUGS, ...PLANTED_BUGS]) {
      expectEqual(probe.planted(bug), planted.includes(bug), `planted ${bug}`);
    }
  }),
  probeCase('`cruel` returns a boolean, which is always false in production', async ({ probe, production }) => {
    for (let i = 0; i < 100; i++) {
      const answer = probe.cruel('choice');
      expect(typeof answer === 'boolean', 'an answer');
      if (production) expectEqual(answer, false, 'cruelty in production');
    }
  }),
];
