/**
 * One process may change `LOCK` at this moment: the one that made the directory `LOCK.takeover`, for some microseconds.
 *
 * 1. It comes with its content: a directory with a file in it is renamed to that name, and this fails where a directory
 *    that is not empty has it. No hard link is needed, which shared folders and exFAT lack.
 * 2. A guard whose owner died is moved aside before it is removed, and put back if it was another's by then.
 * 3. Earlier releases had a file of that name: it is respected, and removed when it is stale.
 *
 * Caveat: a process that is paused inside, for longer than others wait for a sign of life, changes the lock of another
 * when it wakes. That one finds out within a second, and stops.
 */
import { mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { codeOf } from '../process/error-code.ts';
import { type Holder, holderText, LOCK_NAME, parseHolder } from './lock-holder.ts';
import { withSpareFiles } from '../process/spare-files.ts';

const GUARD_NAME = `${LOCK_NAME}.takeover`;
const OWNER_NAME = 'owner';

/** Runs `work` while nobody else changes the lock. `false`: another one is at it, and nothing was done. */
export function guarded(directory: string, holder: Holder, work: () => void): boolean {
  const guard = join(directory, GUARD_NAME);
  if (!enter(directory, guard, holder)) return false;
  try {
    removeLeftovers(directory);
    work();
  } finally {
    removeGuard(directory, holderText(holder), holder.nonce);
  }
  return true;
}

/** The guard's owner; `undefined`: there is none. */
export function guardText(directory: string): string | undefined {
  const guard = join(directory, GUARD_NAME);
  const text = readText(join(guard, OWNER_NAME));
  // A file, of an earlier release.
  return text ?? readText(guard);
}

/** Removes the guard that has this text: its owner is done, or dead. In one step, so that nobody finds it half gone. */
export function removeGuard(directory: string, text: string, nonce: string): void {
  const guard = join(directory, GUARD_NAME);
  const aside = `${guard}.${nonce}`;
  if (!renamed(guard, aside)) return;
  const moved = readText(join(aside, OWNER_NAME)) ?? readText(aside);
  if (moved === text || !renamed(aside, guard)) remove(aside);
}

/** The text of a file; `undefined` where there is none. */
export function readText(path: string): string | undefined {
  try {
    return withSpareFiles(() => readFileSync(path, 'utf8'));
  } catch (error: unknown) {
    if (['ENOENT', 'ENOTDIR', 'EISDIR', 'ESTALE'].includes(codeOf(error))) return undefined;
    throw error;
  }
}

function enter(directory: string, guard: string, holder: Holder): boolean {
  const own = join(directory, `${LOCK_NAME}.${holder.pid}.${holder.nonce}`);
  try {
    mkdirSync(own);
    writeFileSync(join(own, OWNER_NAME), holderText(holder));
    // Over a network a rename may be done and be answered with an error.
    return renamed(own, guard) || parseHolder(guardText(directory) ?? '')?.nonce === holder.nonce;
  } catch (error: unknown) {
    // The process inside has removed it as a leftover.
    if (codeOf(error) === 'ENOENT') return false;
    throw error;
  } finally {
    remove(own);
  }
}

/** `false`: the name is taken, or what was to be renamed is gone. */
function renamed(from: string, to: string): boolean {
  try {
    renameSync(from, to);
    return true;
  } catch (error: unknown) {
    if (['ENOTEMPTY', 'EEXIST', 'ENOTDIR', 'EISDIR', 'ENOENT'].includes(codeOf(error))) return false;
    // Some file systems say so of a name that is taken.
    if (['EPERM', 'EACCES', 'EBUSY'].includes(codeOf(error)) && readText(join(to, OWNER_NAME)) !== undefined)
      return false;
    throw error;
  }
}

/** The leftovers of starts that were killed, or found a full disk. */
function removeLeftovers(directory: string): void {
  for (const name of readdirSync(directory)) {
    if (name.startsWith(`${LOCK_NAME}.`) && name !== GUARD_NAME) remove(join(directory, name));
  }
}

function remove(path: string): void {
  rmSync(path, { recursive: true, force: true });
}
