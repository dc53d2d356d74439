/**
 * The client's connection to one node. It is opened on demand and reopened after a failure. The endpoint also tracks
 * the consistency level that is set on the connection, and a backoff after failures.
 */
import type { Timer } from '@torc/base/ports/clock';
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
/** A connection that has not answered its first request after this long is replaced. */
const PROBE_MS = 3000;
/** Interval at which the unused connections of blocking commands are closed, except one. */
const SPARE_MS = 5000;

const PING = encodeRespCommand(['PING']);
const INTERNAL = { isOver: false, isInternal: true, onSend: (): void => {} };
/** The lanes limit the requests of an endpoint. */
const NO_LIMITS: PipelineLimits = { requests: Infinity, bytes: Infinity };

/** With `default`, the node applies the database's default level, or else the node's. */
type ConnectionLevel = Level | 'default';

export interface EndpointOptions {
  readonly address: string;
  readonly setup: ConnectionSetup;
  /** Whether the application has given this address. */
  readonly isSeed: boolean;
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
  /** The connections of blocking commands: those in use, and those that are kept for the next commands. */
  readonly #blocked = new Set<Endpoint>();
  readonly #spares: Endpoint[] = [];
  #spareTimer: Timer | undefined;
  /** The level last set on this connection with `TORC.LEVEL`. */
  #connectionLevel: ConnectionLevel = 'default';
  #isClosed = false;
  #failures = 0;
  #backoffUntilMs = 0;
  #dialedMs = 0;
  #hasEverAnswered = false;
  readonly #connectListeners = new Set<() => void>();

  constructor(platform: ClientPlatform, options: EndpointOptions) {
    this.address = options.address;
    this.#platform = platform;
    this.#options = options;
  }

  /** Whether the node is in backoff after a recent failure. Other nodes are tried first. */
  get isPaused(): boolean {
    return this.#backoffUntilMs > 0 && this.#platform.clock.monotonicMs() < this.#backoffUntilMs;
  }

  /** Whether the node has answered on the current connection. A proxy may accept a connection that leads nowhere. */
  get isConnected(): boolean {
    return this.#pipeline !== undefined && this.#pipeline.hasAnswered && !this.#pipeline.hasEnded;
  }

  get isConnecting(): boolean {
    return this.#pipeline !== undefined && !this.#pipeline.hasAnswered && !this.#pipeline.hasEnded;
  }

  /** Whether the client has reason to believe that its packets can reach this address. */
  get isKnownRoute(): boolean {
    return this.#options.isSeed || this.#hasEverAnswered;
  }

  /** For how long the endpoint has been connecting, or `Infinity` if it is not, or if an earlier attempt has failed. */
  get firstAttemptMs(): number {
    const isFirst = this.isConnecting && this.#failures <= (this.#hasEverAnswered ? 1 : 0);
    return isFirst ? this.#platform.clock.monotonicMs() - this.#dialedMs : Infinity;
  }

