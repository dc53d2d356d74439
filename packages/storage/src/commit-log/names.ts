/** File names in a data directory. Table names are in `../sstable/names.ts`. */
import { numberedName, parseNumberedNames } from '../numbered-names.ts';

export const TEMPORARY_SUFFIX = '.tmp';

/** The temporary files of a node. A data directory may also hold files of other programs, which must be left alone. */
const TEMPORARY_NAME = /^(?:(?:log|table|manifest|checkpoint)-\d{10}|identity|users|functions|uses|eviction)\.tmp$/;

const LOG = 'log-';
const CHECKPOINT = 'checkpoint-';
const MANIFEST = 'manifest-';

export function isTemporaryName(name: string): boolean {
  return TEMPORARY_NAME.test(name);
}

export function logSegmentFileName(number: number): string {
  return numberedName(LOG, number);
}

export function checkpointName(number: number): string {
  return numberedName(CHECKPOINT, number);
}

export function manifestName(number: number): string {
  return numberedName(MANIFEST, number);
}

/** Returns the numbers of the log segments in a directory listing, in ascending order. */
export function logSegmentNumbers(names: readonly string[]): number[] {
  return parseNumberedNames(LOG, names);
}

export function checkpointNumbers(names: readonly string[]): number[] {
  return parseNumberedNames(CHECKPOINT, names);
}

export function manifestNumbers(names: readonly string[]): number[] {
  return parseNumberedNames(MANIFEST, names);
}

/** The number of a checkpoint's manifest. See `maintenance/checkpoint.ts`. */
export const CHECKPOINT_MANIFEST = 1;
