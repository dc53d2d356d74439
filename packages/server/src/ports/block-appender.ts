/**
 * Appends to the commit log in whole disk blocks, bypassing the page cache (`O_DIRECT`) if that is requested and
 * supported. A running node never reads its log, so caching the log has no benefit. Copying the data into the page
 * cache and writing it back later also costs more than the write itself.
 *
 * Appends that go through the page cache write whole blocks too. The block that they continue may have been written
 * with `O_DIRECT`, and so may not be cached. To change only part of such a block, the kernel would first have to read
 * it from disk.
 */
import { closeSync, constants, openSync, readSync, writeSync } from 'node:fs';
import type { AppendMode } from '@torc/base/ports/disk';
import { errorCodeOf, fallbackOnSystemError } from '../process/error-code.ts';

const BLOCK_BYTES = 4096;
const WINDOW_BYTES = 1024 * 1024;

/**
 * Write buffers of closed files, kept for reuse. These buffers are never shrunk, because V8 treats shrinking an
 * `ArrayBuffer` as detaching it. After a detach, V8 discards all compiled code that uses typed arrays, and adds a check
 * to every later typed array access.
 */
const idleWindows: Uint8Array[] = [];

export class BlockAlignedLogAppender {
  readonly #cached: number;
  /** A descriptor for the same file with `O_DIRECT`, or undefined if the system does not support that. */
  #direct: number | undefined;
  /**
   * The write buffer. After a write, it still holds the file's bytes from offset `#windowAt` up to `#windowEnd`. The
   * next append has to rewrite the file's last, partly filled block, and takes that block's content from here instead
   * of reading it from disk.
   */
  readonly #window = idleWindows.pop() ?? newWindow();
  #windowAt = 0;
  #windowEnd = 0;

  constructor(descriptor: number) {
    this.#cached = descriptor;
    this.#direct = reopenDirect(descriptor);
  }

  /** Returns how many bytes of the range were written, possibly none. Errors are those of node:fs. */
  write(from: Uint8Array, start: number, length: number, position: number, mode: AppendMode): number {
    const headBytes = position % BLOCK_BYTES;
    const blockAt = position - headBytes;
    const taken = Math.min(length, WINDOW_BYTES - headBytes);
    const padded = (headBytes + taken + BLOCK_BYTES - 1) & -BLOCK_BYTES;
    const hasHead = this.#loadHead(blockAt, headBytes);
    this.invalidate();
    if (!hasHead) return 0;
    this.#window.set(from.subarray(start, start + taken), headBytes);
    this.#window.fill(0, headBytes + taken, padded);
    const written = this.#writeWindow(padded, blockAt, mode);
    this.#windowAt = blockAt;
    this.#windowEnd = blockAt + written;
    return Math.max(0, Math.min(taken, written - headBytes));
  }

  /** Discards the buffered copy of the last write. Call this when the file is changed other than through `write`. */
  invalidate(): void {
    this.#windowEnd = 0;
  }

  /** Closes the `O_DIRECT` descriptor and returns the write buffer to the pool. Must be called exactly once. */
  close(): void {
    this.#closeDirect();
    idleWindows.push(this.#window);
  }

  /**
   * Copies the first `headBytes` of the file block at `blockAt` to the start of the write buffer. Returns `false` if
   * the file is too short.
   */
  #loadHead(blockAt: number, headBytes: number): boolean {
    const at = blockAt - this.#windowAt;
    if (at < 0 || blockAt + headBytes > this.#windowEnd) {
      return readSync(this.#cached, this.#window, 0, headBytes, blockAt) === headBytes;
    }
    if (at > 0) this.#window.copyWithin(0, at, at + headBytes);
    return true;
  }

  #writeWindow(length: number, position: number, mode: AppendMode): number {
    if (mode === 'direct' && this.#direct !== undefined) {
      try {
        return writeSync(this.#direct, this.#window, 0, length, position);
      } catch (error: unknown) {
        // EINVAL means that the file system needs a different alignment, and has written nothing.
        if (errorCodeOf(error) !== 'EINVAL') throw error;
        this.#closeDirect();
      }
    }
    return writeSync(this.#cached, this.#window, 0, length, position);
  }

  #closeDirect(): void {
    if (this.#direct !== undefined) closeSync(this.#direct);
    this.#direct = undefined;
  }
}

/** Direct writes need aligned memory, and V8 allocates a resizable buffer on page boundaries. */
function newWindow(): Uint8Array {
  return new Uint8Array(new ArrayBuffer(WINDOW_BYTES, { maxByteLength: WINDOW_BYTES }), 0, WINDOW_BYTES);
}

/** Reopens the file through its descriptor, because it may have been renamed. */
function reopenDirect(descriptor: number): number | undefined {
  if (process.platform !== 'linux') return undefined;
  return fallbackOnSystemError(undefined, () =>
    openSync(`/proc/self/fd/${descriptor}`, constants.O_WRONLY | constants.O_DIRECT),
  );
}
