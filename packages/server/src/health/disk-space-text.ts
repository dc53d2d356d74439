/** Describes to operators what takes up a node's disk, and how to free it. */
import { basename } from 'node:path';
import { quotedText } from '@torc/base/json-text';
import { durationText, sizeText } from '@torc/base/quantity-text';
import { type DiskSpace, SPACE_KINDS, type SpaceKind } from '../directory/disk-space.ts';
import type { NodeStatus } from '../status.ts';

/** Smaller amounts are not worth any advice. */
const NOTABLE_BYTES = 1024 * 1024;

const LABELS: Readonly<Record<SpaceKind, string>> = {
  data: 'data in tables',
  log: 'commit log',
  reserve: 'reserve',
  garbage: 'obsolete values',
  tombstones: 'tombstones',
  hints: 'hints',
  checkpoints: 'checkpoints',
  snapshots: 'tables held by snapshots',
  temporary: 'temporary files',
  salvaged: 'salvaged files',
  redis: 'files of Redis',
  foreign: 'foreign files',
};

const REMEDIES: Partial<Record<SpaceKind, string>> = {
  garbage: 'torc compact frees them',
  tombstones: 'torc compact frees them; on a ring, only after --tombstone-grace with all members up',
  hints: 'they are freed when their partitions have a leader',
  snapshots: 'they are freed when the running backup, scan or replica copy ends',
  temporary: 'they are freed when the running flush or compaction ends, or by a restart',
  salvaged: 'torc compact --delete-salvaged deletes them',
  redis: 'move them to another disk',
  foreign: 'move them to another disk',
};

const CHECKPOINT_REMEDY = 'torc compact --delete-checkpoints or TORC.COMPACT DELETE-CHECKPOINTS deletes it';

/** The node never frees these kinds by itself. */
const LASTING: readonly SpaceKind[] = ['checkpoints', 'salvaged', 'redis', 'foreign'];

interface Finding {
  readonly kind: SpaceKind;
  readonly bytes: number;
  readonly text: string;
}

/** For example `12.0 MiB data in tables, 64.0 MiB reserve`. Sums the nodes, and is empty if none reports its space. */
export function spaceSummaryText(spaces: readonly DiskSpace[]): string {
  return SPACE_KINDS.map((kind) => ({ kind, bytes: spaces.reduce((sum, space) => sum + space.bytes[kind], 0) }))
    .filter(({ bytes }) => bytes > 0)
    .map(({ kind, bytes }) => `${sizeText(bytes)} ${LABELS[kind]}`)
    .join(', ');
}

/**
 * Says how much space writes need, and where to get it. Any client can see this text in an error, so it names no
 * foreign files unless `showsNames` is set.
 */
export function fullDiskAdvice(space: DiskSpace, showsNames: boolean): string {
  const { freeBytes, neededBytes, outsideBytes, limit } = space;
  if (freeBytes !== null && freeBytes >= neededBytes)
    return limit === undefined
      ? `a write has failed although ${sizeText(freeBytes)} is free: if this persists, free more, or check the file system's metadata space, its snapshots and the volume below it`
      : `${limit}; writes then resume by themselves`;
  const free = freeBytes === null ? '' : ` (now ${sizeText(freeBytes)})`;
  return [
    ...(limit === undefined ? [] : [limit]),
    ...findingsOf(space, showsNames).map(({ text }) => text),
    ...(outsideBytes < NOTABLE_BYTES ? [] : [`files outside the data directory take ${sizeText(outsideBytes)}`]),
    `writes resume when twice --reserve, ${sizeText(neededBytes)}, is free${free}`,
  ].join('; ');
}

export function fullDiskRemedy({ space }: NodeStatus): string {
  const general = 'free some space; reads and deletes still work';
  return space.limit === undefined ? `${general}; ${fullDiskAdvice(space, true)}` : fullDiskAdvice(space, true);
}

/** Returns one note for each kind of space that only the operator can free. */
export function lastingSpaceNotes(node: string, status: NodeStatus): string[] {
  return lastingFindingsOf(status.space).map(({ text }) => `on ${node}, ${text}`);
}

export function diskSpaceWarnings(node: string, status: NodeStatus): string[] {
  const { feedCuts = [], cacheDiskLimitBytes } = status.engine;
  const warnings = feedCuts.map(({ db, beforeMs }) => {
    const age = durationText(Math.max(0, status.timeMs - beforeMs) / 1000);
    return `${node} ran short of disk space, so the change feed of database ${db} has lost the entries older than ${age}, and readers that were further behind list all keys again: add disk space, or lower --keep`;
  });
  if (cacheDiskLimitBytes !== undefined)
    warnings.push(
      `${node} has disk space for only ${sizeText(cacheDiskLimitBytes)} of cached data, so keys are evicted early: add disk space, or lower the budget`,
    );
  return [...warnings, ...lastingSpaceWarnings(node, status)];
}

/** Warns before the disk is full, if the operator could at least double the free space. */
function lastingSpaceWarnings(node: string, { space, engine }: NodeStatus): string[] {
  if (space.freeBytes === null || engine.isDiskFull) return [];
  const findings = lastingFindingsOf(space);
  if (findings.reduce((sum, { kind }) => sum + space.bytes[kind], 0) <= space.freeBytes) return [];
  const advice = findings.map(({ text }) => text).join('; ');
  return [`${node} has only ${sizeText(space.freeBytes)} of free disk space: ${advice}`];
}

function lastingFindingsOf(space: DiskSpace): Finding[] {
  return findingsOf(space, true).filter(({ kind }) => LASTING.includes(kind) && space.bytes[kind] >= NOTABLE_BYTES);
}

/** Largest first. A checkpoint counts in full, because deleting keys frees none of the space that it shares. */
function findingsOf({ bytes, largest }: DiskSpace, showsNames: boolean): Finding[] {
  const findings = SPACE_KINDS.flatMap((kind): Finding[] => {
    const holders = largest.filter((one) => one.kind === kind);
    if (kind === 'checkpoints') {
      return holders.map(({ name, bytes: keptBytes }) => ({
        kind,
        bytes: keptBytes,
        text: `the checkpoint ${basename(name)} keeps ${sizeText(keptBytes)} since SAVE, even of deleted keys (${CHECKPOINT_REMEDY})`,
      }));
    }
    const remedy = REMEDIES[kind];
    if (remedy === undefined) return [];
    const names =
      showsNames && holders.length > 0 ? ` such as ${holders.map(({ name }) => quoted(name)).join(', ')}` : '';
    return [{ kind, bytes: bytes[kind], text: `${LABELS[kind]}${names} take ${sizeText(bytes[kind])} (${remedy})` }];
  });
  return findings.filter((one) => one.bytes >= NOTABLE_BYTES).sort((a, b) => b.bytes - a.bytes);
}

/** A file name may contain control characters. */
function quoted(name: string): string {
  return /^[\w./-]+$/.test(name) ? name : quotedText(name);
}
