/**
 * Splits a stream of bytes into numbered lines of text. It accepts UTF-8 and UTF-16, with or without a byte-order mark,
 * and any line endings. Invalid text is an error, because replacing it would change the data.
 */
import { isUtf8 } from 'node:buffer';
import { TextDecoder } from 'node:util';
import { CodecError } from '@torc/base/errors';
import { encodingOf } from '@torc/server/process/decode-text-file';

/** Enough for any line of an export: 1 MiB at six characters a byte, and then a 17 MiB element in hexadecimal. */
export const MAX_LINE_BYTES: number = 48 * 1024 * 1024;

const LF = 0x0a;
const CR = 0x0d;

export class LineSplitter {
  /** The number of the line that is being read, from 1. */
  lineNumber = 1;
  readonly #utf16: TextDecoder | undefined;
  #parts: Uint8Array[] = [];
  #sizeBytes = 0;
  #isAfterCr = false;

  /** `start` has the first two bytes of the input. */
  constructor(start: Uint8Array) {
    const encoding = encodingOf(start);
    if (encoding !== 'utf-8') this.#utf16 = new TextDecoder(encoding, { fatal: true });
  }

  /** Yields the lines that this chunk completes. `undefined` ends the input, and completes the last line. */
  *push(chunk: Uint8Array | undefined): Generator<string> {
    const bytes = this.#asUtf8(chunk);
    let start = 0;
    for (let at = 0; at < bytes.length; at += 1) {
      const byte = bytes[at];
      const isSecondHalf = this.#isAfterCr && byte === LF;
      this.#isAfterCr = byte === CR;
      if (byte !== LF && byte !== CR) continue;
      if (!isSecondHalf) {
        this.#keep(bytes.subarray(start, at));
        yield this.#take();
        this.lineNumber += 1;
      }
      start = at + 1;
    }
    this.#keep(bytes.subarray(start));
    if (chunk === undefined) yield this.#take();
  }

  #asUtf8(chunk: Uint8Array | undefined): Uint8Array {
    if (this.#utf16 === undefined) return chunk ?? new Uint8Array(0);
    try {
      return Buffer.from(this.#utf16.decode(chunk, { stream: chunk !== undefined }));
    } catch (error) {
      if (!(error instanceof TypeError)) throw error;
      throw new CodecError('this line or a later one is not valid UTF-16: the file is damaged or truncated');
    }
  }

  #keep(part: Uint8Array): void {
    this.#sizeBytes += part.length;
    if (this.#sizeBytes > MAX_LINE_BYTES) {
      throw new CodecError('the line is longer than 48 MiB: split a large collection into lines with "more": true');
    }
    this.#parts.push(part);
  }

  #take(): string {
    const line = Buffer.concat(this.#parts);
    this.#parts = [];
    this.#sizeBytes = 0;
    if (!isUtf8(line)) throw new CodecError('the text is not valid UTF-8: save the file as UTF-8 or UTF-16');
    return line.toString('utf8');
  }
}
