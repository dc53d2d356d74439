/** A ring with the default settings that is used as a cache stays within its budget, in both layouts. */
import { test } from 'node:test';
import { whyTmpfsIsUnavailable } from '@torc/testkit/nemesis/faults/fillable-tmpfs';
import { overfillRing } from './overfill.ts';

const MIB = 1024 * 1024;

for (const layout of ['sharded', 'unsharded'] as const) {
  test(`the ${layout} cache takes 640 MiB on disks of 1 GiB`, { skip: whyTmpfsIsUnavailable() ?? false }, (t) =>
    overfillRing(t, { budgetBytes: 64 * MIB, tolerance: 0.1, diskBytes: 1024 * MIB, layout, flags: [] }),
  );
}
