/**
 * The process named in a data directory's `LOCK` file, and whether it is still running. The file format is in
 * `docs/internals/formats/lock.md`.
 *
 * 1. A process in this pid namespace is alive if its pid exists with the same start time and boot id. Comparing those
 *    two values detects reused pids.
 * 2. A process in another pid namespace or on another machine cannot be inspected. It is considered alive while it
 *    keeps incrementing the heartbeat counter in the file (`lock-watch.ts`).
 * 3. Earlier releases write no heartbeats, so only rule 1 applies to their lock files.
 */
import { readlinkSync, statfsSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { errorCodeOf, fallbackOnSystemError } from '../process/error-code.ts';
import { bootId } from '../process/machine-id.ts';
import { readTextOrEmpty } from '../process/text-file.ts';

export const LOCK_FILE_NAME = 'LOCK';

/** Larger pids are invalid, and `process.kill` would reject them. */
const MAX_PID = 2 ** 31 - 1;

/**
 * The size of the lock file. It is fixed, so that the heartbeat counter can be overwritten in place even on a full
 * disk.
 */
const LOCK_BYTES = 512;
const BEAT_DIGITS = 12;
const MAX_HOST_LETTERS = 64;

export interface LockHolder {
  readonly pid: number;
  /**
   * The process's start time in clock ticks since boot (field 22 of /proc/<pid>/stat). Empty where there is no /proc.
   */
  readonly startTime: string;
  readonly bootId: string;
  /** A random value that distinguishes two locks taken by the same process. */
  readonly nonce: string;
  /** The host name of the machine or container, for messages. */
  readonly host: string;
  /** The namespace that `pid` belongs to. Empty on systems without pid namespaces. */
  readonly pidNamespace: string;
  /** The heartbeat counter. `undefined` if the holder runs a release without heartbeats. */
  readonly beat: number | undefined;
}

/**
 * The state of the process that holds a lock. `elsewhere` means that this process cannot inspect the holder, for
 * example because it is in another container. Only the heartbeat in the lock file can then show whether the holder is
 * alive.
 */
export type LockHolderState = 'alive' | 'dead' | 'elsewhere';

export function thisProcessAsHolder(nonce: string): LockHolder {
  return {
    pid: process.pid,
    startTime: startTimeOf(process.pid),
    bootId: bootId(),
    nonce,
    host: hostname().slice(0, MAX_HOST_LETTERS),
    pidNamespace: pidNamespace(),
    beat: 0,
  };
}

/** The pid of the process that uses a directory, or `undefined` if no visible process does. Does not take the lock. */
export function liveHolderPid(directory: string): number | undefined {
  const holder = parseLockFile(readTextOrEmpty(join(directory, LOCK_FILE_NAME)));
  return holder !== undefined && lockHolderStateOf(holder, directory) === 'alive' ? holder.pid : undefined;
}

export function lockHolderStateOf(holder: LockHolder, directory: string): LockHolderState {
  if (holder.beat === undefined) return isRunning(holder) ? 'alive' : 'dead';
  // If the boot id differs and the file system is local, this machine has rebooted, so the holder is dead. On other
  // file systems, the holder may be running on another machine.
  if (holder.bootId !== bootId()) return isOnThisMachine(directory) ? 'dead' : 'elsewhere';
  if (holder.pidNamespace !== pidNamespace()) return 'elsewhere';
  if (holder.pidNamespace === '' && holder.host !== hostname().slice(0, MAX_HOST_LETTERS)) return 'elsewhere';
  if (!isRunning(holder)) return 'dead';
  // If the lock file has no process start time, the running process may be an unrelated one that reused the pid. Return
  // `elsewhere`, so that the heartbeat decides whether the holder is alive.
  return holder.startTime === '' ? 'elsewhere' : 'alive';
}

/** Describes the holder for messages. Includes the host name if the process is in another container or machine. */
export function describeHolder(holder: LockHolder): string {
  const { pid, host } = holder;
  return isHere(holder) ? `process ${pid}` : `process ${pid} in another container or machine, ${JSON.stringify(host)}`;
}

export function isThisProcess(holder: LockHolder): boolean {
  return holder.pid === process.pid && isHere(holder);
}

function isHere({ host, pidNamespace: space, bootId: boot }: LockHolder): boolean {
  return host === '' || (space === pidNamespace() && boot === bootId());
}

/**
 * Returns the content of the lock file. Versions of Torc that predate the heartbeat counter use only its first four
 * fields.
 */
export function lockFileText({ beat = 0, ...holder }: LockHolder): string {
  const text = JSON.stringify({ ...holder, beat: String(beat).padStart(BEAT_DIGITS, '0') });
  return `${text}${' '.repeat(Math.max(0, LOCK_BYTES - 1 - Buffer.byteLength(text)))}\n`;
}

/** Returns `undefined` for an invalid file, such as one emptied or torn by a power loss. */
export function parseLockFile(text: string): LockHolder | undefined {
  try {
    const stored = JSON.parse(text) as Stored;
    const { pid, host = '', pidNamespace: space = '', beat } = stored;
    if (typeof pid !== 'number' || !Number.isInteger(pid) || pid < 1 || pid > MAX_PID) return undefined;
    return {
      pid,
      startTime: String(stored.startTime),
      bootId: String(stored.bootId),
      nonce: String(stored.nonce),
      host: String(host),
      pidNamespace: String(space),
      beat: beat === undefined ? undefined : Number(beat),
    };
  } catch (error: unknown) {
    if (error instanceof SyntaxError || error instanceof TypeError) return undefined;
    throw error;
  }
}

type Stored = Readonly<Partial<Record<keyof LockHolder, unknown>>>;

function isRunning(holder: LockHolder): boolean {
  try {
    process.kill(holder.pid, 0);
  } catch (error: unknown) {
    if (errorCodeOf(error) === 'ESRCH') return false;
    // EPERM means that the process exists, but belongs to another user.
    if (errorCodeOf(error) !== 'EPERM') throw error;
  }
  const startTime = startTimeOf(holder.pid);
  if (startTime === '' || holder.startTime === '') return true;
  return startTime === holder.startTime && bootId() === holder.bootId;
}

function startTimeOf(pid: number): string {
  // The command name is in parentheses and may contain any character, so count fields from the last parenthesis.
  const stat = readTextOrEmpty(`/proc/${pid}/stat`);
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19] ?? '';
}

function pidNamespace(): string {
  return fallbackOnSystemError('', () => readlinkSync('/proc/self/ns/pid').replaceAll(/\D/g, ''));
}

/**
 * `statfs` magic numbers of ext, XFS, Btrfs, tmpfs, F2FS, ZFS and overlay. Only one kernel at a time can mount these.
 */
const LOCAL_FILE_SYSTEMS: ReadonlySet<number> = new Set([
  0xef53, 0x58465342, 0x9123683e, 0x01021994, 0xf2f52010, 0x2fc12fc1, 0x794c7630,
]);

function isOnThisMachine(directory: string): boolean {
  return fallbackOnSystemError(false, () => bootId() !== '' && LOCAL_FILE_SYSTEMS.has(statfsSync(directory).type));
}
