/** The seed of randomized tests: `TORC_SEED`, or else 1, as in the gate. The nightly run sets a fresh one. */
import assert from 'node:assert/strict';

export const SEED: number = Number(process.env['TORC_SEED'] ?? 1);

assert.ok(Number.isSafeInteger(SEED), 'TORC_SEED must be an integer');

/** How long the parser tests keep fuzzing, from `TORC_FUZZ_SECONDS`. By default they run only a fixed set of inputs. */
export const FUZZ_MS: number = 1000 * Number(process.env['TORC_FUZZ_SECONDS'] ?? 0);
