/** The seed of the differential tests: `TORC_SEED`, which the gate sets, or else a random one. */
import { randomInt } from 'node:crypto';

export const SEED: number = Number(process.env['TORC_SEED'] ?? randomInt(1e9));
