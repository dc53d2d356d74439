/**
 * Chooses the seeds of the gate's randomised tests.
 *
 * Most tests get a fixed seed, so that a failure is due to the change being tested. The differential tests get a seed
 * from the commit's hash: each commit compares other commands with Redis, and a repeated run compares the same ones.
 */
import { spawnSync } from 'node:child_process';

const FIXED_SEED = '1';

/** The length of git's shortest abbreviation. Seven digits also fit into the 32 bits of a generator's state. */
const HASH_DIGITS = 7;

/** Returns the environment variables to add. A seed that the user has chosen applies to all tests. */
export function seedVariables(chosenSeed: string | undefined, commit: string | undefined): Record<string, string> {
  if (chosenSeed !== undefined) return {};
  if (commit === undefined) return { TORC_SEED: FIXED_SEED };
  return { TORC_SEED: FIXED_SEED, TORC_COMMIT_SEED: String(Number.parseInt(commit.slice(0, HASH_DIGITS), 16)) };
}

/** Returns the hash of the commit that is checked out, or `undefined` without git or outside a repository. */
export function currentCommit(folder: string): string | undefined {
  const { status, stdout } = spawnSync('git', ['rev-parse', '--verify', 'HEAD'], { cwd: folder, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}
