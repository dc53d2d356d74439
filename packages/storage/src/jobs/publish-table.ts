/** Renames finished tables to their final names and syncs the directory. Only then may the manifest record them. */
import type { Disk } from '@torc/base/ports/disk';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { TEMPORARY_SUFFIX } from '../commit-log/names.ts';
import { tableName } from '../sstable/names.ts';

export function temporaryTableName(number: number): string {
  return tableName(number) + TEMPORARY_SUFFIX;
}

export function publishTables(disk: Disk, probe: TestInstrumentationProbe, numbers: readonly number[]): void {
  for (const number of numbers) disk.rename(temporaryTableName(number), tableName(number));
  if (!probe.planted('table-directory-not-synced')) disk.syncDirectory('');
}
