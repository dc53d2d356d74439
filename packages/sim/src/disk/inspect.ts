/**
 * Inspects and corrupts a simulated disk from outside. These functions are not counted as operations, take no time, and
 * are not subject to faults.
 */
import { assert } from '@torc/base/assert';
import type { Inode } from './inode.ts';
import { PAGE_BYTES, type CopyOnWritePages } from './pages.ts';
import type { Volume } from './volume.ts';

export interface FileDurabilityState {
  readonly path: string;
  readonly kind: 'file' | 'directory';
  /** Whether this name, referring to this file, would survive a crash. */
  readonly nameIsDurable: boolean;
  readonly sizeBytes: number;
  readonly durableSizeBytes: number;
  readonly unsyncedSectors: number;
  /** Number of sectors that a failed sync marked clean without writing them. No later sync will write them. */
  readonly forgottenSectors: number;
}

export function inspectVolume(volume: Volume): FileDurabilityState[] {
  const states: FileDurabilityState[] = [];
  for (const [path, entry] of volume.names) {
    const inode = entry === 'directory' ? undefined : entry;
    states.push({
      path,
      kind: inode === undefined ? 'directory' : 'file',
      nameIsDurable: volume.durableNames.get(path) === entry,
      sizeBytes: inode?.sizeBytes ?? 0,
      durableSizeBytes: inode?.durableSize ?? 0,
      unsyncedSectors: inode?.unsynced.count() ?? 0,
      forgottenSectors: inode?.forgotten.count() ?? 0,
    });
  }
  return states.sort((a, b) => (a.path < b.path ? -1 : 1));
}

/** Flips a bit in both the visible and the durable image. If they share the page, it stays shared. */
export function flipBit(inode: Inode, offset: number, bit: number): void {
  assert(offset >= 0 && offset < inode.sizeBytes && bit >= 0 && bit < 8, 'a bit inside the file');
  const index = Math.floor(offset / PAGE_BYTES);
  const one = inode.bytes.page(index) === inode.durable.page(index);
  flip(inode.bytes, index, offset % PAGE_BYTES, bit);
  if (one) inode.durable.adopt(index, inode.bytes.share(index));
  else flip(inode.durable, index, offset % PAGE_BYTES, bit);
}

export function volumeDigest(volume: Volume): number {
  let hash = 0x811c9dc5;
  const mix = (word: number): void => {
    hash = Math.imul(hash ^ word, 0x01000193);
  };
  for (const { path, sizeBytes, durableSizeBytes, nameIsDurable } of inspectVolume(volume)) {
    for (let i = 0; i < path.length; i++) mix(path.charCodeAt(i));
    mix(sizeBytes);
    mix(durableSizeBytes);
    mix(nameIsDurable ? 1 : 0);
    const entry = volume.names.get(path);
    if (entry === undefined || entry === 'directory') continue;
    mixBytes(entry.bytes, sizeBytes, mix);
    mixBytes(entry.durable, durableSizeBytes, mix);
  }
  return hash >>> 0;
}

function mixBytes(pages: CopyOnWritePages, sizeBytes: number, mix: (word: number) => void): void {
  const bytes = new Uint8Array(sizeBytes);
  pages.read(bytes, 0, sizeBytes, 0);
  for (let i = 0; i < sizeBytes; i++) mix(bytes[i] as number);
}

function flip(pages: CopyOnWritePages, index: number, within: number, bit: number): void {
  const page = pages.writable(index);
  page[within] = (page[within] as number) ^ (1 << bit);
}
