/**
 * The simulator's compressor. It implements the stored and LZ4 codecs in plain TypeScript, so that a run is the same on
 * every machine. Raw deflate is omitted: it needs the runtime's zlib, and callers have to handle missing codecs anyway.
 */
import { CompressorError } from '@torc/base/errors';
import type { CompressionCodec, Compressor } from '@torc/base/ports/compressor';
import { compressLz4Block, decompressLz4Block } from '@torc/storage/compression/lz4-block';

export class SimCompressor implements Compressor {
  readonly codecs: readonly CompressionCodec[] = [0, 1];

  compress(codec: CompressionCodec, input: Uint8Array): Uint8Array {
    if (codec === 0) return input.slice();
    if (codec === 1) return compressLz4Block(input);
    throw new CompressorError(`unsupported codec ${codec}`);
  }

  decompress(codec: CompressionCodec, input: Uint8Array, sizeBytes: number, room?: Uint8Array): Uint8Array {
    if (codec === 1) return decompressLz4Block(input, sizeBytes, room);
    if (codec !== 0) throw new CompressorError(`unsupported codec ${codec}`);
    if (input.length !== sizeBytes) throw new CompressorError(`${input.length} bytes instead of ${sizeBytes}`);
    return input.slice();
  }
}
