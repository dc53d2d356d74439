/**
 * One call of a blocking command, on the node that its client is connected to (`docs/internals/blocking.md`). An
 * attempt runs the command once, without waiting. The call alternates between rounds of attempts and waiting, until an
 * attempt has found something or the call is ended.
 *
 * 1. At most one attempt is in progress, and none begins after `end`.
 * 2. The timeout and `end` wait for the outcome of that attempt. If it has found something, that is the reply.
 * 3. The client gets exactly one reply, which is empty after `abandon` unless something was found.
 * 4. A command without keys has a watch, which replaces the waits. Its reply to a timeout comes from a last attempt.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { Timer } from '@torc/base/ports/clock';
import { MAX_BLOCKING_WAITS_MEMORY_BYTES, type ClientWait } from '@torc/node/blocking/waits';
import { runInBackground } from '@torc/storage/background-errors';
import { argsFromValues, type CommandArgs, copyArgs } from '../args.ts';
import { awaitedKeys, type BlockingCommand, waitConditionOf } from '../blocking-specs/wait-condition.ts';
import type { Call } from '../call.ts';
import type { BlockingWatch } from '../command.ts';
import { encodeForwardedCommand } from '../routing/wire-format.ts';
import { isCommandStillBlockedReply, decodeBlockingRetryArgs } from '../routing/empty-attempt.ts';
import { encodeErrorReply } from '../routing/reply-from-leader-result.ts';
import { isError } from '../routing/reply-parsing.ts';
import { CommandPlan, planCommand } from '../routing/plan.ts';
import type { Session } from '../session.ts';
import { copyKeyArg } from '../table/keys.ts';
import { checkKeyAtLeader } from './key-check.ts';
import { MultiKeyReplyBuilder } from './multi-key-reply-builder.ts';
import {
  type BlockingAttemptCallback,
  type BlockingAttemptResult,
  tryBlockingCommandAtLeader,
  tryBlockingCommandLocally,
  tryWatch,
} from './attempt.ts';

/** The limits of one call are published in `docs/reference/limits.md`. */
const MAX_KEYS = 1024;
const MAX_ARGUMENT_BYTES: number = 1024 * 1024;

/** Batch sizes for the key checks of a pop across slots. A busy client rarely needs more than the first batch. */
const CHECKED_KEYS = { first: 4, later: 64 };

/**
 * Idle watches repeat their calls, and cost much less if many time out in one turn. So long timeouts are rounded up.
 */
const LONG_WATCH = { minMs: 10_000, stepMs: 500 };

const TOO_LARGE = `ERR a blocking command may have at most ${MAX_KEYS} keys and ${MAX_ARGUMENT_BYTES} bytes of arguments`;
const TOO_MANY = `ERR the blocked clients of this node have used up their ${MAX_BLOCKING_WAITS_MEMORY_BYTES} bytes: wait for fewer keys, or on another node`;
const STOPPED = 'UNAVAILABLE the node is stopping: the command took nothing; retry on another node, or later';

const NO_REPLY = new Uint8Array(0);
const NULL_ARRAYS = { 2: asciiBytes('*-1\r\n'), 3: asciiBytes('_\r\n') };

export interface BlockedClient {
  /** Receives the reply. This may happen during `start`, and between two commands of another client. */
  settle(result: BlockingAttemptResult): void;
  /** Called when the first round of attempts has found nothing. */
  waits?(): void;
  /** Returns the error that redirects the client to another node, if any. It is only called during `start`. */
  redirect?(): string | undefined;
  /** Returns a promise for the end of a CLIENT PAUSE that applies to the command, if there is one. */
  pause?(): Promise<unknown> | undefined;
}

/** The keys of a call that one attempt covers: all of them, or one if they are in several slots. */
interface Part {
  args: CommandArgs;
  wait: ClientWait | undefined;
  /** Whether an attempt is due, because the call is new or the part has been woken. */
  isDue: boolean;
  /** Set until it is known whether the key exists, which decides whether the first attempt is needed. */
  check?: 'due' | 'pending' | undefined;
}

export class BlockedCall {
  readonly command: BlockingCommand;
  /** The client's arguments. */
  readonly args: CommandArgs;
  /** Whether the first round of attempts has found nothing. */
  hasWaited = false;
  /** The context of the attempts. */
  readonly #call: Call;
  readonly #session: Session;
  readonly #client: BlockedClient;
  readonly #watch: BlockingWatch | undefined;
  #deadlineMs: number;
  readonly #overtakesAttempt: boolean;
  readonly #attemptsTwice: boolean;
  #parts: Part[];
  #joined: MultiKeyReplyBuilder | undefined;
  #isAttempting = false;
  /** False once a pause has delayed an attempt beyond `start`. */
  #mayRedirect = true;
  #isSettled = false;
  /** The final reply, unless the pending attempt finds something. */
  #lastReply: Uint8Array | undefined;
  #timer: Timer | undefined;

