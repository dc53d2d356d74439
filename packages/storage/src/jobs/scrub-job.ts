/**
 * The worker job that scrubs one table. It reads and checks every block at a limited rate, and reports the key ranges
 * of damaged blocks. It modifies nothing.
 */
import { DamageError } from '@torc/base/errors';
import { TableIntegrityCheck } from '../inspect/table-check.ts';
import { tableName } from '../sstable/names.ts';
import { Table } from '../sstable/table.ts';
import { decodeJob, encodeJob, type ScrubJob, type ScrubResult } from './job-codec.ts';
import { JobThrottle } from './job-throttle.ts';
import type { JobPorts } from './job-resources.ts';

/** Number of bytes to scrub between checks of the abort flag and the rate limit. */
const MAX_PIECE_BYTES = 128 * 1024;

export async function scrubJob(
  ports: JobPorts,
  input: Uint8Array,
  shared: readonly SharedArrayBuffer[],
): Promise<Uint8Array> {
  const job = decodeJob<ScrubJob>(input);
  const pace = new JobThrottle(ports.clock, shared[0] as SharedArrayBuffer, 'scrub', job.bytesPerSecond);
  const table = openTable(ports, job);
  if (table instanceof DamageError) return encodeJob(allDamaged(table, job));
  try {
    return encodeJob(await scrub(ports, job, pace, table));
  } finally {
    table.close();
  }
}

async function scrub({ compressor }: JobPorts, job: ScrubJob, pace: JobThrottle, table: Table): Promise<ScrubResult> {
  const check = new TableIntegrityCheck(table, compressor, job);
  let piece = 0;
  for (const bytes of check.steps()) {
    piece += bytes;
    if (piece < pace.pieceBytes(MAX_PIECE_BYTES)) continue;
    await pace.throttle(piece);
    piece = 0;
  }
  await pace.throttle(piece);
  const { blocks, bytes, damaged, unreadable } = check;
  return { blocks, bytes, damaged, unreadable: unreadable.length };
}

function openTable({ disk, compressor }: JobPorts, { table: number }: ScrubJob): Table | DamageError {
  try {
    return Table.open(disk, tableName(number), number, compressor);
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    return error;
  }
}

/**
 * Builds the scrub result for a table that cannot be opened, which reports its whole key range as damaged. The running
 * engine may still have the table open and be able to read it, but would fail to open it after a restart.
 */
function allDamaged({ offset, message }: DamageError, { range }: ScrubJob): ScrubResult {
  return { blocks: 0, bytes: 0, damaged: [{ offset, detail: message, range }], unreadable: 0 };
}
