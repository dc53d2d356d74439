/** A ring that is used as a cache stays within its budget. The nightly run does this with the default settings. */
import { test } from 'node:test';
import { whyTmpfsIsUnavailable } from '@torc/testkit/nemesis/faults/fillable-tmpfs';
import { overfillRing } from './overfill.ts';

const MIB = 1024 * 1024;

test('a ring accepts ten times its budget despite a leader kill', { skip: whyTmpfsIsUnavailable() ?? false }, (t) =>
  overfillRing(t, {
    budgetBytes: 20 * MIB,
    // Eviction lags further when other tests take the cores. The nightly run runs alone, and allows 10 %.
    tolerance: 0.2,
    diskBytes: 160 * MIB,
    layout: 'sharded',
    flags: ['--memtable', '4mb', '--log-bytes', '16mb', '--reserve', '4mb'],
  }),
);
