/** Runs the blocking commands of one connection, one at a time, and writes their replies. */
import type { BlockingCommand } from '@torc/commands/blocking-specs/wait-condition';
import type { ClientRedirectReplyCallback } from '@torc/commands/routing/forward';
import { BlockedCall } from '@torc/commands/blocked-clients/blocked-call';
import type { BlockingAttemptResult } from '@torc/commands/blocked-clients/attempt';
import type { ServerCommandCall } from '../../admin/server-info.ts';

export interface BlockingCommandListener {
  readonly redirect: ClientRedirectReplyCallback;
  /** Called when the command has found nothing, and begins to wait. */
  waits(): void;
  /** Called when the reply is in the connection's buffer, and the connection's `Call` describes it. */
  written(isRead: boolean, hasWaited: boolean): void;
  /** Called instead of `written` if `abandon` has ended the command before it found anything. */
  abandoned(): void;
}

interface Host {
  readonly maxWaitingBytes: number;
  underWay(more: number): void;
}

export class BlockingCommandRunner {
  /** Whether a blocking command has no reply yet. The connection's later commands must wait. */
  isActive = false;
  /** Whether that command's first attempt found nothing. */
  isWaiting = false;
  readonly #call: ServerCommandCall;
  readonly #host: Host;
  readonly #listener: BlockingCommandListener;
  #blocked: BlockedCall | undefined;

  constructor(call: ServerCommandCall, host: Host, listener: BlockingCommandListener) {
    this.#call = call;
    this.#host = host;
    this.#listener = listener;
  }

  /** The socket is read until more input than this is buffered. */
  get readAheadBytes(): number {
    return this.isWaiting ? this.#host.maxWaitingBytes - 1 : 0;
  }

  start(command: BlockingCommand, timeoutMs: number): void {
    const call = this.#call;
    const blocked: BlockedCall = new BlockedCall(call, command, timeoutMs, {
      redirect: () => this.#listener.redirect(command),
      pause: () => call.server.pauses.waitFor(command),
      waits: () => {
        this.isWaiting = true;
        call.server.blockedClients += 1;
        this.#listener.waits();
      },
      settle: (taken) => this.#settle(blocked, taken),
    });
    this.isActive = true;
    this.#blocked = blocked;
    call.session.blocked = blocked;
    this.#host.underWay(1);
    blocked.start();
  }

  /** See `BlockedCall.end`. Does nothing if there is no blocking command. */
  end(error?: string): void {
    this.#blocked?.end(error);
  }

  abandon(): void {
    this.#blocked?.abandon();
  }

  stop(): void {
    this.#blocked?.stop();
  }

  #settle({ command, args }: BlockedCall, { reply, waitBatch, tookUs }: BlockingAttemptResult): void {
    const call = this.#call;
    const { server, session } = call;
    const hasWaited = this.isWaiting;
    if (hasWaited) server.blockedClients -= 1;
    this.isActive = false;
    this.isWaiting = false;
    this.#blocked = undefined;
    session.blocked = undefined;
    call.begin();
    call.reply.raw(reply);
    call.waitBatch = waitBatch;
    // Only the last take counts as the command's time.
    server.stats.forwarded(command, tookUs, reply, 0, reply.length, { args, session });
    server.stats.mark();
    if (reply.length === 0) this.#listener.abandoned();
    else this.#listener.written(command.isRead, hasWaited);
    this.#host.underWay(-1);
  }
}