  /** `outer` is not kept. A `timeoutMs` of 0 means no timeout. */
  constructor(outer: Call, command: BlockingCommand, timeoutMs: number, client: BlockedClient) {
    this.command = command;
    this.args = copyArgs(outer.args);
    this.#call = outer.detached(this.args);
    this.#session = outer.session;
    this.#client = client;
    this.#deadlineMs = timeoutMs === 0 ? Infinity : outer.server.clock.monotonicMs() + timeoutMs;
    this.#overtakesAttempt = outer.node.probe.planted('timeout-overtakes-take');
    this.#attemptsTwice = outer.node.probe.planted('two-takes-at-once');
    this.#parts = [{ args: this.args, wait: undefined, isDue: true }];
    this.#watch = command.blocking.watch?.(outer.nested(this.args, outer.db), command, () => this.#wakeWatch());
    if (this.#watch !== undefined && timeoutMs >= LONG_WATCH.minMs)
      this.#deadlineMs = Math.ceil(this.#deadlineMs / LONG_WATCH.stepMs) * LONG_WATCH.stepMs;
  }

  start(): void {
    const { args, command } = this;
    if (args.bytes.length > MAX_ARGUMENT_BYTES || awaitedKeys(command, args).length > MAX_KEYS) this.end(TOO_LARGE);
    else this.#proceed();
  }

  /** Ends the call with `error`, or as a timeout if there is none. */
  end(error?: string): void {
    if (error !== undefined) return this.#endWith(encodeErrorReply(error));
    if (this.#watch === undefined) return this.#endWith(NULL_ARRAYS[this.#call.reply.protocol]);
    this.#deadlineMs = 0;
    this.#wakeWatch();
  }

  /** Ends the call because its client has closed its side of the connection. */
  abandon(): void {
    this.#endWith(NO_REPLY);
  }

  #endWith(reply: Uint8Array): void {
    if (this.#isSettled) return;
    this.#lastReply ??= reply;
    this.#call.session.closing = true;
    if (!this.#isAttempting || this.#overtakesAttempt) this.#proceed();
  }

  /** Ends the call because its node is stopping. */
  stop(): void {
    this.end(STOPPED);
  }

  #proceed(): void {
    const part = this.#lastReply === undefined ? this.#parts.find(({ isDue }) => isDue) : undefined;
    if (part !== undefined && this.#joined?.isFull !== true) this.#attempt(part);
    else if (this.#joined !== undefined) this.#settle(this.#joined.result());
    else if (this.#lastReply !== undefined) this.#settle({ reply: this.#lastReply, waitBatch: 0, tookUs: 0 });
    else if (!this.hasWaited) this.#beginToWait();
  }

  #attempt(part: Part): void {
    if (part.check === 'pending') return;
    const call = this.#call;
    const { ringHost } = call;
    const pause = (this.hasWaited ? this.#client.pause?.() : undefined) ?? ringHost?.leaders.pauseOf(call.db);
    if (pause !== undefined) {
      this.#mayRedirect = false;
      return this.#proceedAfter(pause);
    }
    if (part.check === 'due') return this.#checkKeys();
    const onResult: BlockingAttemptCallback = (result) => this.#onResult(part, result);
    call.args = part.args;
    call.origin.isWoken = this.hasWaited;
    if (this.#watch !== undefined) {
      this.#begin(part);
      return tryWatch(call, this.#watch, call.server.clock.monotonicMs() >= this.#deadlineMs, onResult);
    }
    if (ringHost === undefined) {
      this.#begin(part);
      return tryBlockingCommandLocally(call, this.command, onResult);
    }
    const { error, rangeId, route } = planCommand(new CommandPlan(call), this.command, true);
    if (route === 'each-key') return this.#divide(part);
    if (route === 'refused') return this.end(error);
    const mayRedirect = route === 'leader' && this.#mayRedirect && !this.hasWaited && this.#parts.length === 1;
    const moved = mayRedirect ? this.#client.redirect?.() : undefined;
    if (moved !== undefined) return this.end(moved);
    const role = route === 'leader' ? 'command' : 'cross-slot';
    this.#begin(part);
    tryBlockingCommandAtLeader(call, this.command, { ringHost, rangeId, role, session: this.#session }, onResult);
  }

  #proceedAfter(pause: Promise<unknown>): void {
    const resumed = pause.then(() => {
      if (!this.#isSettled && !this.#isAttempting) this.#proceed();
    });
    void runInBackground(this.#call.server.clock, resumed);
  }

  #begin(part: Part): void {
    part.isDue = false;
    this.#isAttempting = true;
  }

  /** Replaces the call's only part with one for each key. */
  #divide({ args, wait }: Part): void {
    const { command } = this;
    if (wait !== undefined) this.#call.node.waits.end(wait);
    const keys = awaitedKeys(command, args);
    const checksKeys = command.blocking.readsAllKeys !== true && keys.length > CHECKED_KEYS.first;
    this.#parts = keys.map((arg, index) => ({
      args: copyArgs(argsFromValues(command.blocking.forKey?.(args, arg) ?? [])),
      wait: undefined,
      isDue: true,
      // A busy client usually finds an element at its first key.
      check: checksKeys && index > 0 ? 'due' : undefined,
    }));
    this.#proceed();
  }

  #checkKeys(): void {
    const count = this.#parts[1]?.check === 'due' ? CHECKED_KEYS.first : CHECKED_KEYS.later;
    const parts = this.#parts.filter(({ check }) => check === 'due').slice(0, count);
    for (const part of parts) part.check = 'pending';
    for (const part of parts) {
      const key = copyKeyArg(part.args, this.#call.db, awaitedKeys(this.command, part.args)[0] as number);
      checkKeyAtLeader(this.#call, this.#session, key, (mayExist) => this.#onChecked(part, mayExist));
    }
  }

  #onChecked(part: Part, mayExist: boolean): void {
    if (this.#isSettled) return;
    part.check = undefined;
    part.isDue = mayExist;
    if (!mayExist && this.hasWaited) this.#arm(part);
    if (!this.#isSettled && !this.#isAttempting) this.#proceed();
  }

  #onResult(part: Part, result: BlockingAttemptResult | undefined): void {
    this.#isAttempting = false;
    if (this.#isSettled) return;
    // The error of a withdrawn attempt must not replace the silence that `abandon` has asked for.
    if (result === undefined || (this.#lastReply === NO_REPLY && isError(result.reply))) part.isDue = true;
    else if (isCommandStillBlockedReply(result.reply)) {
      part.args = decodeBlockingRetryArgs(result.reply) ?? part.args;
      if (this.hasWaited) this.#arm(part);
    } else if (isError(result.reply) || this.#parts.length === 1 || this.command.blocking.readsAllKeys !== true) {
      // Return the entries that earlier attempts have read. The client's next call will get the error.
      return this.#settle(this.#joined?.result() ?? result);
    } else (this.#joined ??= new MultiKeyReplyBuilder()).add(result);
    if (!this.#isSettled) this.#proceed();
  }

  #beginToWait(): void {
    const { clock } = this.#call.server;
    this.hasWaited = true;
    for (const part of this.#parts) this.#arm(part);
    if (this.#isSettled) return;
    if (this.#deadlineMs < Infinity) {
      this.#timer = clock.setTimer(Math.max(0, this.#deadlineMs - clock.monotonicMs()), () => this.end());
    }
    this.#client.waits?.();
  }

  #arm(part: Part): void {
    const { db, node, reply } = this.#call;
    if (node.waits.isStopped) this.stop();
    if (this.#lastReply !== undefined || this.#watch !== undefined) return;
    // The body outlives the turn, so it must not keep a shared slab alive.
    part.wait ??= node.waits.open(
      encodeForwardedCommand(part.args, db, reply.protocol).slice(),
      waitConditionOf(this.#call.nested(part.args, db), this.command),
      { woken: () => this.#onWoken(part), stopped: () => this.stop() },
    );
    if (part.wait === undefined) this.end(TOO_MANY);
    else node.waits.arm(part.wait);
  }

  #wakeWatch(): void {
    if (!this.#isSettled) this.#onWoken(this.#parts[0] as Part);
  }

  #onWoken(part: Part): void {
    part.isDue = true;
    if (!this.#isAttempting || this.#attemptsTwice) this.#proceed();
  }

  #settle(result: BlockingAttemptResult): void {
    this.#isSettled = true;
    this.#timer?.cancel();
    this.#watch?.close();
    for (const { wait } of this.#parts) if (wait !== undefined) this.#call.node.waits.end(wait);
    this.#client.settle(result);
  }
}
