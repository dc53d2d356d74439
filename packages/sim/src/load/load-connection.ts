/** A connection of a load. It has one pipeline in progress, and reconnects until it is closed. */
import { ClientConnection, type ClientSocket, type ClientSocketEvents } from '@torc/wire/resp/client-connection';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { causeOfError, ErrorReply, type Reply } from '@torc/wire/resp/reply';

export const RECONNECT_MS = 500;

/** The error of a pipeline whose client has closed the connection after its timeout. */
export const GAVE_UP = 'gave up';

/** A simulated or a real ring, as its clients see it. */
export interface LoadTarget {
  readonly nodeCount: number;
  /** The commands with which each connection begins. */
  readonly setup?: readonly (readonly string[])[];
  nowMs(): number;
  sleep(ms: number): Promise<void>;
  dial(node: number, events: ClientSocketEvents): ClientSocket;
}

export interface PipelineResult {
  readonly replies: Reply[];
  /** The code of the first error, `disconnected` or `GAVE_UP`. */
  error: string | undefined;
  /** The time at which the client gave up. */
  leftMs?: number;
}

export class LoadConnection {
  /** A pipeline that takes longer is abandoned, and ends once the connection has been replaced. */
  timeoutMs: number | undefined = undefined;
  /** When the latest error reply arrived, or the connection broke. */
  lastErrorMs: number = Number.NEGATIVE_INFINITY;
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
      if (this.timeoutMs !== undefined) void this.#giveUpAfter(this.timeoutMs, result);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#link.close('the load has ended');
  }

  #connect(): ClientConnection {
    const setup = (this.#target.setup ?? []).map((command) => encodeRespCommand(command));
    const link: ClientConnection = new ClientConnection((events) => this.#target.dial(this.#node, events), setup, {
      ready: () => this.#endPipeline(),
      reply: (reply) => this.#onReply(reply),
      ended: () => void (this.#link === link && this.#reconnect()),
    });
    return link;
  }

  async #giveUpAfter(timeoutMs: number, result: PipelineResult): Promise<void> {
    await this.#target.sleep(timeoutMs);
    if (this.#pending?.result !== result || this.#isClosed) return;
    const abandoned = this.#link;
    result.error = GAVE_UP;
    result.leftMs = this.#target.nowMs();
    this.#link = this.#connect();
    abandoned.close('the request has timed out');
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
    if (error instanceof ErrorReply) this.#fail(result, causeOfError(error).code);
    if (result.replies.push(reply) === length) this.#endPipeline();
  }

  #fail(result: PipelineResult, error: string): void {
    result.error ??= error;
    this.lastErrorMs = this.#target.nowMs();
  }

  #endPipeline(error?: string): void {
    if (this.#pending === undefined) return;
    if (error !== undefined) this.#fail(this.#pending.result, error);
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
