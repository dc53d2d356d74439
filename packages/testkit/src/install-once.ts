/** Installs what tests need into a folder that test files share, although they run in several processes at once. */
import { existsSync, mkdirSync, readFileSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const LOOK_AGAIN_MS = 100;

/**
 * Calls `install` with no such folder there, unless this version is complete. Waits while another process installs.
 * `install` gives the reason why it failed, or `false`; so does this function, for `{ skip }`.
 */
export function installOnce(folder: string, version: string, install: () => string | false): string | false {
  // The marker is written last, so an interrupted or outdated installation is redone.
  const complete = join(folder, 'complete');
  const isComplete = (): boolean => existsSync(complete) && readFileSync(complete, 'utf8') === version;
  if (isComplete()) return false;
  mkdirSync(dirname(folder), { recursive: true });
  const held = lock(folder);
  try {
    if (isComplete()) return false;
    rmSync(folder, { recursive: true, force: true });
    const failure = install();
    if (failure === false) writeFileSync(complete, version);
    return failure;
  } finally {
    rmSync(held);
  }
}

/**
 * A lock is a link that names its process. The lock of a dead process is passed over and never removed, because two
 * waiters that both removed it could both go on.
 */
function lock(folder: string): string {
  for (let deaths = 0; ; ) {
    const path = `${folder}.lock-${deaths}`;
    if (!failsWith('EEXIST', () => symlinkSync(String(process.pid), path))) return path;
    const holder = holderOf(path);
    if (holder === undefined) continue;
    // A holder that gave the lock back and then ended has not died with it.
    if (failsWith('ESRCH', () => process.kill(holder, 0)) && holderOf(path) === holder) deaths += 1;
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LOOK_AGAIN_MS);
  }
}

function holderOf(path: string): number | undefined {
  let holder: number | undefined;
  failsWith('ENOENT', () => {
    holder = Number(readlinkSync(path));
  });
  return holder;
}

function failsWith(code: string, call: () => unknown): boolean {
  try {
    call();
    return false;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== code) throw error;
    return true;
  }
}
