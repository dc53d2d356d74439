/** The ages of Redis's data files, by which `torc start` and `torc import` recognize a leftover one. */
import { closeSync, openSync, readdirSync, readSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fallbackOnSystemError } from '@torc/server/process/error-code';

/** The auxiliary field `ctime` of an RDB file, up to its value: the Unix time in seconds, as a 32-bit integer. */
const CREATION_FIELD = Buffer.from('\xfa\x05ctime\xc2', 'latin1');
const RDB_HEAD_BYTES = 256;

/** Returns the path that was modified last, or the first of them if several were. `paths` must not be empty. */
export function newestOf(paths: readonly string[]): string {
  return paths.reduce((newest, path) => (modifiedMs(path) > modifiedMs(newest) ? path : newest));
}

/** For a directory, returns the latest time of its files, because appending to a file does not modify the directory. */
export function modifiedMs(path: string): number {
  const files = fallbackOnSystemError([path], () => readdirSync(path).map((name) => join(path, name)));
  const times = files.map((file) => fallbackOnSystemError(0, () => statSync(file).mtimeMs));
  return times.reduce((latest, time) => Math.max(latest, time), 0);
}

/** Returns the time that Redis has recorded in a snapshot, which survives copying, or 0 if it cannot be read. */
export function snapshotTakenMs(path: string): number {
  const head = Buffer.alloc(RDB_HEAD_BYTES);
  fallbackOnSystemError(undefined, () => {
    const descriptor = openSync(path, 'r');
    try {
      readSync(descriptor, head);
    } finally {
      closeSync(descriptor);
    }
  });
  const at = head.subarray(0, -Int32Array.BYTES_PER_ELEMENT).indexOf(CREATION_FIELD);
  return at < 0 ? 0 : 1000 * head.readInt32LE(at + CREATION_FIELD.length);
}
