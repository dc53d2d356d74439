/**
 * The client's connection to one node. It is opened on demand and reopened after a failure. The endpoint also tracks
 * the consistency level that is set on the connection, and a backoff after failures.
 */
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import type { PendingCall } from '../api/call.ts';
import { TorcError } from '../api/errors.ts';
import type { Level } from '@torc/base/consistency-level';
import { ConnectionLost, Pipeline, type PipelineLimits } from '../connection/pipeline.ts';
import type { ClientPlatform } from '../connection/platform.ts';
import type { ConnectionSetup } from '../connection/setup.ts';
import type { Argument } from '../driver/channel.ts';

const FIRST_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 2000;

export interface EndpointOptions {
  readonly address: string;
  readonly setup: ConnectionSetup;
  readonly limits: PipelineLimits;
  /** Called when the connection fails. */
  readonly lost: () => void;
}

export class Endpoint {
  readonly address: string;
  readonly #platform: ClientPlatform;
  readonly #options: EndpointOptions;
  #pipeline: Pipeline | undefined;
  /** Replaced connections that still have pending requests. */
  readonly #retired = new Set<Pipeline>();
  /** The connections of blocking commands: those in use, and one that is kept for the next command. */
  readonly #blocked = new Set<Endpoint>();
  #spare: Endpoint | undefined;
  /** The level last set on this connection with `TORC.LEVEL`. */
  #connectionLevel: Level = 'quorum';
  #isClosed = false;
  #failures = 0;
  #backoffUntilMs = 0;

  constructor(platform: ClientPlatform, options: EndpointOptions) {
    this.address = options.address;
    this.#platform = platform;
    this.#options = options;
  }

  /** Whether the node is in backoff after a recent failure. Other nodes are tried first. */
  get isPaused(): boolean {
    return this.#backoffUntilMs > 0 && this.#platform.clock.monotonicMs() < this.#backoffUntilMs;
  }

  /**
   * Sends a command, or throws if that is impossible. `connectionLevel` is set on the connection first, for commands
   * that have no `LEVEL` option.
   */
  ask(args: readonly Argument[], call: PendingCall, connectionLevel?: Level): Promise<Reply> {
    if (this.#isClosed) throw new TorcError('closed', 'the connection was closed by the client');
    const pipeline = this.#connected();
    const receivedChunks = pipeline.receivedChunks;
    call.whenInterrupted(() => {
      // If the call timed out and nothing arrived on the connection since the call began, the connection may be dead.
      // Open a new connection for later calls, but keep the old one open for pending calls that have not timed out yet.
      if (call.leftMs === 0 && pipeline.receivedChunks === receivedChunks && this.#pipeline === pipeline) {
        this.#pipeline = undefined;
        this.#retired.add(pipeline);
        this.#onFailure(pipeline);
      }
      if (this.#retired.has(pipeline)) pipeline.retire();
    });
    const request = encodeRespCommand(args, allocatePooled);
    if (connectionLevel !== undefined && connectionLevel !== this.#connectionLevel) {
      const level = levelBytes(connectionLevel);
      // Check that the pipeline has room for both TORC.LEVEL and the command before queuing either. Otherwise
      // TORC.LEVEL could be rejected for lack of room while a shorter command is accepted. `#connectionLevel` would
      // then no longer match the server's state, and the connection would have to be closed while other calls are using
      // it.
      pipeline.requireRoom(2, level.length + request.length);
      this.#connectionLevel = connectionLevel;
      this.#setLevel(pipeline, level);
    }
    return pipeline.ask(request, call);
  }

  /** Like `ask`, on a connection that no other command uses meanwhile. A call that is cut short closes it. */
  async askOnOwnConnection(args: readonly Argument[], call: PendingCall, connectionLevel?: Level): Promise<Reply> {
    if (this.#isClosed) throw new TorcError('closed', 'the connection was closed by the client');
    const own = this.#spare ?? new Endpoint(this.#platform, { ...this.#options, lost: () => {} });
    this.#spare = undefined;
    this.#blocked.add(own);
    call.whenInterrupted(() => own.close());
    try {
      const reply = await own.ask(args, call, connectionLevel);
      if (!call.isOver && !own.#isClosed) this.#spare ??= own;
      return reply;
    } finally {
      this.#blocked.delete(own);
      if (this.#spare !== own) own.close();
    }
  }

  /** Closes the connection once all pending requests are answered. Used when the node has left the slot table. */
  retire(): void {
    this.#spare?.close();
    this.#spare = undefined;
    const pipeline = this.#pipeline;
    if (pipeline === undefined || pipeline.hasEnded) return;
    this.#pipeline = undefined;
    this.#retired.add(pipeline);
    pipeline.retire();
  }

  get hasConnection(): boolean {
    return (
      this.#retired.size > 0 ||
      this.#blocked.size > 0 ||
      this.#spare !== undefined ||
      this.#pipeline?.hasEnded === false
    );
  }

  /** Closes the endpoint permanently. Pending requests fail. */
  close(): void {
    this.#isClosed = true;
    this.#pipeline?.close();
    for (const one of [...this.#retired, ...this.#blocked]) one.close();
    this.#spare?.close();
  }

  #connected(): Pipeline {
    if (this.#pipeline !== undefined && !this.#pipeline.hasEnded) return this.#pipeline;
    const { address, setup, limits } = this.#options;
    const pipeline = new Pipeline(this.#platform, address, limits, () => this.#ended(pipeline), setup);
    this.#pipeline = pipeline;
    this.#connectionLevel = 'quorum';
    return pipeline;
  }

  /**
   * Queues TORC.LEVEL, which sets the connection's consistency level, directly before the command that needs that
   * level. There is no need to wait for the reply, because nodes accept every level that passes the client's own
   * validation.
   */
  #setLevel(pipeline: Pipeline, level: Uint8Array): void {
    const requester = { isOver: false, isInternal: true, onSend: (): void => {} };
    pipeline.ask(level, requester).then(
      (reply) => {
        if (reply instanceof ErrorReply) pipeline.close();
      },
      (error: unknown) => {
        if (!(error instanceof ConnectionLost)) pipeline.close();
      },
    );
  }

  #ended(pipeline: Pipeline): void {
    this.#retired.delete(pipeline);
    if (this.#pipeline === pipeline) this.#onFailure(pipeline);
  }

  #onFailure({ hasAnswered }: Pipeline): void {
    this.#failures = hasAnswered ? 1 : this.#failures + 1;
    const pauseMs = Math.min(MAX_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** Math.min(this.#failures - 1, 10));
    this.#backoffUntilMs = this.#platform.clock.monotonicMs() + pauseMs * (0.5 + this.#platform.fraction() / 2);
    this.#options.lost();
  }
}

function levelBytes(level: Level): Uint8Array {
  return encodeRespCommand(['TORC.LEVEL', 'READ', String(level), 'WRITE', String(level)]);
}

/** Uses Node's pool, because a separate buffer for each small request costs more than encoding it. */
function allocatePooled(length: number): Uint8Array {
  return Buffer.allocUnsafe(length);
}
