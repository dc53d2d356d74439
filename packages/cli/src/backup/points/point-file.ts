/**
 * The files of recovery points (`docs/internals/formats/backup.md`). A point's name has its times and its predecessor,
 * so that a listing shows the whole history. Files are never replaced: a write with an unknown outcome, or a second
 * follower, only adds a branch, and each point is right on its own branch.
 *
 * Only its successor names a point, so each point is followed by an empty *receipt*. The newest receipt reveals the
 * loss of the newest points.
 */
import type { CompressedBlock } from '@torc/server/backup/block';
import { type BackupArchive, decodeBlocks, encodeBlocks } from '../archive.ts';
import { BackupError, DamagedBackup } from '../backup-error.ts';
import { BackupPartWriter } from '../backup-part-writer.ts';
import { inParallel } from '../in-parallel.ts';
import { decodeEntries } from '../layer.ts';
import { type BackupPart, type Manifest, sha256Of, type StoreSettings } from '../manifest.ts';
import type { EntryReader } from '../stored-state.ts';
import type { BackupTargetFileInfo } from '../target.ts';
import { sumBy } from '../../sum-by.ts';
import { chunksOf, type EntryChunks, readerOf } from './merge.ts';

const FORMAT_VERSION = 1;
const PART_BYTES: number = 1024 * 1024;
const CHECKSUM_CHARS = 64;

/** It sorts before the points, so that a copy in the order of names has the point of each receipt. */
const RECEIPTS_FOLDER = 'point-receipts';
const FOLDERS = new RegExp(String.raw`^(points-\d{8}T\d\d|${RECEIPTS_FOLDER})$`);
const RECEIPT_FILE = new RegExp(String.raw`^${RECEIPTS_FOLDER}/(\d+)(\.tmp)?$`);
const POINT_FILE = /\/(\d+)-(\d+)-(\d+)-(\d+)\.point$/;
const ANY_FILE = /\/(\d+)-[\d-]+\.(point|data)(\.tmp)?$/;

export const MISSING_NEWEST_ADVICE: string = `to accept the loss, delete the location's folder ${RECEIPTS_FOLDER}`;

/** All are in ms since 1970, by the follower's clock. */
export interface PointTimes {
  /** The point has every write that was acknowledged before this time. It also identifies the point. */
  readonly timeMs: number;
  /** The point has no write that began after this time. */
  readonly takenMs: number;
  /** The point whose state this one changes, or 0 if only a backup can provide its state. */
  readonly previousMs: number;
  /** The time since which no point could be taken, or 0 if this one is on time. */
  readonly gapFromMs: number;
}

export interface ListedPoint extends PointTimes {
  /** With its parts. */
  readonly sizeBytes: number;
}

export interface PointHeader extends Pick<Manifest, 'hints' | 'unreachable'> {
  /** The cursor of each database's feed. */
  readonly cursors: Readonly<Record<string, string>>;
  /** The newest backup on the point's branch that was complete when the point was taken. */
  readonly backup: string | null;
  /** Absent if they are those of the previous point. */
  readonly settings?: StoreSettings | undefined;
}

export interface StoredPoint extends PointHeader {
  /** The parts that hold its first changes. The remaining ones are in the point's own file. */
  readonly parts: readonly BackupPart[];
  changes(): EntryReader;
}

export interface PointListing {
  /** Oldest first. */
  readonly points: readonly ListedPoint[];
  /** All files by the time of their point, also those of points that were never finished. */
  readonly files: ReadonlyMap<number, readonly BackupTargetFileInfo[]>;
  /** The time of the newest point that has been written, if neither it nor a later one exists. */
  readonly missingNewestMs: number | undefined;
  /** The names of the receipts before the newest one, oldest first. */
  readonly outdatedReceipts: readonly string[];
}

export async function listPoints({ target }: BackupArchive): Promise<PointListing> {
  const first = listingOf(await target.list(FOLDERS));
  const { missingNewestMs } = first;
  if (missingNewestMs === undefined) return first;
  // A listing is not atomic, so it can have a new receipt without its point. The next one must have that point.
  const second = listingOf(await target.list(FOLDERS));
  return (second.points.at(-1)?.timeMs ?? 0) < missingNewestMs ? second : { ...second, missingNewestMs: undefined };
}

