/**
 * The block compression port. It is synchronous, because blocks are small and the caller chooses the thread.
 *
 * Contract:
 * - Codec numbers are part of the file formats and are never reused: 0 uncompressed, 1 LZ4 block, 2 raw deflate.
 * - `codecs` lists the codecs that this runtime supports, always including 0. Any other causes a `CompressorError`.
 * - Both methods return a new array, or may return a prefix of `room` if that is given and large enough. The result of
 *   `decompress` has exactly `sizeBytes` bytes.
 * - `decompress` does not trust its input, even though it has passed a checksum. Corrupt input or a size mismatch
 *   causes a `CompressorError`, and memory use is at most `sizeBytes` plus a constant.
 */
export interface Compressor {
  readonly codecs: readonly CompressionCodec[];
  compress(codec: CompressionCodec, input: Uint8Array, room?: Uint8Array): Uint8Array;
  decompress(codec: CompressionCodec, input: Uint8Array, sizeBytes: number, room?: Uint8Array): Uint8Array;
}

export type CompressionCodec = 0 | 1 | 2;
