/**
 * A checkpoint is a subdirectory of the data directory. It has its own manifest, and hard links to the tables and
 * completed log segments. Those files never change.
 *
 * The manifest is written last, so a checkpoint interrupted by a crash has no manifest and cannot be opened.
 *
 * A checkpoint's manifest has file number 1 and records a clean shutdown. That combination never occurs in a directory
 * that a node has run in, because a real clean shutdown writes a new manifest with a higher number. A restored
 * checkpoint can therefore be recognized until it is first opened.
 */
import { readU32 } from '@torc/base/bytes';
import { DamageError, DiskError, fallbackOn, Refusal } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import type { CleanShutdownMarker } from '../commit-log/clean-shutdown-marker.ts';
import { FILE_HEADER_BYTES, FRAME_TYPE_CLEAN_SHUTDOWN, FRAME_HEADER_BYTES, sealFrame } from '../commit-log/frame.ts';
import type { LogFilePorts } from '../commit-log/log-file.ts';
import { readFileHeader } from '../commit-log/log-reader.ts';
import {
  CHECKPOINT_MANIFEST,
  logSegmentFileName,
  logSegmentNumbers,
  manifestName,
  manifestNumbers,
} from '../commit-log/names.ts';
import { StartupDamagePolicy } from '../commit-log/salvage.ts';
import { readFileRange, writeNewFile } from '../file-access.ts';
import { withShutdownMarker } from '../manifest/contents.ts';
import { type Manifest, writeSnapshotManifest } from '../manifest/manifest.ts';
import { recoverManifest } from '../manifest/manifest-recovery.ts';
import { tableName } from '../sstable/names.ts';

export const CHECKPOINTS_DIRECTORY = 'checkpoints';

export interface CheckpointReport {
  /** The checkpoint's directory, relative to the data directory. */
  readonly path: string;
  readonly tables: number;
  readonly segments: number;
}

/**
 * Writes a checkpoint of the data directory. `segment` is the number of the active log segment. All data for the
 * checkpoint must already be in older segments or in tables.
 *
 * `otherFiles` names additional files to hard-link into the checkpoint, if they exist. They must be at the top level of
 * the data directory, and must never be modified in place.
 */
export async function writeCheckpoint(
  ports: LogFilePorts,
  name: string,
  { contents, version }: Pick<Manifest, 'contents' | 'version'>,
  segment: number,
  otherFiles: readonly string[],
): Promise<CheckpointReport> {
  const { disk } = ports;
  requireName(name);
  const path = `${CHECKPOINTS_DIRECTORY}/${name}`;
  disk.makeDirectory(CHECKPOINTS_DIRECTORY);
  if (disk.list(CHECKPOINTS_DIRECTORY).includes(name))
    throw new DiskError('exists', path, 'a checkpoint with this name already exists');
  disk.makeDirectory(path);
  // Create all links synchronously, so that no file can be deleted in between.
  for (const number of contents.tables.keys()) disk.link(tableName(number), `${path}/${tableName(number)}`);
  const segments = logSegmentNumbers(disk.list('')).filter((number) => number >= contents.logFloor && number < segment);
  for (const number of segments) disk.link(logSegmentFileName(number), `${path}/${logSegmentFileName(number)}`);
  for (const file of disk.list('')) if (otherFiles.includes(file)) disk.link(file, `${path}/${file}`);
  const cleanEnd = writeLastSegment(disk, segment, `${path}/${logSegmentFileName(segment)}`);
  disk.syncDirectory(path);
  disk.syncDirectory(CHECKPOINTS_DIRECTORY);
  disk.syncDirectory('');
  await writeSnapshotManifest(
    ports,
    `${path}/${manifestName(CHECKPOINT_MANIFEST)}`,
    withShutdownMarker(contents, cleanEnd),
    version,
  );
  disk.syncDirectory(path);
  ports.probe.reached('checkpoint-written');
  return { path, tables: contents.tables.size, segments: segments.length };
}

/** Whether the directory is a checkpoint, or a copy of one, that no engine has opened yet. Writes nothing. */
export function isCheckpoint(ports: LogFilePorts): boolean {
  if (manifestNumbers(ports.disk.list('')).at(-1) !== CHECKPOINT_MANIFEST) return false;
  const cleanEndOf = (): unknown => recoverManifest(ports, new StartupDamagePolicy(false)).contents.cleanEnd;
  // If the manifest is damaged, report that this is not a checkpoint. The damage itself is reported later, when the
  // engine opens the directory.
  return fallbackOn([DamageError], undefined, cleanEndOf) !== undefined;
}

/**
 * Writes the checkpoint's final log segment, which has only a header and a closing frame, as after a clean shutdown.
 * This ensures that the first log segment named by the manifest exists, and that a truncated copy is detected.
 */
function writeLastSegment(disk: Disk, segment: number, to: string): CleanShutdownMarker {
  const { seed, firstBatch } = readFileHeader(disk, logSegmentFileName(segment), 'log');
  const bytes = new Uint8Array(FILE_HEADER_BYTES + FRAME_HEADER_BYTES);
  bytes.set(readFileRange(disk, logSegmentFileName(segment), 0, FILE_HEADER_BYTES));
  const fields = {
    type: FRAME_TYPE_CLEAN_SHUTDOWN,
    batch: firstBatch,
    entries: 0,
    payloadBytes: 0,
    synced: FILE_HEADER_BYTES,
  };
  sealFrame(bytes, FILE_HEADER_BYTES, fields, seed);
  writeNewFile(disk, to, bytes);
  return { segment, endBytes: bytes.length, nextBatch: firstBatch, checksum: readU32(bytes, FILE_HEADER_BYTES) };
}

function requireName(name: string): void {
  if (/^[A-Za-z0-9_][A-Za-z0-9._-]{0,63}$/.test(name)) return;
  throw new Refusal('bad-name', 'a checkpoint name must be 1 to 64 letters, digits, dots, dashes or underscores');
}
