/**
 * Checks a data directory without writing to it: the manifest, every record of every table in it, and every log
 * segment. It runs the engine's own recovery code, so damage that would prevent startup is reported as an error. Normal
 * leftovers of a crash are reported as notes.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import type { Disk } from '@torc/base/ports/disk';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import type { CleanShutdownMarker } from '../commit-log/clean-shutdown-marker.ts';
import type { EntrySink } from '../commit-log/entry.ts';
import {
  checkpointName,
  checkpointNumbers,
  logSegmentFileName,
  logSegmentNumbers,
  manifestName,
  manifestNumbers,
} from '../commit-log/names.ts';
import { LogRecovery } from '../commit-log/recovery.ts';
import { StartupDamagePolicy, type SkippedDamagedRegion } from '../commit-log/salvage.ts';
import { readCheckpoint } from '../legacy/checkpoint-reader.ts';
import type { ManifestContents } from '../manifest/edit.ts';
import { recoverManifest } from '../manifest/manifest-recovery.ts';
import { describeMissingManifest } from '../manifest/missing-manifest.ts';
import { tableNumbers } from '../sstable/names.ts';
import { errorDetail, listFiles, type FileReport } from './files.ts';
import { Findings, type FindingKind, type Finding } from './findings.ts';
import { TablesFsck } from './fsck-tables.ts';
import { inspectLog } from './log-report.ts';
import { WriteDiscardingDisk } from './write-discarding-disk.ts';

export interface FsckReport {
  readonly errors: readonly Finding[];
  readonly warnings: readonly Finding[];
  readonly notes: readonly Finding[];
  readonly checked: FsckCounts;
}

export interface FsckCounts {
  readonly bytes: number;
  readonly tables: number;
  readonly blocks: number;
  /** Total number of entries in the tables that were checked. */
  readonly entries: number;
  readonly segments: number;
  readonly batches: number;
}

/** Called periodically with the bytes checked so far and the total. */
export type FsckProgress = (doneBytes: number, totalBytes: number) => void;

export function fsckDirectory(disk: Disk, compressor: Compressor, progress: FsckProgress = () => {}): FsckReport {
  return new Fsck(disk, compressor, progress).run();
}

/** Recovery needs random numbers only for the files that it writes, which fsck discards. */
const NO_RANDOM: Random = { uint32: () => 0, below: () => 0, fraction: () => 0, fork: () => NO_RANDOM };

const NO_SINK: EntrySink = { record: () => {}, patch: () => {}, copy: () => {}, state: () => {} };

class Fsck {
  readonly #disk: Disk;
  readonly #findings = new Findings();
  readonly #files: readonly FileReport[];
  readonly #names: readonly string[];
  readonly #tables: TablesFsck;
  readonly #progress: FsckProgress;
  readonly #totalBytes: number;
  #doneBytes = 0;
  /** Maps the path of each segment that could not be opened to the reason. */
  readonly #unreadableSegments = new Map<string, string>();
  #segments = 0;
  #batches = 0;

  constructor(disk: Disk, compressor: Compressor, progress: FsckProgress) {
    this.#disk = new WriteDiscardingDisk(disk);
    this.#progress = progress;
    this.#files = listFiles(disk);
    this.#names = this.#files.map(({ path }) => path);
    const read = this.#files.filter(({ kind }) => kind === 'manifest' || kind === 'table' || kind === 'log');
    this.#totalBytes = read.reduce((sum, { bytes = 0 }) => sum + bytes, 0);
    this.#tables = new TablesFsck(this.#disk, compressor, this.#findings, (bytes) => this.#reportProgress(bytes));
  }

  run(): FsckReport {
    const contents = this.#checkManifest();
    this.#tables.check(tableNumbers(this.#names), contents);
    this.#checkLog(contents);
    this.#reportOtherFiles();
    const findings = this.#findings;
    return {
      errors: findings.of('error'),
      warnings: findings.of('warning'),
      notes: findings.of('note'),
      checked: {
        bytes: this.#doneBytes,
        ...this.#tables.checked,
        segments: this.#segments,
        batches: this.#batches,
      },
    };
  }

