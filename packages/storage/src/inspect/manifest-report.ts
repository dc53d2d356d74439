/** Inspects a manifest offline. Reports its edits, the resulting contents, and how the file ends. */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { manifestName } from '../commit-log/names.ts';
import { compareKeys } from '../key.ts';
import { applyEdit, emptyManifestContents } from '../manifest/contents.ts';
import type { ManifestContents, ManifestTable } from '../manifest/edit.ts';
import { readManifest, type ManifestReadResult } from '../manifest/read-manifest.ts';
import { MAX_LOG_FILE_BYTES, errorDetailWithOffset, fileSizeOf } from './files.ts';

export interface SortedRunReport {
  readonly rank: number;
  /** The tables of this sorted run, in key order. */
  readonly tables: readonly ManifestTable[];
}

export interface ManifestReport {
  readonly path: string;
  readonly number: number;
  /** Why the manifest cannot be read at all. */
  readonly problem?: string;
  readonly reading?: ManifestReadResult;
  /** The result of applying the edits, up to the first that is corrupt or cannot be applied. */
  readonly contents?: ManifestContents;
  /** Set if one of the manifest's edits is inconsistent with the edits before it. Describes the inconsistency. */
  readonly misfit?: string;
  /** The manifest's tables, grouped into sorted runs, newest run first. */
  readonly runs: readonly SortedRunReport[];
}

export function inspectManifest(disk: Disk, number: number): ManifestReport {
  const path = manifestName(number);
  try {
    const sizeBytes = fileSizeOf(disk, path) ?? 0;
    if (sizeBytes > MAX_LOG_FILE_BYTES)
      throw new DamageError(path, 0, `${sizeBytes} bytes is too large for a manifest`);
    const reading = readManifest(disk, path);
    const replayed = replay(reading);
    return { path, number, reading, ...replayed, runs: sortedRunsOf(replayed.contents) };
  } catch (error) {
    if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
    return { path, number, problem: errorDetailWithOffset(error), runs: [] };
  }
}

function replay({ path, entries }: ManifestReadResult): Pick<ManifestReport, 'contents' | 'misfit'> {
  const [snapshot] = entries;
  if (snapshot?.hashKeys === undefined) return {};
  let contents = emptyManifestContents(snapshot.hashKeys);
  for (const { edit, offset } of entries) {
    try {
      contents = applyEdit(contents, edit, (detail) => new DamageError(path, offset, detail));
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      return { contents, misfit: error.message };
    }
  }
  return { contents };
}

/** Groups the tables into runs by rank: newest run first, and each run in key order. */
export function sortedRunsOf(contents: ManifestContents | undefined): SortedRunReport[] {
  const byRank = Map.groupBy(contents?.tables.values() ?? [], ({ rank }) => rank);
  return [...byRank]
    .sort(([a], [b]) => b - a)
    .map(([rank, tables]) => ({ rank, tables: tables.sort((a, b) => compareKeys(a.meta.firstKey, b.meta.firstKey)) }));
}
