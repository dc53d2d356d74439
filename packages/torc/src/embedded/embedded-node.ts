/** Runs library calls on an in-process node (standalone or a ring member), and tracks the pending ones. */
import type { PendingCall } from '@torc/client/api/call';
import type { KeyTracking, MessageSink, SubscriptionTopics } from '@torc/client/api/driver';
import { TorcError } from '@torc/client/api/errors';
import { errorOfReply, toUnknownOutcomeError } from '@torc/client/driver/reply-parsers';
import type { CommandChannel, Request } from '@torc/client/driver/channel';
import { DecodingReplyBuffer } from '@torc/commands/embedded/decoding-reply-buffer';
import { type EmbeddedHost, shareLookupCounts, startEmbeddedHost } from '@torc/commands/embedded/embedded-host';
import { JsValueReplyBuffer } from '@torc/commands/embedded/js-value-reply-buffer';
import { EmbeddedCommands } from '@torc/commands/embedded/embedded-commands';
import { subscribeEmbedded } from '@torc/commands/embedded/embedded-subscriptions';
import { PlanRunner } from '@torc/commands/plan-runner';
import type { NodePorts } from '@torc/node/compose';
import type { TorcNode } from '@torc/node/node';
import type { RingApi } from '@torc/control/ring-api';
import type { CommitLogBatchListener } from '@torc/node/node-parts';
import type { EmbeddedServerOptions } from '@torc/server/embedded-server';
import { errorCodeOf } from '@torc/server/process/error-code';
import type { RespServer } from '@torc/server/resp/resp-server';
import { ScriptThreads } from '@torc/server/scripts/script-threads';
import { EmbeddedTracking } from './embedded-tracking.ts';
import { throwLoadError, toTorcError } from './failures.ts';
import { keepAlive } from './keep-alive.ts';

type Reply = Awaited<ReturnType<CommandChannel['ask']>>;

export class EmbeddedNode implements CommitLogBatchListener {
  readonly node: TorcNode;
  readonly #host: EmbeddedHost;
  readonly #commands: EmbeddedCommands;
  /** Runs the commands of `Store.command`. */
  readonly #rawCommands: EmbeddedCommands;
  readonly #tracking: EmbeddedTracking;
  #server: RespServer | undefined;
  #listening: Promise<number> | undefined;
  /**
   * The `reject` functions of the pending calls' promises. When the node stops, they are called to fail those calls. A
   * simpler design would pass each call to `Promise.race` with one promise that settles when the node stops, but that
   * would leak memory for every call until then.
   */
  readonly #pendingCalls = new Set<(why: TorcError) => void>();
  readonly #workers = new ScriptThreads();
  readonly #sinks = new Set<MessageSink>();
  #onIdle: (() => void) | undefined;
  #stopReason: TorcError | undefined;

  constructor(node: TorcNode, ports: NodePorts, ring?: RingApi) {
    this.node = node;
    this.#host = startEmbeddedHost(node, ports, this.#workers, ring);
    this.#commands = new EmbeddedCommands(this.#host, new JsValueReplyBuffer());
    this.#rawCommands = new EmbeddedCommands(this.#host, new DecodingReplyBuffer());
    this.#tracking = new EmbeddedTracking(node.keyChanges, ports.clock);
  }

