/** A target whose files are in memory, and were all modified at time 0. */
import type { BackupTargetFileInfo, BackupTarget } from '../../src/backup/target.ts';

export class MemoryTarget implements BackupTarget {
  readonly location = 'memory';
  readonly files: Map<string, Uint8Array>;

  constructor(files: ReadonlyMap<string, Uint8Array> = new Map()) {
    this.files = new Map(files);
  }

  async list(folders: RegExp): Promise<BackupTargetFileInfo[]> {
    const listed = [...this.files].filter(([name]) => folders.test(name.split('/')[0] ?? ''));
    return listed.map(([name, { length }]) => ({ name, sizeBytes: length, modifiedMs: 0 }));
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    return this.files.get(name);
  }

  async put(name: string, chunks: readonly Uint8Array[]): Promise<void> {
    this.files.set(name, Buffer.concat(chunks));
  }

  async delete(name: string): Promise<void> {
    this.files.delete(name);
  }
}
