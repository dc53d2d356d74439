/** The planted bugs of write sets, which test the simulator's checkers. */
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';

const WRITE_SET_BUGS = [
  'page-changes-without-head',
  'head-and-pages-in-two-entries',
  'dropped-write-set-leaves-write',
] as const;

export type WriteSetBug = (typeof WRITE_SET_BUGS)[number];

export function plantedWriteSetBug(probe: TestInstrumentationProbe): WriteSetBug | undefined {
  return WRITE_SET_BUGS.find((bug) => probe.planted(bug));
}
