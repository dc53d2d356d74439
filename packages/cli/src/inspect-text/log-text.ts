/** Formats the report of `torc inspect` on a commit log segment. */
import type { LogReport } from '@torc/storage/inspect/log-report';
import { renderTable, sizeCell, type TableRow } from '../table.ts';
import { colourText } from '../terminal.ts';
import { storageEntriesText } from './entries-text.ts';

const ENDS: Readonly<Record<LogReport['end'], string>> = {
  closed: 'closed cleanly',
  whole: 'intact, not closed',
  torn: 'torn tail',
  followed: 'the log is continued in the next segment',
  damaged: 'damaged',
};

export function commitLogReportText(log: LogReport): string {
  const malformed = log.malformed.map(
    ({ offset, detail }) => `${colourText('red', 'malformed')} at byte ${offset}: ${detail}\n`,
  );
  return renderTable([logSegmentTableRow(log)]) + malformed.join('') + storageEntriesText(log.entries);
}

export function logSegmentTableRow(log: LogReport): TableRow {
  const read = log.problem === undefined ? log : undefined;
  return {
    SEGMENT: log.number,
    SIZE: sizeCell(log.fileBytes),
    BATCHES: read && (read.nextBatch === read.firstBatch ? 'none' : `${read.firstBatch} to ${read.nextBatch - 1}`),
    FRAMES: read?.frames,
    'WHOLE RECORDS': read?.whole,
    PATCHES: read?.parts,
    'STATE ENTRIES': read?.states,
    'VALID TO': read?.endBytes,
    'SYNCED TO': read?.syncedBytes,
    END: log.problem ?? ENDS[log.end],
  };
}
