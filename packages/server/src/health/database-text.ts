/** Describes problems with the layout of databases, each with its remedy. */
import { sizeText } from '@torc/base/quantity-text';
import { databaseListText } from '../join/database-list.ts';
import type { Status } from '../status.ts';

export function closedProblems(closed: readonly number[]): string[] {
  if (closed.length === 0) return [];
  return [
    `database ${databaseListText(closed)} rejects commands while its layout changes: if this persists, repeat torc db shard or torc db unshard`,
  ];
}

/** Reports each unsharded database that could not double in size on this node's disk. */
export function outgrowingProblems(node: string, { ring }: Status): string[] {
  const { unsharded = [], freeBytes = null } = ring?.databases ?? {};
  if (freeBytes === null) return [];
  return unsharded
    .filter(({ bytes }) => bytes > freeBytes)
    .map(
      ({ db, bytes }) =>
        `${node} stores ${sizeText(bytes)} of the unsharded database ${db}, and has only ${sizeText(freeBytes)} free: new nodes cannot share that database, so enlarge the disk or move keys to another database`,
    );
}
