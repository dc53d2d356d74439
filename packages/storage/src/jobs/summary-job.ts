/** The worker job that returns a table's summary. If the summary's file is missing or damaged, the job rebuilds it. */
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { writeNewFile } from '../file-access.ts';
import { removeIfPossible } from '../remove-files.ts';
import { summaryName, tableName } from '../sstable/names.ts';
import { TableSummary, TableSummaryBuilder } from '../sstable/table-summary.ts';
import { Table } from '../sstable/table.ts';
import { decodeJob, type SummaryJob } from './job-codec.ts';
import type { JobPorts } from './job-resources.ts';
import { JobThrottle } from './job-throttle.ts';

/** The job checks for abort, and yields to other jobs, after this many partitions. */
const PIECE_PARTITIONS = 128;

export async function summaryJob(
  { disk, clock, compressor, probe }: JobPorts,
  input: Uint8Array,
  [control]: readonly SharedArrayBuffer[],
): Promise<Uint8Array> {
  const job = decodeJob<SummaryJob>(input);
  const table = Table.open(disk, tableName(job.table), job.table, compressor);
  try {
    const stored = TableSummary.read(disk, table);
    if (stored !== undefined) return stored.bytes;
    const pace = new JobThrottle(clock, control as SharedArrayBuffer, 'unlimited');
    const builder = new TableSummaryBuilder(table, compressor);
    for (let partition = 0; partition < table.partitions; partition += 1) {
      if (partition > 0 && partition % PIECE_PARTITIONS === 0) await pace.throttle(0);
      builder.add(partition);
    }
    const { bytes } = builder.finish();
    if (disk.freeBytes() >= job.keepFreeBytes + bytes.length) writeIfPossible(disk, summaryName(job.table), bytes);
    probe.reached('summary-built');
    return bytes;
  } finally {
    table.close();
  }
}

/**
 * The file is written under its final name, because its checksum reveals an incomplete write. The name becomes durable
 * at the latest with the next table or log segment.
 */
function writeIfPossible(disk: Disk, path: string, bytes: Uint8Array): void {
  removeIfPossible(disk, [path]);
  try {
    writeNewFile(disk, path, bytes);
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    removeIfPossible(disk, [path]);
  }
}
