/**
 * The seed of the differential tests. The gate derives it from the commit, unless `TORC_SEED` is set. A file that is
 * run alone takes `TORC_SEED`, or else a random seed.
 */
import { randomInt } from 'node:crypto';

export const SEED: number = Number(process.env['TORC_COMMIT_SEED'] ?? process.env['TORC_SEED'] ?? randomInt(1e9));
