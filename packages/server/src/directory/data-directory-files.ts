/** The files in and around the data directory that the storage engine does not manage. */
import { readdirSync, statSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { DiskError } from '@torc/base/errors';
import { CHECKPOINTS_DIRECTORY } from '@torc/storage/maintenance/checkpoint';
import { errorCodeOf, fallbackOnSystemError } from '../process/error-code.ts';

/** The default names of Redis's data files, by the directive that changes them. */
export const REDIS_FILE_NAMES = {
  dbfilename: 'dump.rdb',
  appenddirname: 'appendonlydir',
  appendfilename: 'appendonly.aof',
} as const;

/** A user's own file may have the prefix too. */
export const SALVAGED_NAME: RegExp = /^salvaged-(?:log|table|manifest)-\d{10}$/;

/** The asynchronous methods reject with a `DiskError`. */
export class DataDirectoryFiles {
  readonly directory: string;
  /** The absolute paths at which Redis would keep its data. */
  readonly redisPaths: readonly string[];

  /** `configuredRedisPaths` are those that follow from Redis's directives, in addition to the default ones. */
  constructor(directory: string, configuredRedisPaths: readonly string[] = []) {
    this.directory = resolve(directory);
    const defaults = Object.values(REDIS_FILE_NAMES).map((name) => resolve(directory, name));
    this.redisPaths = [...new Set([...defaults, ...configuredRedisPaths])];
  }

  /** Returns those of `redisPaths` that exist now, without empty directories. */
  findRedisFiles(): string[] {
    return this.redisPaths.filter((path) => {
      const stats = fallbackOnSystemError(undefined, () => statSync(path, { throwIfNoEntry: false }));
      if (stats?.isDirectory() !== true) return stats?.isFile() === true;
      return fallbackOnSystemError(true, () => readdirSync(path).length > 0);
    });
  }

  listCheckpoints(): Promise<readonly string[]> {
    return list(join(this.directory, CHECKPOINTS_DIRECTORY));
  }

  removeCheckpoint(name: string): Promise<void> {
    return remove(join(this.directory, CHECKPOINTS_DIRECTORY, name));
  }

  /** Removes the damaged files that `--salvage` has kept. */
  async removeSalvaged(): Promise<void> {
    for (const name of await list(this.directory))
      if (SALVAGED_NAME.test(name)) await remove(join(this.directory, name));
  }
}

function list(folder: string): Promise<readonly string[]> {
  return readdir(folder).catch((error: unknown) => (errorCodeOf(error) === 'ENOENT' ? [] : refuse(folder, error)));
}

function remove(path: string): Promise<void> {
  return rm(path, { recursive: true, force: true }).catch((error: unknown) => refuse(path, error));
}

function refuse(path: string, error: unknown): never {
  throw new DiskError('io', path, (error as Error).message);
}
