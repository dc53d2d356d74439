/** The seed of randomized tests: `TORC_SEED`, or else 1, as in the gate. The nightly run sets a fresh one. */
import assert from 'node:assert/strict';

export const SEED: number = Number(process.env['TORC_SEED'] ?? 1);

assert.ok(Number.isSafeInteger(SEED), 'TORC_SEED must be an integer');
