/**
 * Holds the intermediate results of a merge: in memory, and beyond that in a temporary file. The file has no name and
 * is encrypted with a key of its own, so nothing readable remains, however the process ends.
 */
import { randomBytes, randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorCodeOf } from '@torc/server/process/error-code';
import { BackupArchive } from '../archive.ts';
import { BackupError } from '../backup-error.ts';
import { EncryptedTarget, KEY_BYTES } from '../encrypted-target.ts';
import type { BackupTarget, BackupTargetFileInfo } from '../target.ts';

const MEMORY_BYTES: number = 64 * 1024 * 1024;

export class ScratchTarget implements BackupTarget, AsyncDisposable {
  readonly location: string = tmpdir();
  readonly archive: BackupArchive = new BackupArchive(new EncryptedTarget(this, [randomBytes(KEY_BYTES)]));
  readonly #files = new Map<string, Uint8Array | { readonly offset: number; readonly length: number }>();
  #freeMemoryBytes: number;
  #file: Promise<FileHandle> | undefined;
  #fileBytes = 0;
  #nameCount = 0;

  constructor(memoryBytes: number = MEMORY_BYTES) {
    this.#freeMemoryBytes = memoryBytes;
  }

  nextName(): string {
    return String((this.#nameCount += 1));
  }

  list(): Promise<BackupTargetFileInfo[]> {
    return Promise.resolve([]);
  }

  async get(name: string): Promise<Uint8Array | undefined> {
    const found = this.#files.get(name);
    if (found === undefined || found instanceof Uint8Array) return found;
    const bytes = new Uint8Array(found.length);
    await this.#withFile((file) => file.read(bytes, 0, bytes.length, found.offset));
    return bytes;
  }

  async put(name: string, chunks: readonly Uint8Array[]): Promise<void> {
    const bytes = Buffer.concat(chunks);
    const [offset, { length }] = [this.#fileBytes, bytes];
    if (length <= this.#freeMemoryBytes) {
      this.#freeMemoryBytes -= length;
      return void this.#files.set(name, bytes);
    }
    this.#fileBytes += length;
    await this.#withFile(async (file) => {
      for (let at = 0; at < length;) at += (await file.write(bytes, at, length - at, offset + at)).bytesWritten;
    });
    this.#files.set(name, { offset, length });
  }

  delete(name: string): Promise<void> {
    return Promise.resolve(void this.#files.delete(name));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.allSettled([this.#file?.then((file) => file.close())]);
  }

  async #withFile(work: (file: FileHandle) => Promise<unknown>): Promise<void> {
    try {
      await work(await (this.#file ??= openUnnamed(this.location)));
    } catch (error) {
      if (errorCodeOf(error) === '') throw error;
      throw new BackupError(
        `cannot use a temporary file: ${(error as Error).message}; set TMPDIR to another directory`,
      );
    }
  }
}

async function openUnnamed(directory: string): Promise<FileHandle> {
  const path = join(directory, `torc-backup-${randomUUID()}`);
  const file = await open(path, 'wx+', 0o600);
  await unlink(path);
  return file;
}
