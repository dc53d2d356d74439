/** A connection of a load. It has one pipeline in progress, and reconnects until it is closed. */
import { ClientConnection, type ClientSocket, type ClientSocketEvents } from '@torc/wire/resp/client-connection';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { causeOfError, ErrorReply, type Reply } from '@torc/wire/resp/reply';

export const RECONNECT_MS = 500;

/** A simulated or a real ring, as its clients see it. */
export interface LoadTarget {
  readonly nodeCount: number;
  nowMs(): number;
  sleep(ms: number): Promise<void>;
  dial(node: number, events: ClientSocketEvents): ClientSocket;
}

export interface PipelineResult {
  readonly replies: Reply[];
  /** The code of the first error, or `disconnected`. */
  error: string | undefined;
}

export class LoadConnection {
  readonly #target: LoadTarget;
  readonly #node: number;
  #link: ClientConnection;
  #pending: { readonly length: number; readonly result: PipelineResult; resolve(): void } | undefined;
  #isClosed = false;

  constructor(target: LoadTarget, node: number) {
    this.#target = target;
    this.#node = node % target.nodeCount;
    this.#link = this.#connect();
  }

  get isReady(): boolean {
    return this.#link.wasReady && this.#link.end === undefined;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  send(commands: readonly (readonly string[])[]): Promise<PipelineResult> {
    return new Promise((resolve) => {
      const result: PipelineResult = { replies: [], error: undefined };
      this.#pending = { length: commands.length, result, resolve: () => resolve(result) };
      if (!this.isReady) return this.#endPipeline('disconnected');
      this.#link.write(Buffer.concat(commands.map((command) => encodeRespCommand(command, allocatePooled))));
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#link.close('the load has ended');
  }

  #connect(): ClientConnection {
    return new ClientConnection((events) => this.#target.dial(this.#node, events), [], {
      ready: () => {},
      reply: (reply) => this.#onReply(reply),
      ended: () => void this.#reconnect(),
    });
  }

  async #reconnect(): Promise<void> {
    this.#endPipeline('disconnected');
    await this.#target.sleep(RECONNECT_MS);
    if (!this.#isClosed) this.#link = this.#connect();
  }

  #onReply(reply: Reply): void {
    if (this.#pending === undefined) throw new Error(`node ${this.#node + 1} sent a reply without a request`);
    const { length, result } = this.#pending;
    // The reply to EXEC may contain errors.
    const error: unknown = Array.isArray(reply) ? reply.find((item) => item instanceof ErrorReply) : reply;
    if (error instanceof ErrorReply) result.error ??= causeOfError(error).code;
    if (result.replies.push(reply) === length) this.#endPipeline();
  }

  #endPipeline(error?: string): void {
    if (this.#pending === undefined) return;
    this.#pending.result.error ??= error;
    this.#pending.resolve();
    this.#pending = undefined;
  }
}

/** Converts an integer or a bulk string. A missing value counts as 0. */
export function numberOf(reply: Reply | undefined): number {
  return Number(reply instanceof Uint8Array ? Buffer.from(reply).toString() : reply);
}

function allocatePooled(length: number): Uint8Array {
  return Buffer.allocUnsafe(length);
}
