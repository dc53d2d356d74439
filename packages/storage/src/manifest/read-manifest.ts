/** Reads a manifest's frames for offline inspection. It checks only their encoding, and does not apply the edits. */
import { DamageError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { paddedFrameBytes } from '../commit-log/frame.ts';
import type { DecodedEdit } from './edit-codec.ts';
import { ManifestScan } from './manifest-scan.ts';

export interface ManifestEntry extends DecodedEdit {
  /** The position of this frame in the manifest file. Frame 1 holds the initial snapshot of the manifest's contents. */
  readonly frame: number;
  readonly offset: number;
  readonly sizeBytes: number;
  /** The number of bytes of the manifest file that had been synced to disk when this frame was written. */
  readonly syncedBytes: number;
}

/**
 * How a manifest file ends:
 * - `closed`: with the closing frame of a clean shutdown.
 * - `whole`: with any other complete frame.
 * - `torn`: with a partial write, left by a crash.
 * - `damaged`: data that was durable is unreadable.
 */
export type ManifestTailStatus = 'closed' | 'whole' | 'torn' | 'damaged';

export interface ManifestReadResult {
  readonly path: string;
  /** The manifest's file number, or 0 if its header is damaged. */
  readonly number: number;
  readonly fileBytes: number;
  readonly entries: readonly ManifestEntry[];
  readonly endBytes: number;
  readonly end: ManifestTailStatus;
  /** The location and description of the damage, if any. */
  readonly damage?: DamageError;
}

export function readManifest(disk: Disk, path: string): ManifestReadResult {
  const entries: ManifestEntry[] = [];
  let scan: ManifestScan | undefined;
  try {
    scan = new ManifestScan(disk, path);
    for (const place of scan.places) {
      const { offset, frame } = place;
      const sizeBytes = paddedFrameBytes(frame.payloadBytes);
      entries.push({ ...scan.decode(place), frame: frame.batch, offset, sizeBytes, syncedBytes: frame.synced });
    }
    if (scan.damage !== undefined) throw scan.damage;
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    const fileBytes = scan?.fileBytes ?? sizeOf(disk, path);
    return {
      path,
      number: scan?.number ?? 0,
      fileBytes,
      entries,
      endBytes: error.offset,
      end: 'damaged',
      damage: error,
    };
  }
  const { number, fileBytes, endBytes } = scan;
  return { path, number, fileBytes, entries, endBytes, end: endOf(scan) };
}

function endOf(scan: ManifestScan): ManifestTailStatus {
  if (scan.tailBytes > 0) return 'torn';
  return scan.isClosed ? 'closed' : 'whole';
}

function sizeOf(disk: Disk, path: string): number {
  const file = disk.open(path);
  const sizeBytes = file.sizeBytes();
  file.close();
  return sizeBytes;
}