  ask(
    { args, connectionLevel, isRaw }: Request,
    db: number,
    call: PendingCall,
    runner: PlanRunner,
  ): Reply | Promise<Reply> {
    if (this.#stopReason !== undefined) throw this.#stopReason;
    try {
      const commands = isRaw === true ? this.#rawCommands : this.#commands;
      const reply = commands.ask(args, db, connectionLevel, call, runner);
      if (reply instanceof Promise) return this.#wait(reply, call);
      const error = refusalOf(reply, call);
      if (error !== undefined) throw error;
      return reply;
    } catch (error) {
      throw toTorcError(error, call);
    }
  }

  subscribe({ names, arePatterns }: SubscriptionTopics, sink: MessageSink): void {
    if (this.#stopReason !== undefined) throw this.#stopReason;
    // Copy each message, because all subscribers share its arrays, which may be views of a larger buffer.
    const end = subscribeEmbedded(this.node.broker, arePatterns ? 'pattern' : 'channel', names, (message, pattern) =>
      sink.message(copyOf(message.channel), copyOf(message.payload), pattern && copyOf(pattern)),
    );
    if (typeof end === 'string') throw new TorcError('invalid', end);
    this.#sinks.add(sink);
    sink.whenEnded(keepAlive());
    sink.whenEnded(() => {
      this.#sinks.delete(sink);
      end();
    });
  }

  track(key: Uint8Array, onChange: () => void): KeyTracking {
    if (this.#stopReason !== undefined) throw this.#stopReason;
    return this.#tracking.track(key, onChange);
  }

  /** Starts to serve RESP, unless it does already, and resolves with the port. */
  listen(options: Omit<EmbeddedServerOptions, 'scripts' | 'shutdown' | 'version'>): Promise<number> {
    return (this.#listening ??= this.#listen(options).catch((error: unknown) => {
      this.#listening = undefined;
      throw error instanceof TorcError
        ? error
        : new TorcError('io', `cannot listen on port ${options.port}: ${listenProblemOf(error)}`, { cause: error });
    }));
  }

  async #listen(options: Parameters<EmbeddedNode['listen']>[0]): Promise<number> {
    // The server is loaded on demand, because most applications never listen.
    const [{ embeddedServer }, { packageVersion }] = await Promise.all([
      import('@torc/server/embedded-server'),
      import('@torc/cli/version'),
    ]).catch(throwLoadError);
    if (this.#stopReason !== undefined) throw this.#stopReason;
    const { clock, scripts } = this.#host;
    const shutdown = (): void => this.#server?.stopped();
    this.#server = embeddedServer(this.node, clock, { ...options, scripts, shutdown, version: packageVersion() });
    shareLookupCounts(this.#host, this.#server.info.stats);
    return this.#server.listen();
  }

  durable(batch: number): void {
    this.#host.batches.durable(batch);
    this.#server?.durable(batch);
  }

  abandoned(above: number): void {
    this.#server?.abandoned(above);
  }

  refused(batch: number): void {
    this.#host.batches.refused(batch);
    this.#server?.refused(batch);
  }

  /**
   * Handles a failure of the node. If the node is a ring member, all calls fail from now on. A standalone node still
   * serves reads of durable values.
   */
  stopped(error: Error): void {
    this.#server?.stopped();
    if (this.node.member === undefined) this.#host.batches.stopped(error);
    else this.abort(new TorcError('closed', `the node has stopped: ${error.message}`, { cause: error }));
  }

  /** Fails all subscriptions, and all pending and future calls, with this error. */
  abort(why: TorcError): void {
    this.#stopReason ??= why;
    this.#server?.stopped();
    void this.#server?.close();
    this.node.keyLocks.stop();
    this.#tracking.close();
    for (const sink of this.#sinks) sink.failed(why);
    for (const abort of this.#pendingCalls) {
      abort(why);
      this.#ended(abort);
    }
    this.node.waits.stop();
  }

  /** Waits for pending calls, then closes the node. The caller must ensure that no new calls arrive. */
  async close(): Promise<void> {
    this.#tracking.close();
    this.node.waits.stop();
    if (this.#pendingCalls.size > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    for (const sink of this.#sinks) sink.failed(new TorcError('closed', 'the node was closed'));
    await Promise.allSettled([this.#listening]);
    this.#server?.finish();
    await this.#server?.idle();
    await this.node.close();
    await this.#server?.close();
    this.#workers.close();
  }

  #wait(coming: Promise<Reply>, call: PendingCall): Promise<Reply> {
    return new Promise((resolve, reject) => {
      const abort = (why: TorcError): void => reject(call.isWrite ? toUnknownOutcomeError(why, call) : why);
      // Register the call as pending, so that it is rejected if the node stops. If the node has already stopped, reject
      // the call at once. That can happen when executing this very command made the node fail.
      if (this.#stopReason === undefined) this.#pendingCalls.add(abort);
      else abort(this.#stopReason);
      coming.then(
        (reply) => {
          this.#ended(abort);
          const error = refusalOf(reply, call);
          return error === undefined ? resolve(reply) : reject(error);
        },
        (error: unknown) => {
          this.#ended(abort);
          reject(toTorcError(error, call));
        },
      );
    });
  }

  #ended(abort: (why: TorcError) => void): void {
    this.#pendingCalls.delete(abort);
    if (this.#pendingCalls.size === 0) this.#onIdle?.();
  }
}

/** Returns a listener for a node that is still starting. It passes the events on once `now` returns the node. */
export function batchListenerFor(now: () => EmbeddedNode | undefined): CommitLogBatchListener {
  return {
    durable: (batch) => now()?.durable(batch),
    refused: (batch) => now()?.refused(batch),
    abandoned: (above) => now()?.abandoned(above),
    stopped: (error) => now()?.stopped(error),
  };
}

function listenProblemOf(error: unknown): string {
  if (errorCodeOf(error) !== 'EADDRINUSE') return String(error);
  return 'it is in use (EADDRINUSE). Omit the option port to get a free one';
}

function copyOf(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes);
}

/** Converts an error reply to a `TorcError`, and strips the RESP error code from its message. */
function refusalOf(reply: Reply, call: PendingCall): TorcError | undefined {
  const error = errorOfReply(reply, call);
  if (error === undefined || error.code === 'unknown' || error.code === 'script') return error;
  const { code, message } = error;
  return new TorcError(message.startsWith('STOPPED ') ? 'closed' : code, message.replace(/^[A-Z]+ /, ''));
}

/**
 * Creates the `CommandChannel` through which a `Store` sends its requests to database `db` of an in-process node. The
 * callback `now` returns the running node, or throws the error `closed` while the node is down.
 */
export function createEmbeddedCommandChannel(
  db: number,
  now: () => EmbeddedNode,
  { close = () => Promise.resolve(), name }: { readonly close?: () => Promise<void>; readonly name?: string } = {},
): CommandChannel {
  // The calls that were pending on a killed node never leave their runner, so a restarted node needs a new one.
  const runners = new WeakMap<EmbeddedNode, PlanRunner>();
  return {
    ask(request, call) {
      call.subject = request;
      call.node = name;
      const node = now();
      let runner = runners.get(node);
      if (runner === undefined) runners.set(node, (runner = new PlanRunner()));
      return node.ask(request, db, call, runner);
    },
    subscribe: (topics, sink) => now().subscribe(topics, sink),
    track: (key, onChange) => now().track(key, onChange),
    close,
  };
}
