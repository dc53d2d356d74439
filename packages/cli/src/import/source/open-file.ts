/**
 * A file that stays open for all passes of an import. Every pass thus reads the same data, even if another file is
 * renamed to its path in the meantime, as happens whenever Redis saves.
 */
import type { BigIntStats } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { CHUNK_BYTES, type Chunks } from './file-format.ts';

export class OpenFile {
  readonly #handle: FileHandle;
  readonly #stats: BigIntStats;

  private constructor(handle: FileHandle, stats: BigIntStats) {
    this.#handle = handle;
    this.#stats = stats;
  }

  static async open(path: string): Promise<OpenFile> {
    const handle = await open(path);
    return new OpenFile(handle, await handle.stat({ bigint: true }));
  }

  /** Whether the file has been written to since it was opened. */
  async hasChanged(): Promise<boolean> {
    const { size, mtimeNs } = await this.#handle.stat({ bigint: true });
    return size !== this.#stats.size || mtimeNs !== this.#stats.mtimeNs;
  }

  /** Reads the file from its start. A read stream is not used, because destroying it would close the handle. */
  async *chunks(): Chunks {
    for (let position = 0; ;) {
      const { buffer, bytesRead } = await this.#handle.read(Buffer.allocUnsafe(CHUNK_BYTES), 0, CHUNK_BYTES, position);
      if (bytesRead === 0) return;
      position += bytesRead;
      yield buffer.subarray(0, bytesRead);
    }
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}
