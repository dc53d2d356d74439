/** The Sentinel port is in use or not permitted. */
export class SentinelPortError extends Error {
  override readonly name = 'SentinelPortError';

  constructor(port: number, cause: Error) {
    super(`cannot listen on Sentinel port ${port} (${cause.message}); choose another with --sentinel-port`, { cause });
  }
}
