/**
 * Opens the tables in the manifest. Startup fails if one is missing or cannot be opened. In salvage mode, startup
 * instead reports the table and continues without it, preserving its file under another name before the new manifest is
 * written.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import type { StartupDamagePolicy } from '../commit-log/salvage.ts';
import { applyEdit } from '../manifest/contents.ts';
import type { ManifestContents } from '../manifest/edit.ts';
import { summaryNumbers, tableName } from '../sstable/names.ts';
import type { VersionSet } from './version-set.ts';

/**
 * Opens the tables that the manifest lists. Returns the manifest contents without the unreadable tables that salvage
 * mode skipped, or the same object if none was skipped.
 */
export function openTables(
  disk: Disk,
  contents: ManifestContents,
  versionSet: VersionSet,
  policy: StartupDamagePolicy,
): ManifestContents {
  const lost: number[] = [];
  for (const { meta } of contents.tables.values()) {
    const { number, fileBytes, entries } = meta;
    const damage = damageOf(versionSet, number);
    if (damage === undefined) continue;
    const detail = `${damage.message}; all ${entries} entries of this table are skipped`;
    policy.handle(damage, { path: damage.path, fromBytes: 0, toBytes: fileBytes, firstBatch: 0, detail });
    lost.push(number);
  }
  if (lost.length > 0) preserveDamagedTables(disk, lost);
  const kept = lost.length === 0 ? contents : applyEdit(contents, { removed: lost });
  versionSet.install(kept.tables.values());
  for (const number of summaryNumbers(disk.list(''))) {
    const table = versionSet.table(number);
    if (table !== undefined) table.mayHaveSummaryFile = true;
  }
  return kept;
}

function damageOf(versionSet: VersionSet, number: number): DamageError | undefined {
  try {
    versionSet.prepare(number);
    return undefined;
  } catch (error) {
    if (error instanceof DamageError) return error;
    if (!(error instanceof DiskError) || error.code !== 'missing') throw error;
    return new DamageError(tableName(number), 0, 'the table is in the manifest, but its file is missing');
  }
}

function preserveDamagedTables(disk: Disk, numbers: readonly number[]): void {
  const names = disk.list('');
  for (const name of numbers.map(tableName)) {
    if (names.includes(name) && !names.includes(`salvaged-${name}`)) disk.link(name, `salvaged-${name}`);
  }
  disk.syncDirectory('');
}
