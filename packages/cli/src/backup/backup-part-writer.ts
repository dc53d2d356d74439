/** Divides a stream of bytes into the parts of a backup. One part is written while the next is being filled. */
import { ByteWriter } from '@torc/base/byte-writer';
import { type CompressedBlock, packBlocks, totalUncompressedBytes } from '@torc/server/backup/block';
import type { BackupArchive } from './archive.ts';
import type { BackupPart } from './manifest.ts';

export class BackupPartWriter {
  /** The bytes that follow the blocks so far, and are not compressed yet. */
  readonly buffer: ByteWriter = new ByteWriter();
  readonly #archive: BackupArchive;
  readonly #nextName: () => string;
  readonly #partBytes: number;
  readonly #parts: BackupPart[] = [];
  #blocks: CompressedBlock[] = [];
  #writing: Promise<unknown> = Promise.resolve();

  /** A part ends once it has `partBytes` before compression. */
  constructor(archive: BackupArchive, nextName: () => string, partBytes: number) {
    this.#archive = archive;
    this.#nextName = nextName;
    this.#partBytes = partBytes;
  }

  /** Appends bytes that are already compressed. */
  addBlocks(blocks: readonly CompressedBlock[]): void {
    this.#packBuffer();
    this.#blocks.push(...blocks);
  }

  /** Call wherever a part may end. Returns whether one has ended. */
  async endPartIfFull(): Promise<boolean> {
    const isFull = totalUncompressedBytes(this.#blocks) + this.buffer.end >= this.#partBytes;
    if (isFull) await this.#endPart();
    return isFull;
  }

  /** Removes and returns the bytes that no part has yet, for a caller that stores them in another file. */
  takeRest(): CompressedBlock[] {
    this.#packBuffer();
    return this.#blocks.splice(0);
  }

  /** Resolves when all parts are durable. */
  async finish(): Promise<BackupPart[]> {
    if (this.#blocks.length > 0 || this.buffer.end > 0) await this.#endPart();
    await this.#writing;
    return this.#parts;
  }

  /** Resolves when no write is under way, whatever its outcome. */
  async settle(): Promise<void> {
    await Promise.allSettled([this.#writing]);
  }

  async #endPart(): Promise<void> {
    await this.#writing;
    this.#packBuffer();
    this.#writing = this.#archive.write(this.#nextName(), this.#blocks).then((part) => this.#parts.push(part));
    this.#blocks = [];
    // The next cut reports a failure. Until then it must not count as unhandled.
    void this.settle();
  }

  #packBuffer(): void {
    this.#blocks.push(...packBlocks(this.buffer.written));
    this.buffer.end = 0;
  }
}
