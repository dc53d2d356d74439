/**
 * Implements the `Compressor` interface. LZ4 comes from the native library lz4-napi if that library loads, and
 * otherwise from a JavaScript implementation. Raw deflate comes from zlib.
 *
 * 1. lz4-napi prefixes a block with its size (four bytes, little-endian). The prefix is removed after compressing and
 *    added before decompressing, so both LZ4 implementations store the same format. Despite the copying that this
 *    requires, the native decoder is ten times as fast as the JavaScript one on 64 KiB of JSON.
 * 2. Deflate decompression stops at the output size given by the caller, and must consume all of its input.
 * 3. Every result is a separate array, not a pooled buffer or a view of one.
 */
import { createRequire } from 'node:module';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { CompressorError, isError } from '@torc/base/errors';
import type { CompressionCodec, Compressor } from '@torc/base/ports/compressor';
import { compressLz4Block, decompressLz4Block } from '@torc/storage/compression/lz4-block';

/** The part of lz4-napi that is used. */
interface NativeLz4 {
  compressSync(data: Buffer): Buffer;
  uncompressSync(data: Buffer): Buffer;
}

const PREFIX_BYTES = 4;

/**
 * Blocks up to this size always use the JavaScript LZ4 implementation instead of the native library. On 4 KiB blocks,
 * the JavaScript version compresses in two thirds of the time and decompresses equally fast. It also allocates only one
 * array, whereas the native library allocates three off-heap arrays.
 */
const PLAIN_BYTES = 32 * 1024;

export interface NativeCompressorOptions {
  /** Use the JavaScript implementation of LZ4 even if the native library is available. */
  readonly plain?: boolean;
}

export class NativeCompressor implements Compressor {
  readonly codecs: readonly CompressionCodec[] = [0, 1, 2];
  /** Native LZ4 uses up to 8 MiB of memory, so it is not loaded until the first large block. */
  #needsLoading: boolean;
  #lz4: NativeLz4 | undefined;

  constructor(options: NativeCompressorOptions = {}) {
    this.#needsLoading = options.plain !== true;
  }

  compress(codec: CompressionCodec, input: Uint8Array, room?: Uint8Array): Uint8Array {
    switch (codec) {
      case 0:
        return new Uint8Array(input);
      case 1: {
        const lz4 = this.#nativeFor(input.length);
        if (lz4 === undefined) return compressLz4Block(input, room);
        return new Uint8Array(lz4.compressSync(asBuffer(input)).subarray(PREFIX_BYTES));
      }
      case 2:
        return new Uint8Array(deflateRawSync(input));
      default:
        throw new CompressorError(`unsupported codec ${String(codec)}`);
    }
  }

  decompress(codec: CompressionCodec, input: Uint8Array, sizeBytes: number, room?: Uint8Array): Uint8Array {
    switch (codec) {
      case 0:
        return checked(new Uint8Array(input), sizeBytes);
      case 1: {
        const lz4 = this.#nativeFor(sizeBytes);
        return lz4 === undefined ? decompressLz4Block(input, sizeBytes, room) : nativeLz4(lz4, input, sizeBytes);
      }
      case 2:
        return inflate(input, sizeBytes);
      default:
        throw new CompressorError(`unsupported codec ${String(codec)}`);
    }
  }

  #nativeFor(blockBytes: number): NativeLz4 | undefined {
    if (blockBytes <= PLAIN_BYTES) return undefined;
    if (this.#needsLoading) this.#lz4 = loadNative();
    this.#needsLoading = false;
    return this.#lz4;
  }
}

/** Returns undefined if the package, or its binary for this platform, is missing. */
function loadNative(): NativeLz4 | undefined {
  try {
    // webpack follows a direct call of `createRequire`, and then fails on the library's binary file.
    const load = Reflect.apply(createRequire, undefined, [import.meta.url]);
    return load('lz4-napi') as NativeLz4;
  } catch (error: unknown) {
    if (isError(error)) return undefined;
    throw error;
  }
}

function nativeLz4(lz4: NativeLz4, input: Uint8Array, sizeBytes: number): Uint8Array {
  // lz4-napi expects the uncompressed size as a prefix. It reports no error if the output is shorter than that size, so
  // the output length is checked after decompressing.
  const prefixed = Buffer.allocUnsafe(PREFIX_BYTES + input.length);
  prefixed.writeUInt32LE(sizeBytes, 0);
  prefixed.set(input, PREFIX_BYTES);
  let output: Buffer;
  try {
    output = lz4.uncompressSync(prefixed);
  } catch (error: unknown) {
    throw failure(error, 'LZ4');
  }
  return checked(new Uint8Array(output), sizeBytes);
}

function inflate(input: Uint8Array, sizeBytes: number): Uint8Array {
  let result: { buffer: Buffer; engine: { bytesWritten: number } };
  try {
    // With `info`, the result also reports how much input was consumed. The type declarations lack this option.
    const options = { maxOutputLength: Math.max(1, sizeBytes), info: true };
    result = inflateRawSync(input, options) as unknown as typeof result;
  } catch (error: unknown) {
    throw failure(error, 'deflate');
  }
  const { buffer, engine } = result;
  if (engine.bytesWritten !== input.length)
    throw new CompressorError('deflate: trailing bytes after the end of the stream');
  return checked(new Uint8Array(buffer), sizeBytes);
}

function checked(output: Uint8Array, sizeBytes: number): Uint8Array {
  if (output.length !== sizeBytes)
    throw new CompressorError(`decompressed to ${output.length} bytes instead of ${sizeBytes}`);
  return output;
}

/** The libraries reject bad input with an error that has a code. Any other error is a bug, and is rethrown. */
function failure(error: unknown, codec: string): CompressorError {
  if (!isError(error) || !('code' in error)) throw error;
  return new CompressorError(`${codec}: ${error.message}`);
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
