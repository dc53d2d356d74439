/** The findings of fsck, with explanations and advice for the operator. */

export type Severity = 'error' | 'warning' | 'note';

export interface Finding {
  readonly severity: Severity;
  readonly path: string;
  /** Byte offset in the file. Absent if the finding concerns the whole file. */
  readonly offset?: number;
  /** Description of the problem that was found. */
  readonly detail: string;
  readonly means: string;
  readonly next: string;
}

/** The severity, meaning and remedy of one kind of finding. */
type Advice = Pick<Finding, 'severity' | 'means' | 'next'>;

export type FindingKind =
  | 'manifestDamaged'
  | 'manifestMissing'
  | 'tableMissing'
  | 'tableClosed'
  | 'blockDamaged'
  | 'obsoleteBlockDamaged'
  | 'unreadable'
  | 'metaDiffers'
  | 'runsOverlap'
  | 'uselessRange'
  | 'metaWrong'
  | 'markedDamaged'
  | 'logDamaged'
  | 'entryMalformed'
  | 'tornTail'
  | 'notClosed'
  | 'orphan'
  | 'keptAside'
  | 'savedCopies'
  | 'unknownFile'
  | 'oldFormat'
  | 'empty';

const RESTORE_TABLE = 'restore this file from a backup. Tables never change, so any copy of it will do.';
const OR_SALVAGE = 'Otherwise, `torc start --salvage` starts the node without this table.';
const COPY_FIRST = 'Back up the directory. Restore an intact copy if you have one, or run `torc start --salvage`';

const ADVICE: Readonly<Record<FindingKind, Advice>> = {
  manifestDamaged: {
    severity: 'error',
    means: 'The list of live tables is damaged, so the node will not start',
    next: `${COPY_FIRST}, which uses the intact part of the manifest and reports what it had to skip.`,
  },
  manifestMissing: {
    severity: 'error',
    means: 'The manifest, which lists the live tables, is missing, so the node will not start',
    next: 'If this directory is a copy, restore the manifest from the original. A copy must include every file.',
  },
  tableMissing: {
    severity: 'error',
    means: 'A table in the manifest is missing, so its data is lost and the node will not start',
    next: `If this directory is a copy, restore the file from the original. ${OR_SALVAGE}`,
  },
  tableClosed: {
    severity: 'error',
    means: 'The table cannot be opened, so the node will not start',
    next: `Back up the directory, then ${RESTORE_TABLE} ${OR_SALVAGE}`,
  },
  blockDamaged: {
    severity: 'error',
    means:
      'The block that stores these keys is damaged. Reads of these keys fail with an error. They never report a missing key or return a wrong value',
    next: `Stop the node, then ${RESTORE_TABLE}`,
  },
  unreadable: {
    severity: 'error',
    means: 'The data could not be read from the disk, so it was not checked',
    next: 'Check the disk and the permissions of the file, then run the check again.',
  },
  metaDiffers: {
    severity: 'error',
    means: 'This file does not match the table that the manifest describes',
    next: 'Restore the correct file from a backup. Do not start a node on this directory until then.',
  },
  runsOverlap: {
    severity: 'error',
    means:
      'Two tables of one sorted run have overlapping key ranges, so reads may miss versions of keys in the overlap',
    next: 'Back up the directory and report a bug. Torc should never write such a manifest.',
  },
  uselessRange: {
    severity: 'warning',
    means: 'The manifest needlessly marks a key range of this table as obsolete or damaged. This is a harmless bug',
    next: 'Keep a copy of the manifest and report a bug.',
  },
  metaWrong: {
    severity: 'warning',
    means: 'The statistics of the table are wrong. Its data is intact, but compaction may be less efficient',
    next: 'Nothing to repair. Keep a copy of the file and report a bug.',
  },
  obsoleteBlockDamaged: {
    severity: 'note',
    means: 'No read uses this damaged block, because its keys were repaired, deleted or moved to another table',
    next: 'No action is needed for the data: a later compaction removes the block. Check the health of the disk.',
  },
  markedDamaged: {
    severity: 'warning',
    means: 'An earlier scrub or read found damage here. Reads of these keys fail with an error',
    next: 'Restore the file from a backup, or write the keys again.',
  },
  logDamaged: {
    severity: 'error',
    means: 'Acknowledged writes are damaged or missing, so the node will not start',
    next: `${COPY_FIRST}, which recovers the intact writes and reports the lost ones.`,
  },
  entryMalformed: {
    severity: 'error',
    means: 'An entry is malformed despite a valid checksum. The node will not start, or reads of its key will fail',
    next: 'Back up the directory and report a bug.',
  },
  tornTail: {
    severity: 'note',
    means:
      'The file ends in an incomplete write. Most likely the write was interrupted and never acknowledged, but disk damage at the end of the file looks the same',
    next: 'No action is needed: the next startup discards the incomplete write.',
  },
  notClosed: {
    severity: 'note',
    means: 'The node is running, or was not shut down cleanly. This does not lose data',
    next: 'No action is needed: the next startup recovers automatically.',
  },
  orphan: {
    severity: 'note',
    means: 'The file is obsolete or unfinished, which is normal after a crash',
    next: 'No action is needed: the next startup removes the file.',
  },
  keptAside: {
    severity: 'note',
    means: 'An earlier `--salvage` preserved this file. Torc never reads it again',
    next: 'Delete the file once you no longer need it to recover lost data.',
  },
  savedCopies: {
    severity: 'note',
    means: 'This directory holds saved copies of the data, such as those from `SAVE`. They are not part of this check',
    next: 'To check a copy, run `torc fsck` on its directory.',
  },
  unknownFile: {
    severity: 'note',
    means: 'This is not a Torc file. Torc never reads or removes it',
    next: 'Nothing.',
  },
  oldFormat: {
    severity: 'note',
    means: 'The directory is in the legacy format, which has a log and no tables',
    next: 'No action is needed: the next startup converts the directory.',
  },
  empty: {
    severity: 'note',
    means: 'The directory contains no data. A node started here begins empty',
    next: 'If you expected data here, check the path of the data directory.',
  },
};

export interface FileLocation {
  readonly path: string;
  readonly offset?: number;
}

export class Findings {
  readonly all: Finding[] = [];

  add(kind: FindingKind, { path, offset }: FileLocation, detail: string): void {
    this.all.push({ ...ADVICE[kind], path, ...(offset === undefined ? {} : { offset }), detail });
  }

  has(severity: Severity, path: string): boolean {
    return this.all.some((finding) => finding.severity === severity && finding.path === path);
  }

  of(severity: Severity): Finding[] {
    return this.all.filter((finding) => finding.severity === severity);
  }
}
