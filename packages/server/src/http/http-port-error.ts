/**
 * The HTTP port is in use or not permitted. This class has its own file so that callers can handle it without loading
 * the HTTP server.
 */
export class HttpPortError extends Error {
  override readonly name = 'HttpPortError';

  constructor(port: number, cause: Error) {
    super(
      `cannot listen on HTTP port ${port} (${cause.message}); choose another with --http-port, or 0 for a free one`,
      {
        cause,
      },
    );
  }
}
