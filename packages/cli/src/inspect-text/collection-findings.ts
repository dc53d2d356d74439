/** Checks the trees of a directory's collections, and describes the result as findings of `torc fsck`. */
import { DamageError, DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { checkStoredCollections } from '@torc/server/directory/check-stored-collections';
import type { Finding } from '@torc/storage/inspect/findings';
import { printableValue } from '@torc/server/bytes-text';

/** Further problems of the same kind are only counted. */
const MAX_LISTED = 100;

type Advice = Pick<Finding, 'severity' | 'means' | 'next'>;

const BROKEN: Advice = {
  severity: 'error',
  means: 'The pages of this collection do not form a valid tree. Commands that reach the fault fail with DAMAGED',
  next: 'Restore the directory from a backup, or start the node and delete the key.',
};

const BROKEN_ON_MEMBER: Advice = {
  severity: 'warning',
  means:
    'The pages of this collection do not form a valid tree. That is normal if the node stopped while it received or dropped a replica, and damage otherwise',
  next: 'Start the node, and run `torc repair --wait`.',
};

const UNREACHABLE: Advice = {
  severity: 'note',
  means: 'No command can reach these pages, which is normal soon after a large collection was deleted or trimmed',
  next: 'No action is needed: a running node frees them in the background.',
};

const UNCHECKED: Advice = {
  severity: 'warning',
  means: 'The records could not be read, so the collections were not checked',
  next: 'Stop the node if it is running, repair the other findings, and run the check again.',
};

export interface CollectionFsckFindings {
  readonly collections: number;
  readonly pages: number;
  readonly findings: readonly Finding[];
}

export const NO_COLLECTION_FSCK_FINDINGS: CollectionFsckFindings = { collections: 0, pages: 0, findings: [] };

export function checkCollectionsOnDisk(disk: Disk): CollectionFsckFindings {
  try {
    const { collections, pages, broken, unreachable, isMember } = checkStoredCollections(disk);
    const findings = [...listed(isMember ? BROKEN_ON_MEMBER : BROKEN, broken), ...listed(UNREACHABLE, unreachable)];
    return { collections, pages, findings };
  } catch (error) {
    if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
    return { ...NO_COLLECTION_FSCK_FINDINGS, findings: [{ ...UNCHECKED, path: '', detail: error.message }] };
  }
}

function listed(advice: Advice, problems: readonly string[]): Finding[] {
  // A problem quotes its key with one character for each byte.
  const details = problems.slice(0, MAX_LISTED).map((problem) => printableValue(Buffer.from(problem, 'latin1')));
  if (problems.length > MAX_LISTED) details.push(`${problems.length - MAX_LISTED} more collections`);
  return details.map((detail) => ({ ...advice, path: '', detail }));
}
