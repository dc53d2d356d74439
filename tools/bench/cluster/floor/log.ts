/**
 * The commit log of the baseline ("floor") server: one write and one `fdatasync` for each batch. Like Torc's log it
 * overwrites blocks that are already allocated, because a sync that extends a file also commits the file system's
 * journal. The log is never read.
 */
import { fdatasyncSync, openSync, writeSync } from 'node:fs';

const FILE_BYTES = 16 * 1024 * 1024;
/**
 * The size of each write with which the log file is preallocated. Larger writes would make Linux cache the file in
 * large multi-page units (folios), which are slower to write back to disk.
 */
const PAGE_BYTES = 4096;

export class CommitLog {
  readonly #fd: number;
  #batch = Buffer.allocUnsafeSlow(256 * 1024);
  #used = 0;
  #position = 0;

  constructor(file: string) {
    this.#fd = openSync(file, 'w');
    const zeros = Buffer.alloc(PAGE_BYTES);
    for (let written = 0; written < FILE_BYTES; written += PAGE_BYTES) writeSync(this.#fd, zeros);
    fdatasyncSync(this.#fd);
  }

  append(source: Buffer, start: number, end: number): void {
    const needed = this.#used + end - start;
    if (needed > this.#batch.length) this.#batch = Buffer.concat([this.#batch], 2 * needed);
    this.#used += source.copy(this.#batch, this.#used, start, end);
  }

  sync(): void {
    if (this.#used === 0) return;
    if (this.#position + this.#used > FILE_BYTES) this.#position = 0;
    this.#position += writeSync(this.#fd, this.#batch, 0, this.#used, this.#position);
    fdatasyncSync(this.#fd);
    this.#used = 0;
  }
}
