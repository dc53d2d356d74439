/** The copies that checkpoints leave in the data directory, as folders: which there are, and how one goes. */
import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { DiskError } from '@torc/base/errors';
import { CHECKPOINTS } from '@torc/storage/care/checkpoint';
import { codeOf } from '../process/error-code.ts';
import type { SavePorts } from './saves.ts';

export function savedCopies(dataDirectory: string): Pick<SavePorts, 'list' | 'remove'> {
  const folder = join(dataDirectory, CHECKPOINTS);
  return {
    list: () => readdir(folder).catch((error: unknown) => (codeOf(error) === 'ENOENT' ? [] : refuse(folder, error))),
    remove: (name) =>
      rm(join(folder, name), { recursive: true, force: true }).catch((error: unknown) => refuse(folder, error)),
  };
}

function refuse(folder: string, error: unknown): never {
  throw new DiskError('io', folder, (error as Error).message);
}