  /** Starts to connect, unless the node is in backoff. `listener` is called when the attempt succeeds or fails. */
  connect(listener: () => void): void {
    const isStuck = this.isConnecting && this.#platform.clock.monotonicMs() - this.#dialedMs > PROBE_MS;
    if (isStuck) this.#replace(this.#pipeline as Pipeline);
    if (this.#isClosed || this.isConnected || this.isPaused) return;
    this.#connectListeners.add(listener);
    if (this.isConnecting) return;
    const pipeline = this.#connected();
    // A setup request serves as the probe, and its user may not be allowed to PING. `#ended` handles a failure.
    if (this.#options.setup.requests.length === 0) pipeline.ask(PING, INTERNAL).catch(() => {});
  }

  /** Replaces the current connection if the call times out, and nothing has arrived on it from now until then. */
  failIfSilent(call: PendingCall): void {
    const pipeline = this.#pipeline;
    if (pipeline === undefined) return;
    const { receivedChunks } = pipeline;
    call.whenInterrupted(() => {
      const isSilent = call.leftMs === 0 && pipeline.receivedChunks === receivedChunks && !pipeline.hasEnded;
      if (isSilent && this.#pipeline === pipeline) this.#replace(pipeline);
      else if (this.#retired.has(pipeline)) pipeline.retire();
    });
  }

  /**
   * Sends a command, or throws if that is impossible. `connectionLevel` is set on the connection first, for commands
   * that have no `LEVEL` option.
   */
  ask(args: readonly Argument[], call: PendingCall, connectionLevel?: ConnectionLevel): Promise<Reply> {
    if (this.#isClosed) throw new TorcError('closed', 'the connection was closed by the client');
    const pipeline = this.#connected();
    this.failIfSilent(call);
    const request = encodeRespCommand(args, allocatePooled);
    if (connectionLevel !== undefined && connectionLevel !== this.#connectionLevel)
      this.#setLevel(pipeline, connectionLevel);
    return pipeline.ask(request, call);
  }

  /** Like `ask`, on a connection that no other command uses meanwhile. A call that is cut short closes it. */
  async askOnOwnConnection(
    args: readonly Argument[],
    call: PendingCall,
    connectionLevel?: ConnectionLevel,
  ): Promise<Reply> {
    if (this.#isClosed) throw new TorcError('closed', 'the connection was closed by the client');
    const own = this.#spares.pop() ?? new Endpoint(this.#platform, { ...this.#options, lost: () => {} });
    this.#blocked.add(own);
    call.whenInterrupted(() => own.close());
    // The library's reads end their wait before their timeout, so a timeout means that the node may hang.
    if (!call.isWrite) this.failIfSilent(call);
    try {
      const reply = await own.ask(args, call, connectionLevel);
      if (!call.isOver && !own.#isClosed && this.#spares.push(own) > 1)
        this.#spareTimer ??= this.#platform.clock.setTimer(SPARE_MS, () => this.#closeSpares(1), 'background');
      return reply;
    } finally {
      this.#blocked.delete(own);
      if (this.#spares.at(-1) !== own) own.close();
    }
  }

  /** Closes the connection once all pending requests are answered. Used when the node has left the slot table. */
  retire(): void {
    this.#closeSpares(0);
    const pipeline = this.#pipeline;
    if (pipeline === undefined || pipeline.hasEnded) return;
    this.#pipeline = undefined;
    this.#retired.add(pipeline);
    pipeline.retire();
  }

  get hasConnection(): boolean {
    return (
      this.#retired.size > 0 || this.#blocked.size > 0 || this.#spares.length > 0 || this.#pipeline?.hasEnded === false
    );
  }

  /** Closes the endpoint permanently. Pending requests fail. */
  close(): void {
    this.#isClosed = true;
    this.#pipeline?.close();
    for (const one of [...this.#retired, ...this.#blocked]) one.close();
    this.#closeSpares(0);
  }

  #closeSpares(keptCount: number): void {
    this.#spareTimer?.cancel();
    this.#spareTimer = undefined;
    for (const spare of this.#spares.splice(keptCount)) spare.close();
  }

  #connected(): Pipeline {
    if (this.#pipeline !== undefined && !this.#pipeline.hasEnded) return this.#pipeline;
    const { address, setup } = this.#options;
    const pipeline = new Pipeline(this.#platform, address, NO_LIMITS, () => this.#ended(pipeline), setup);
    this.#pipeline = pipeline;
    this.#connectionLevel = 'default';
    this.#dialedMs = this.#platform.clock.monotonicMs();
    pipeline.onFirstAnswer = () => {
      this.#hasEverAnswered = true;
      this.#notifyListeners();
    };
    return pipeline;
  }

  /**
   * Queues TORC.LEVEL, which sets the connection's consistency level, directly before the command that needs that
   * level. There is no need to wait for the reply, because nodes accept every level that passes the client's own
   * validation.
   */
  #setLevel(pipeline: Pipeline, level: ConnectionLevel): void {
    const previous = this.#connectionLevel;
    this.#connectionLevel = level;
    // A user without the permission for TORC.LEVEL may still name `quorum`, and gets the default level.
    const isOptional = [level, previous].every((one) => one === 'default' || one === 'quorum');
    sendLevel(pipeline, level, isOptional ? 'ignore' : 'close');
  }

  /** Later calls get a new connection. The old one stays open for the pending calls that have not timed out yet. */
  #replace(pipeline: Pipeline): void {
    this.#pipeline = undefined;
    this.#retired.add(pipeline);
    this.#onFailure(pipeline);
    pipeline.retire();
  }

  #notifyListeners(): void {
    for (const listener of this.#connectListeners) listener();
    this.#connectListeners.clear();
  }

  #ended(pipeline: Pipeline): void {
    this.#retired.delete(pipeline);
    if (this.#pipeline === pipeline) this.#onFailure(pipeline);
  }

  #onFailure({ hasAnswered }: Pipeline): void {
    this.#failures = hasAnswered ? 1 : this.#failures + 1;
    const pauseMs = Math.min(MAX_BACKOFF_MS, FIRST_BACKOFF_MS * 2 ** Math.min(this.#failures - 1, 10));
    this.#backoffUntilMs = this.#platform.clock.monotonicMs() + pauseMs * (0.5 + this.#platform.fraction() / 2);
    this.#notifyListeners();
    this.#options.lost();
  }
}

function sendLevel(pipeline: Pipeline, level: ConnectionLevel, onRefusal: 'close' | 'ignore'): void {
  pipeline.ask(encodeRespCommand(['TORC.LEVEL', 'READ', String(level), 'WRITE', String(level)]), INTERNAL).then(
    (reply) => {
      if (reply instanceof ErrorReply && onRefusal === 'close') pipeline.close();
    },
    (error: unknown) => {
      if (!(error instanceof ConnectionLost)) pipeline.close();
    },
  );
}

/** Uses Node's pool, because a separate buffer for each small request costs more than encoding it. */
function allocatePooled(length: number): Uint8Array {
  return Buffer.allocUnsafe(length);
}
