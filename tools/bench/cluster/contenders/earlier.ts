/**
 * Runs a Torc ring from another commit, for comparison. It uses this checkout's Node.js, and a git worktree that is
 * kept for the next run.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../../root.ts';
import { mainFileOf, nodeNames, ringNodeCommands } from '../../ring.ts';
import type { Contender } from './contender.ts';
import { startRing, torc } from './torc.ts';

export const earlier: Contender = {
  meaning: 'Torc at --commit, from a worktree in build/bench/commits',
  warmOperations: torc.warmOperations,
  takesPartIn: () => true,
  find({ commit }) {
    const hash = hashOf(commit);
    if (hash !== '') return { software: `earlier: Torc at ${hash}` };
    return { missing: `git finds no commit ${commit} here; run git fetch --unshallow, or name another with --commit` };
  },
  start: async (folder, { commit }, nodes) =>
    startRing(await ringNodeCommands(folder, mainFileOf(worktreeOf(hashOf(commit))), [], nodeNames(nodes))),
};

/** Returns the commit's hash, or an empty string if there is no such commit. */
function hashOf(commit: string): string {
  const args = ['rev-parse', '--verify', '--short', '--end-of-options', `${commit}^{commit}`];
  const { status, stdout } = spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : '';
}

function worktreeOf(hash: string): string {
  const folder = join(root, 'build', 'bench', 'commits', hash);
  // Add the worktree with `--force`, because git remembers a worktree whose folder was deleted.
  if (!existsSync(folder))
    execFileSync('git', ['worktree', 'add', '--quiet', '--force', '--detach', folder, hash], { cwd: root });
  // Install the dependencies unless `.package-lock.json` exists. npm writes that file last, so it is missing after an
  // interrupted install.
  if (!existsSync(join(folder, 'node_modules', '.package-lock.json')))
    execFileSync('npm', ['ci', '--omit=dev', '--ignore-scripts', '--no-audit', '--loglevel=error'], { cwd: folder });
  return folder;
}
