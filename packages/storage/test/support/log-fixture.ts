/** Helpers that run the commit log without an engine, and that inspect and corrupt its files. */
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import { asciiBytes, dataViewOf } from '@torc/base/bytes';
import type { SimDisk } from '@torc/sim/disk/disk';
import { CommitLog, type BatchOutcomeListener, type LogPorts } from '../../src/commit-log/commit-log.ts';
import {
  ENTRY_HEADER_BYTES,
  ENTRY_TYPE_FULL_RECORD,
  KEY_COUNT_UNCHANGED,
  writeEntryHeader,
  type EntrySink,
} from '../../src/commit-log/entry.ts';
import { FRAME_TYPE_ENTRIES, FRAME_HEADER_BYTES, paddedFrameBytes, sealFrame } from '../../src/commit-log/frame.ts';
import { LogReader, readWholeFile, walkFrames } from '../../src/commit-log/log-reader.ts';
import { LogRecovery, type RecoveredLog } from '../../src/commit-log/recovery.ts';
import { StartupDamagePolicy, type SkippedDamagedRegion } from '../../src/commit-log/salvage.ts';
import { RecordingListener, World } from './world.ts';

/** Collects the entries replayed by a recovery, as `key=record` lines. */
export class CollectingSink implements EntrySink {
  readonly lines: string[] = [];

  patch(): void {
    throw new Error('these tests write no patches');
  }

  copy(): void {
    throw new Error('these tests write no copies');
  }

  record(_change: number, bytes: Uint8Array, keyStart: number, recordStart: number, recordEnd: number): void {
    this.lines.push(`${text(bytes.subarray(keyStart, recordStart))}=${text(bytes.subarray(recordStart, recordEnd))}`);
  }

  state(name: number, value: number): void {
    this.lines.push(`state ${name}=${value}`);
  }
}

export interface OpenLog {
  readonly log: CommitLog;
  readonly recovered: RecoveredLog;
  readonly lines: readonly string[];
  readonly gaps: readonly SkippedDamagedRegion[];
}

export interface LogOptions {
  readonly segmentBytes?: number;
  readonly largeBatchBytes?: number;
  readonly aheadBytes?: number;
  readonly salvage?: boolean;
  readonly listener?: BatchOutcomeListener;
  readonly ports?: LogPorts;
}

export function openLog(world: World, options: LogOptions = {}): OpenLog {
  const {
    segmentBytes = 1 << 20,
    largeBatchBytes = 1 << 23,
    aheadBytes = 0,
    salvage = false,
    listener = new RecordingListener(),
    ports = world.ports(),
  } = options;
  const sink = new CollectingSink();
  const policy = new StartupDamagePolicy(salvage);
  const recovered = new LogRecovery(ports, policy, sink).run(0);
  const sizes = { segmentBytes, largeBatchBytes, aheadBytes };
  const log = new CommitLog(ports, sizes, recovered.file, recovered.nextBatch, listener);
  return { log, recovered, lines: sink.lines, gaps: policy.gaps };
}

/** Appends `key=record`. */
export function append(log: CommitLog, line: string): void {
  const at = line.indexOf('=');
  const bytes = asciiBytes(line.slice(0, at) + line.slice(at + 1));
  log.append(KEY_COUNT_UNCHANGED, dataViewOf(bytes), 0, at, bytes.length);
}

/** Appends each line as a separate batch, and syncs it. */
export function appendEach(log: CommitLog, lines: readonly string[]): void {
  for (const line of lines) {
    append(log, line);
    log.commitNow();
  }
}

/** Returns the start offset of each frame in a segment, followed by the end offset of the last frame. */
export function frameOffsets(disk: Disk, path: string): number[] {
  const reader = LogReader.open(disk, path, 'log');
  const offsets: number[] = [];
  const { endBytes } = walkFrames(reader, reader.bytes.length, (offset) => void offsets.push(offset));
  return [...offsets, endBytes];
}

export function readFileBytes(disk: Disk, path: string): Uint8Array {
  return readWholeFile(disk, path);
}

/** Modifies a file directly on the disk, and syncs it. */
export function tamper(disk: SimDisk, path: string, change: (file: DiskFile) => void): void {
  const file = disk.open(path);
  change(file);
  file.syncNow();
  file.close();
}

export function overwrite(disk: SimDisk, path: string, offset: number, bytes: Uint8Array): void {
  if (bytes.length > 0) tamper(disk, path, (file) => void file.writeNow(bytes, 0, bytes.length, offset));
}

/** Builds a frame with one entry, and with a checksum that is valid for the log file at `path`. */
export function forgeFrame(
  disk: Disk,
  path: string,
  { batch, synced, line }: { readonly batch: number; readonly synced: number; readonly line: string },
): Uint8Array {
  const { seed } = LogReader.open(disk, path, 'log').header;
  const at = line.indexOf('=');
  const raw = asciiBytes(line.slice(0, at) + line.slice(at + 1));
  const payloadBytes = ENTRY_HEADER_BYTES + raw.length;
  const bytes = new Uint8Array(paddedFrameBytes(payloadBytes));
  writeEntryHeader(bytes, FRAME_HEADER_BYTES, ENTRY_TYPE_FULL_RECORD, KEY_COUNT_UNCHANGED, at, raw.length - at);
  bytes.set(raw, FRAME_HEADER_BYTES + ENTRY_HEADER_BYTES);
  sealFrame(bytes, 0, { type: FRAME_TYPE_ENTRIES, batch, entries: 1, payloadBytes, synced }, seed);
  return bytes;
}

function text(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('latin1');
}