  /** Returns the manifest's contents, or `undefined` if it is missing or damaged. */
  #checkManifest(): ManifestContents | undefined {
    const numbers = manifestNumbers(this.#names);
    const newest = numbers.at(-1);
    if (newest === undefined) {
      this.#reportNoManifest();
      return undefined;
    }
    for (const number of numbers.slice(0, -1)) {
      this.#findings.add('orphan', { path: manifestName(number) }, 'replaced by a newer manifest');
    }
    const path = manifestName(newest);
    this.#reportProgress(this.#bytesOf(path));
    const policy = new StartupDamagePolicy(true);
    const contents = this.#guarded('manifestDamaged', path, policy, () => {
      const recovered = recoverManifest(this.#ports(), policy);
      const { cutBytes } = recovered;
      if (cutBytes > 0) this.#findings.add('tornTail', { path }, `${cutBytes} bytes follow the last complete edit`);
      return recovered.contents;
    });
    // If recovery had to skip damaged frames or fall back to an older manifest, discard the recovered contents. They
    // might not list the right tables.
    return policy.gaps.length > 0 ? undefined : contents;
  }

  #reportNoManifest(): void {
    const has = (kind: FileReport['kind']): boolean => this.#files.some((file) => file.kind === kind);
    const missing = describeMissingManifest(this.#disk, this.#names);
    if (missing !== undefined) this.#findings.add('manifestMissing', { path: 'manifest' }, missing);
    else if (has('log') || has('checkpoint')) this.#findings.add('oldFormat', { path: '' }, 'no manifest');
    else this.#findings.add('empty', { path: '' }, 'no manifest, tables or log');
  }

  #checkLog(contents: ManifestContents | undefined): void {
    const numbers = logSegmentNumbers(this.#names);
    const floor = contents?.logFloor ?? this.#floorWithoutManifest(numbers);
    for (const number of numbers) {
      if (number >= floor) continue;
      this.#findings.add(
        'orphan',
        { path: logSegmentFileName(number) },
        `already flushed: recovery starts at segment ${floor}`,
      );
    }
    for (const number of numbers)
      if (number >= floor) this.#checkEntries(number, number === numbers.at(-1), contents?.cleanEnd);
    const policy = new StartupDamagePolicy(true);
    const last = logSegmentFileName(numbers.at(-1) ?? floor);
    this.#guarded('logDamaged', last, policy, () => {
      const recovered = new LogRecovery(this.#ports(), policy, NO_SINK).run(floor, contents?.cleanEnd);
      // Subtract the new segment that recovery creates and counts. In fsck, that segment is never written to disk.
      this.#segments = recovered.segments - 1;
      this.#batches = recovered.batches;
      const { cutBytes } = recovered;
      if (cutBytes > 0)
        this.#findings.add('tornTail', { path: last }, `${cutBytes} bytes follow the last complete frame`);
    });
    for (const [path, problem] of this.#unreadableSegments) {
      // Report the segment that could not be opened, unless log recovery has already reported an error for it.
      if (!this.#findings.has('error', path)) this.#findings.add('logDamaged', { path }, problem);
    }
  }

  /**
   * Returns the first log segment to check if there is no usable manifest. If a legacy checkpoint file exists, that is
   * the first segment it does not cover.
   */
  #floorWithoutManifest(numbers: readonly number[]): number {
    const image = manifestNumbers(this.#names).length === 0 ? checkpointNumbers(this.#names).at(-1) : undefined;
    if (image === undefined) {
      const isNew = this.#files.some(({ kind }) => kind === 'table' || kind === 'manifest');
      return isNew ? (numbers[0] ?? 0) : 0;
    }
    const policy = new StartupDamagePolicy(true);
    const path = checkpointName(image);
    this.#guarded('logDamaged', path, policy, () => readCheckpoint(this.#disk, image, policy, NO_SINK));
    return image;
  }

  /** Checks that the records in a log segment can be decoded. Log recovery does not verify that. */
  #checkEntries(number: number, isLast: boolean, cleanEnd: CleanShutdownMarker | undefined): void {
    const { path, malformed, end, fileBytes, problem } = inspectLog(this.#disk, number, {
      entries: 0,
      cleanEnd,
    });
    this.#reportProgress(fileBytes);
    if (problem !== undefined) this.#unreadableSegments.set(path, problem);
    for (const { offset, detail } of malformed) this.#findings.add('entryMalformed', { path, offset }, detail);
    if (isLast && (end === 'whole' || end === 'torn')) {
      this.#findings.add('notClosed', { path }, 'no record of a clean shutdown');
    }
  }

  #reportOtherFiles(): void {
    for (const { path, kind } of this.#files) {
      if (kind === 'temporary') this.#findings.add('orphan', { path }, 'unfinished temporary file');
      if (kind === 'salvaged') this.#findings.add('keptAside', { path }, 'damaged file kept by a salvage');
      if (kind === 'copies') this.#findings.add('savedCopies', { path }, 'saved copies were not checked');
      if (kind === 'unknown') this.#findings.add('unknownFile', { path }, 'unrecognized file name');
    }
  }

  #addGaps(kind: FindingKind, gaps: readonly SkippedDamagedRegion[]): void {
    for (const { path, fromBytes, toBytes, firstBatch, lastBatch, detail } of gaps) {
      const batches =
        firstBatch > 0 ? `; from batch ${firstBatch} ${lastBatch === undefined ? 'on' : `to ${lastBatch}`}` : '';
      const bytes = toBytes > fromBytes ? `; bytes ${fromBytes} to ${toBytes}` : '';
      this.#findings.add(kind, { path, offset: fromBytes }, `${detail}${bytes}${batches}`);
    }
  }

  /**
   * Runs `work`, a manifest or log recovery in salvage mode. The damaged regions that it skips, and any error that it
   * throws, are reported as findings.
   */
  #guarded<T>(kind: FindingKind, path: string, policy: StartupDamagePolicy, work: () => T): T | undefined {
    try {
      return work();
    } catch (error) {
      if (error instanceof DiskError) this.#findings.add('unreadable', { path }, errorDetail(error));
      else if (!(error instanceof DamageError)) throw error;
      else if (policy.gaps.length === 0) this.#findings.add(kind, error, errorDetail(error));
      return undefined;
    } finally {
      this.#addGaps(kind, policy.gaps);
    }
  }

  #ports(): { disk: Disk; random: Random; probe: typeof NO_OP_PROBE } {
    return { disk: this.#disk, random: NO_RANDOM, probe: NO_OP_PROBE };
  }

  #bytesOf(path: string): number {
    return this.#files.find((file) => file.path === path)?.bytes ?? 0;
  }

  #reportProgress(bytes: number): void {
    this.#doneBytes += bytes;
    this.#progress(this.#doneBytes, this.#totalBytes);
  }
}
