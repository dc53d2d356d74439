/**
 * Measures the files of a data directory by kind. It examines every file, so do not call it on a hot path.
 *
 * As in `du`, a file with several hard links counts once. The node's own files come first, so a checkpoint is charged
 * only with the space that its deletion would free.
 */
import { type BigIntStats, lstatSync, opendirSync, readdirSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { type FileKind, fileKindOf } from '@torc/storage/inspect/files';
import { CHECKPOINTS_DIRECTORY } from '@torc/storage/maintenance/checkpoint';
import { nameFilesIn, summaryNumbers, tableNumbers } from '@torc/storage/sstable/names';
import { fallbackOnSystemError } from '../process/error-code.ts';
import { SAVED_CHECKPOINT_NAME_PATTERN } from './checkpoint-saver.ts';
import { SALVAGED_NAME } from './data-directory-files.ts';
import { type DiskSpace, type SpaceHolder, type SpaceKind, noSpaceByKind } from './disk-space.ts';

const BLOCK_BYTES = 512;

/**
 * Other programs may have any number of files. Only this many are examined at the top level, and as many in all their
 * directories together.
 */
const MAX_FOREIGN_ENTRIES = 2000;
const MAX_FOREIGN_DEPTH = 16;
const MAX_NAMED_FILES = 3;

const REDIS_FILE_NAME = /\.(?:rdb|aof)$|^appendonlydir$/;

const KINDS: Partial<Record<FileKind, SpaceKind>> = {
  log: 'log',
  reserve: 'reserve',
  temporary: 'temporary',
  salvaged: 'foreign',
  unknown: 'foreign',
};

export interface FileClassifier {
  /** Returns the kind of the table with this number, and of the files that derive from it. */
  kindOfTable(number: number): SpaceKind;
  isRedisFile(path: string): boolean;
}

export type DirectoryUsage = Omit<DiskSpace, 'neededBytes'>;

export function measureDirectory(directory: string, classifier: FileClassifier): DirectoryUsage {
  const meter = new FileMeter(directory);
  const bytes = noSpaceByKind();
  const files: SpaceHolder[] = [];
  const add = (name: string, kind: SpaceKind): void => {
    const isNamed = kind === 'foreign' || kind === 'redis' || kind === 'checkpoints';
    const { ownBytes, allBytes } = meter.measure(name, kind === 'foreign' || kind === 'redis');
    bytes[kind] += ownBytes;
    if (isNamed && allBytes > 0) files.push({ name, kind, bytes: kind === 'checkpoints' ? allBytes : ownBytes });
  };
  const entries = namesIn(directory)
    .filter((name) => name !== CHECKPOINTS_DIRECTORY)
    .map((name) => ({ name, kind: kindOf(directory, name, classifier) }));
  for (const { name, kind } of entries) if (kind !== 'salvaged' && kind !== 'foreign') add(name, kind);
  for (const name of namesIn(join(directory, CHECKPOINTS_DIRECTORY)))
    add(`${CHECKPOINTS_DIRECTORY}/${name}`, SAVED_CHECKPOINT_NAME_PATTERN.test(name) ? 'checkpoints' : 'foreign');
  for (const { name, kind } of entries) if (kind === 'salvaged') add(name, kind);
  const foreign = entries.filter(({ kind }) => kind === 'foreign');
  for (const { name, kind } of foreign.slice(0, MAX_FOREIGN_ENTRIES)) add(name, kind);
  files.sort((a, b) => b.bytes - a.bytes);
  const largest = (kind: SpaceKind): SpaceHolder[] =>
    files.filter((one) => one.kind === kind).slice(0, MAX_NAMED_FILES);
  const fileSystem = fallbackOnSystemError(undefined, () => statfsSync(directory));
  const usedBytes = fileSystem === undefined ? 0 : (fileSystem.blocks - fileSystem.bfree) * fileSystem.bsize;
  return {
    bytes,
    largest: [...largest('checkpoints'), ...largest('redis'), ...largest('foreign')],
    outsideBytes: Math.max(0, usedBytes - meter.totalBytes),
    freeBytes: fileSystem === undefined ? null : fileSystem.bavail * fileSystem.bsize,
  };
}

function kindOf(directory: string, name: string, classifier: FileClassifier): SpaceKind {
  const [table] = [...tableNumbers([name]), ...summaryNumbers([name]), ...nameFilesIn([name]).map((one) => one.table)];
  if (table !== undefined) return classifier.kindOfTable(table);
  if (SALVAGED_NAME.test(name)) return 'salvaged';
  const kind = KINDS[fileKindOf(name)] ?? 'data';
  const isRedis = kind === 'foreign' && (REDIS_FILE_NAME.test(name) || classifier.isRedisFile(join(directory, name)));
  return isRedis ? 'redis' : kind;
}

function namesIn(directory: string): string[] {
  return fallbackOnSystemError([], () => readdirSync(directory));
}

/** Skips files that are unreadable, have been deleted meanwhile, or are on another file system. */
class FileMeter {
  totalBytes = 0;
  readonly #directory: string;
  readonly #device: bigint | undefined;
  readonly #linked = new Set<bigint>();
  #foreignEntries = 0;

  constructor(directory: string) {
    this.#directory = directory;
    // The separator resolves a data directory that is a symbolic link.
    this.#device = statsOf(`${directory}/`)?.dev;
  }

  /** Measures a file or a tree. `ownBytes` omits the files that have already been counted under another name. */
  measure(name: string, isForeign: boolean): { ownBytes: number; allBytes: number } {
    const size = { ownBytes: 0, allBytes: 0 };
    const visit = (path: string, depth: number): void => {
      const stats = statsOf(path);
      if (stats?.isDirectory() === true && stats.dev === this.#device && depth < MAX_FOREIGN_DEPTH) {
        for (const child of isForeign ? this.#foreignNamesIn(path) : namesIn(path)) visit(join(path, child), depth + 1);
      }
      if (stats?.isFile() !== true) return;
      const bytes = Number(stats.blocks) * BLOCK_BYTES;
      size.allBytes += bytes;
      if (this.#linked.has(stats.ino)) return;
      if (stats.nlink > 1n) this.#linked.add(stats.ino);
      size.ownBytes += bytes;
    };
    visit(join(this.#directory, name), 0);
    this.totalBytes += size.ownBytes;
    return size;
  }

  #foreignNamesIn(path: string): string[] {
    return fallbackOnSystemError([], () => {
      const names: string[] = [];
      const entries = opendirSync(path);
      try {
        for (; this.#foreignEntries < MAX_FOREIGN_ENTRIES; this.#foreignEntries += 1) {
          const entry = entries.readSync();
          if (entry === null) break;
          names.push(entry.name);
        }
      } finally {
        entries.closeSync();
      }
      return names;
    });
  }
}

/** Inode numbers can exceed 2^53. */
function statsOf(path: string): BigIntStats | undefined {
  return fallbackOnSystemError(undefined, () => lstatSync(path, { bigint: true, throwIfNoEntry: false }));
}
