/**
 * Computes the volume that survives a crash, in one of five modes of losing unsynced data.
 *
 * - `kept`: nothing is lost.
 * - `dropped`: all unsynced data and directory changes are lost.
 * - `random`: each unsynced sector is independently kept, lost or torn. The file has one of the sizes that it had since
 *   its last sync, with zeros in place of lost bytes. A prefix of the directory changes survives, as with a journal.
 * - `torn-last`: everything is kept except the end of the last write, from a random byte or sector onwards.
 * - `directories-lost`: a random subset of the pending directory changes is applied in order, skipping those that no
 *   longer apply. File data is lost as in `random`.
 *
 * 1. Synced sectors, sizes and names survive in every mode.
 * 2. The crashed volume is not modified, so it can be restarted many times with different losses.
 * 3. Sectors that a failed sync left unwritten are lost in every mode.
 * 4. Hard links to one file still refer to one file afterwards.
 */
import type { SimRandom } from '../random.ts';
import { Inode } from './inode.ts';
import { ALL_SECTORS_MASK, type CopyOnWritePages, SECTOR_BYTES, SECTORS_PER_PAGE } from './pages.ts';
import { parentOf } from '@torc/base/ports/disk-path';
import { applyDirectoryChange, type DirectoryEntry, type DirectoryChange, Volume } from './volume.ts';

export const UNSYNCED_DATA_LOSS_MODES = ['kept', 'dropped', 'random', 'torn-last', 'directories-lost'] as const;
export type UnsyncedDataLossMode = (typeof UNSYNCED_DATA_LOSS_MODES)[number];

export function volumeAfterCrash(crashed: Volume, mode: UnsyncedDataLossMode, random: SimRandom): Volume {
  const names = new Map(crashed.durableNames);
  for (const change of keptChanges(crashed.pending(), mode, random)) applyDirectoryChange(names, change);
  const torn = mode === 'torn-last' ? lastWritten(crashed) : undefined;
  const next = new Volume();
  const survivors = new Map<Inode, Inode>();
  for (const [path, entry] of names) {
    if (!reachable(names, path)) continue;
    if (entry === 'directory') {
      place(next, path, entry);
      continue;
    }
    let survivor = survivors.get(entry);
    if (survivor === undefined) {
      survivor = survivingFile(entry, mode, entry === torn, random);
      survivors.set(entry, survivor);
      next.usedBytes += survivor.sizeBytes;
    } else {
      survivor.links++;
    }
    place(next, path, survivor);
  }
  return next;
}

function place(volume: Volume, path: string, entry: DirectoryEntry): void {
  volume.names.set(path, entry);
  volume.durableNames.set(path, entry);
}

function keptChanges(
  pending: readonly DirectoryChange[],
  mode: UnsyncedDataLossMode,
  random: SimRandom,
): readonly DirectoryChange[] {
  switch (mode) {
    case 'kept':
    case 'torn-last':
      return pending;
    case 'dropped':
      return [];
    case 'random':
      return pending.slice(0, random.below(pending.length + 1));
    case 'directories-lost': {
      const bias = random.pick(BIASES);
      return pending.filter(() => random.chance(bias));
    }
  }
}

/** Probabilities that an unsynced write survives a crash: nearly all are lost, half survive, or nearly all survive. */
const BIASES: readonly number[] = [0.1, 0.5, 0.9];

function survivingFile(inode: Inode, mode: UnsyncedDataLossMode, tearLast: boolean, random: SimRandom): Inode {
  const pages = inode.durable.clone();
  if (mode === 'dropped') return new Inode(pages, inode.durableSize);
  if (mode === 'random' || mode === 'directories-lost') {
    keepSome(inode, pages, random);
    return new Inode(pages, survivingSize(inode, random));
  }
  for (const [page, mask] of inode.unsynced.entries()) {
    if (mask === ALL_SECTORS_MASK) pages.adopt(page, inode.bytes.share(page));
    else pages.copySectors(page, mask, inode.bytes.page(page));
  }
  return new Inode(pages, tearLast ? takeBack(inode, pages, random) : inode.sizeBytes);
}

/**
 * Picks the size after a crash, independently of which bytes survived: the new size, the old one, or one in between.
 */
function survivingSize(inode: Inode, random: SimRandom): number {
  if (random.chance(0.5)) return inode.sizeBytes;
  return random.pick([inode.durableSize, ...inode.sizes]);
}

function keepSome(inode: Inode, pages: CopyOnWritePages, random: SimRandom): void {
  const bias = random.pick(BIASES);
  for (const [page, mask] of inode.unsynced.entries()) {
    const visible = inode.bytes.page(page);
    let kept = 0;
    for (let sector = 0; sector < SECTORS_PER_PAGE; sector++) {
      if ((mask & (1 << sector)) === 0) continue;
      if (random.chance(TEAR_CHANCE)) tear(pages, page, sector, visible, random);
      else if (random.chance(bias)) kept |= 1 << sector;
    }
    pages.copySectors(page, kept, visible);
  }
}

const TEAR_CHANCE = 0.1;

/** Tears a sector: new bytes before a random offset and old bytes after it, or the reverse. */
function tear(
  pages: CopyOnWritePages,
  page: number,
  sector: number,
  visible: Uint8Array | undefined,
  random: SimRandom,
): void {
  const base = sector * SECTOR_BYTES;
  const cut = base + 1 + random.below(SECTOR_BYTES - 1);
  const [from, to] = random.chance(0.75) ? [base, cut] : [cut, base + SECTOR_BYTES];
  const into = pages.writable(page);
  if (visible === undefined) into.fill(0, from, to);
  else into.set(visible.subarray(from, to), from);
}

function lastWritten(volume: Volume): Inode | undefined {
  let last: Inode | undefined;
  for (const inode of volume.inodes()) {
    if (inode.lastWrite === undefined) continue;
    if (last?.lastWrite === undefined || inode.lastWrite.order > last.lastWrite.order) last = inode;
  }
  return last;
}

/**
 * Keeps a random prefix of the file's last write and undoes the rest. Half of the time, the prefix ends at a sector
 * boundary. Returns the resulting file size.
 */
function takeBack(inode: Inode, pages: CopyOnWritePages, random: SimRandom): number {
  const { lastWrite } = inode;
  if (lastWrite === undefined) return inode.sizeBytes;
  const { position, length, before, sizeBefore } = lastWrite;
  let keep = random.below(length);
  if (random.chance(0.5)) keep = Math.max(0, Math.floor((position + keep) / SECTOR_BYTES) * SECTOR_BYTES - position);
  if (keep < before.length) pages.write(before, keep, before.length - keep, position + keep);
  // Return the file's size after the first `keep` bytes of the write have survived. If those bytes stop short of the
  // old end of the file, the file keeps its old size. Otherwise the file ends where they end.
  return keep < before.length ? sizeBefore : Math.max(sizeBefore, position + keep);
}

function reachable(names: ReadonlyMap<string, DirectoryEntry>, path: string): boolean {
  for (let above = parentOf(path); above !== ''; above = parentOf(above)) {
    if (names.get(above) !== 'directory') return false;
  }
  return true;
}
