/** The description of a backup that `torc backup` prints. The field names are public. */
import { sumBy } from '../sum-by.ts';
import { countWithNounText, renderTable, sizeCell, type TableRow } from '../table.ts';
import type { BackupArchive } from './archive.ts';
import { DamagedBackup } from './backup-error.ts';
import { type Manifest, backupPartsOf } from './manifest.ts';
import type { CoveredRange, PointHistory } from './points/history.ts';
import { MISSING_NEWEST_ADVICE } from './points/point-file.ts';
import type { RestoreReport } from './restore.ts';
import { storeIdText } from './store-id.ts';
import { spanText, timeText } from './times.ts';

export interface BackupSummary
  extends Pick<Manifest, 'id' | 'base' | 'startedMs' | 'finishedMs' | 'hints' | 'unreachable'> {
  /** The id of the store that was backed up. */
  readonly store: string;
  readonly keys: number;
  /** The uncompressed size of the keys and values. */
  readonly dataBytes: number;
  /** The size of the files that this backup added. */
  readonly addedBytes: number;
}

export type ListedBackup = ({ state: 'complete' } & BackupSummary) | { state: 'unfinished' | 'damaged'; id: string };

export function backupSummaryOf({
  id,
  base,
  storeId,
  startedMs,
  finishedMs,
  hints,
  unreachable,
  databases,
  shares,
}: Manifest): BackupSummary {
  const added = backupPartsOf(shares).filter(({ name }) => name.startsWith(`${id}/`));
  return {
    id,
    base,
    store: storeIdText(storeId),
    startedMs,
    finishedMs,
    keys: sumBy(databases, ({ keys }) => keys),
    dataBytes: sumBy(shares, ({ dataBytes }) => dataBytes),
    addedBytes: sumBy(added, ({ sizeBytes }) => sizeBytes),
    hints,
    unreachable,
  };
}

/** Lists the backups, oldest first. It reads only their manifests. */
export async function listBackups(archive: BackupArchive): Promise<ListedBackup[]> {
  const folders = await archive.folders();
  const newest = folders.findLast(({ state }) => state !== 'unfinished');
  const listed: ListedBackup[] = [];
  for (const { id, state } of folders) {
    try {
      if (state === 'unfinished') listed.push({ id, state });
      else if (state === 'complete' || id === newest?.id) {
        listed.push({ ...backupSummaryOf(await archive.manifest(id)), state: 'complete' });
      }
    } catch (error) {
      if (!(error instanceof DamagedBackup)) throw error;
      listed.push({ id, state: 'damaged' });
    }
  }
  return listed;
}

export function backupListText(listed: readonly ListedBackup[]): string {
  const rows = listed.map((one) => {
    const summary = one.state === 'complete' ? one : undefined;
    return {
      ID: one.id,
      STATE: Object.keys(summary?.hints ?? {}).length > 0 ? 'lacks hints' : one.state,
      KEYS: summary?.keys,
      DATA: sizeCell(summary?.dataBytes),
      ADDED: sizeCell(summary?.addedBytes),
      'BASED ON': summary?.base ?? '-',
      STORE: summary?.store ?? '-',
    };
  });
  return renderTable(rows);
}

export function coveredRangesText(
  { points, restorable, ranges, missingNewestMs }: PointHistory,
  nowMs: number,
): string {
  const row = (state: string, fromMs: number, toMs: number, range?: CoveredRange): TableRow => ({
    'RECOVERY POINTS': state,
    FROM: timeText(fromMs),
    TO: timeText(toMs),
    LENGTH: spanText(toMs - fromMs),
    POINTS: range?.points,
    SIZE: sizeCell(range?.sizeBytes),
  });
  const rows = ranges.flatMap((range, index) => [
    ...(index === 0 ? [] : [row('not covered', (ranges[index - 1] as CoveredRange).toMs, range.fromMs)]),
    row('covered', range.fromMs, range.toMs, range),
  ]);
  const last = ranges.at(-1);
  const pendingCount = points.filter(({ timeMs }) => timeMs > (restorable.at(-1)?.timeMs ?? 0)).length;
  const ends: string[] = [];
  if (pendingCount > 0)
    ends.push(
      `not covered: the newest ${countWithNounText(pendingCount, 'recovery point')}, whose backup or an earlier point is unfinished or missing`,
    );
  if (missingNewestMs !== undefined)
    ends.push(
      `not covered: the newest recovery points are missing, up to ${timeText(missingNewestMs)}`,
      MISSING_NEWEST_ADVICE,
    );
  if (ends.length === 0)
    ends.push(
      `the newest recovery point is ${spanText(nowMs - (last?.toMs ?? 0))} old; none is added while nothing changes`,
    );
  return [...(last === undefined ? [] : [renderTable(rows).trimEnd()]), ...ends].join('\n');
}

/** `name` is that of the restored state. */
export function restoreReportText(name: string, report: RestoreReport, isDryRun: boolean): string {
  const { keys, writtenKeys, keptKeys, uncertainKeys, expiredKeys, addedUsers, omittedUsers, problems } = report;
  const [restored, wrote, kept, added, skipped] = isDryRun
    ? ['would restore', 'write', 'keep', 'would add', 'skip']
    : ['restored', 'wrote', 'kept', 'added', 'skipped'];
  const counts = [
    writtenKeys === null
      ? `wrote or kept ${countWithNounText(keys - expiredKeys, 'key')}`
      : `${wrote} ${countWithNounText(writtenKeys, 'key')}`,
    ...(keptKeys ? [`${kept} ${countWithNounText(keptKeys, 'existing key')}`] : []),
    ...(uncertainKeys > 0 ? [`wrote or kept ${countWithNounText(uncertainKeys, 'key')} whose reply was lost`] : []),
    ...(expiredKeys > 0 ? [`${skipped} ${countWithNounText(expiredKeys, 'expired key')}`] : []),
  ];
  const own = Object.entries(report.kept).filter(([, names]) => names.length > 0);
  return [
    problems.length === 0
      ? `${restored} ${name}: ${counts.join(', ')}`
      : `the restore of ${name} is incomplete; --resume adds the missing keys`,
    ...own.map(([what, names]) => `${isDryRun ? 'would keep' : kept} the target's own ${what}: ${names.join(', ')}`),
    ...(addedUsers.length > 0 ? [`${added} the users: ${addedUsers.join(', ')}`] : []),
    ...(omittedUsers.length > 0
      ? [`the target has keys, so these users are added only with --users: ${omittedUsers.join(', ')}`]
      : []),
  ].join('\n');
}

/** Describes the acknowledged writes that a backup may lack. */
export function undeliveredHintWarnings({ hints, unreachable }: Pick<Manifest, 'hints' | 'unreachable'>): string[] {
  return [
    ...Object.entries(hints).map(
      ([node, count]) =>
        `${node} held ${countWithNounText(count, 'undelivered hint')}, which the backup may lack: see torc hints`,
    ),
    ...unreachable.map((node) => `${node} did not answer: if it held undelivered hints, the backup lacks them`),
  ];
}
