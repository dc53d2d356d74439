/**
 * The end of the log at the last clean shutdown. It is stored in the manifest so that truncation can be detected: a
 * truncated segment has lost its closing frame and would look like the result of a crash.
 */
export interface CleanShutdownMarker {
  /** The number of the last log segment at shutdown. */
  readonly segment: number;
  /** End offset of the closing frame, which is also the file's length. */
  readonly endBytes: number;
  /** The number that the first log batch will get after the next startup. */
  readonly nextBatch: number;
  /**
   * Checksum of the frame that was written at the clean shutdown. The checksum depends on a random nonce in the
   * segment's header, so it distinguishes two segment files that have the same number.
   */
  readonly checksum: number;
}
