/** An ordinary connection to the source, beside the replica's link. It reconnects when needed. */
import { retry, RETRY_POLICIES } from '../../retry.ts';
import { type SourceServer, ServerConnection, SourceConnectionError } from '../source/server-connection.ts';

export class SourceControlConnection {
  readonly #server: SourceServer;
  #connection: ServerConnection | undefined;

  constructor(server: SourceServer) {
    this.#server = server;
  }

  /** Runs `work`, and starts it again on a new connection after a loss. Calls must not overlap. */
  run<Result>(work: (connection: ServerConnection) => Promise<Result>): Promise<Result> {
    return retryUntilConnected(() => this.runOnce(work));
  }

  async runOnce<Result>(work: (connection: ServerConnection) => Promise<Result>): Promise<Result> {
    try {
      this.#connection ??= await ServerConnection.open(this.#server);
      return await work(this.#connection);
    } catch (error) {
      this.close();
      throw error;
    }
  }

  close(): void {
    this.#connection?.close();
    this.#connection = undefined;
  }
}

/** Repeats `attempt` while it fails with `SourceConnectionError`, for up to five minutes. */
export function retryUntilConnected<Result>(attempt: () => Promise<Result>): Promise<Result> {
  return retry(RETRY_POLICIES.importSource, (error) => error instanceof SourceConnectionError, attempt);
}