function listingOf(listed: readonly BackupTargetFileInfo[]): PointListing {
  const all = listed.filter(({ name }) => ANY_FILE.test(name));
  const files = Map.groupBy(all, ({ name }) => Number(ANY_FILE.exec(name)?.[1]));
  const points = all.flatMap(({ name }): ListedPoint[] => {
    const [, timeMs, takenMs = 0, previousMs = 0, gapFromMs = 0] = POINT_FILE.exec(name)?.map(Number) ?? [];
    if (timeMs === undefined) return [];
    const sizeBytes = sumBy(files.get(timeMs) ?? [], (file) => file.sizeBytes);
    return [{ timeMs, takenMs, previousMs, gapFromMs, sizeBytes }];
  });
  points.sort((a, b) => a.timeMs - b.timeMs);
  const timeOf = (receipt: string): number => Number(RECEIPT_FILE.exec(receipt)?.[1]);
  const receipts = listed.flatMap(({ name }) => (RECEIPT_FILE.test(name) ? [name] : []));
  receipts.sort((a, b) => timeOf(a) - timeOf(b));
  const newestMs = timeOf(receipts.pop() ?? '');
  const missingNewestMs = newestMs > (points.at(-1)?.timeMs ?? 0) ? newestMs : undefined;
  return { points, files, missingNewestMs, outdatedReceipts: receipts };
}

/** Returns the size of the point's files, once they and its receipt are durable. */
export async function writePoint(
  archive: BackupArchive,
  times: PointTimes,
  header: PointHeader,
  changes: EntryReader | undefined,
): Promise<number> {
  const partNames: string[] = [];
  const nextName = (): string => {
    partNames.push(`${folderOf(times)}/${times.timeMs}-${partNames.length + 1}.data`);
    return partNames.at(-1) as string;
  };
  const writer = new BackupPartWriter(archive, nextName, PART_BYTES);
  let rest: CompressedBlock[];
  let parts: BackupPart[];
  try {
    for await (const entries of changes === undefined ? [] : chunksOf(changes)) {
      for (const { bytes } of entries) writer.buffer.raw(bytes);
      await writer.endPartIfFull();
    }
    [rest, parts] = [writer.takeRest(), await writer.finish()];
  } catch (error) {
    // Each retry would otherwise leave more parts, on a disk that may be full. Pruning deletes any that remain.
    await writer.settle();
    await Promise.allSettled([inParallel(partNames, 8, (part) => archive.target.delete(part))]);
    throw error;
  }
  const name = pointFileName(times);
  const lines = Buffer.from(`torc point ${FORMAT_VERSION}\n${JSON.stringify({ name, ...header, parts })}\n`);
  const body = [lines, ...encodeBlocks(rest)];
  await archive.target.put(name, [...body, Buffer.from(sha256Of(...body))]);
  await archive.target.put(`${RECEIPTS_FOLDER}/${times.timeMs}`, []);
  return sumBy(body, ({ length }) => length) + sumBy(parts, ({ sizeBytes }) => sizeBytes);
}

/** Rejects with a `DamagedBackup` if the point's own file is missing or damaged. */
export async function readPoint(archive: BackupArchive, times: PointTimes): Promise<StoredPoint> {
  const name = pointFileName(times);
  const [bytes, path] = [await archive.get(name), archive.pathOf(name)];
  const file = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const body = file.subarray(0, -CHECKSUM_CHARS);
  if (sha256Of(body) !== file.toString('latin1', body.length))
    throw new DamagedBackup(`${path} is damaged: its checksum does not match`);
  const jsonAt = body.indexOf('\n') + 1;
  if (body.toString('latin1', 0, jsonAt) !== `torc point ${FORMAT_VERSION}\n`)
    throw new BackupError(`${path} has a format that this release cannot read: use a newer one`);
  const restAt = body.indexOf('\n', jsonAt) + 1;
  const header = JSON.parse(body.toString('utf8', jsonAt, restAt)) as Omit<StoredPoint, 'changes'> & { name: string };
  if (header.name !== name) throw new DamagedBackup(`${path} is a copy of ${header.name}`);
  async function* chunks(): EntryChunks {
    yield* entriesOfParts(archive, header.parts);
    yield* decodeEntries(path, decodeBlocks(path, body.subarray(restAt)));
  }
  return { ...header, changes: () => readerOf(chunks()) };
}

export async function* entriesOfParts(archive: BackupArchive, parts: readonly BackupPart[]): EntryChunks {
  for (const part of parts) yield* decodeEntries(archive.pathOf(part.name), await archive.read(part));
}

export function pointFileName(times: PointTimes): string {
  return `${folderOf(times)}/${times.timeMs}-${times.takenMs}-${times.previousMs}-${times.gapFromMs}.point`;
}

function folderOf({ timeMs }: PointTimes): string {
  return `points-${new Date(timeMs).toISOString().slice(0, 13).replaceAll('-', '')}`;
}
