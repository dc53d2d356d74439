/**
 * Rejects the commands of a connection that have waited longer than the latency budget
 * (`@torc/node/pacing/admission-control`).
 *
 * 1. A rejected command has not started. The client receives an error in place of its reply, in the usual order.
 * 2. Only commands on keys and EXEC are rejected, not connection setup or administration. WATCH is never rejected,
 *    because a transaction pipelined after it would then run without its keys being watched.
 * 3. A rejection inside MULTI aborts the transaction, so a transaction runs completely or not at all.
 * 4. Nothing is rejected under `CLIENT REPLY OFF` or `SKIP`, because the client would not see the error.
 * 5. A paused connection normally keeps reading its socket, to record when each command arrives. All connections
 *    stop doing so while rejections use too much of the node's time (`@torc/node/pacing/load-shedding-time-limit`).
 * 6. A forwarded command that is queued at its leader is rejected by the router, which withdraws it from there.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { Command } from '@torc/commands/command';
import { arityFits } from '@torc/commands/dispatch';
import { EXEC_ABORT } from '@torc/commands/errors';
import { type RejectedOutcome, rejectedOutcome } from '@torc/ring/outcome';
import { AdmissionControl } from '@torc/node/pacing/admission-control';
import { LoadSheddingTimeLimit } from '@torc/node/pacing/load-shedding-time-limit';
import type { RequestBudget } from '@torc/ring/request';
import { COMMAND_READY, NEED_MORE } from '@torc/wire/resp/decoder';
import type { ServerCommandCall } from '../../admin/server-info.ts';
import type { CommandInput } from './command-input.ts';

/**
 * A connection whose commands are paused keeps reading its socket until this many bytes are buffered. It does so to
 * record when each command arrived.
 */
const READ_AHEAD_BYTES = 1024 * 1024;

/**
 * Why a command was delayed. `node`: it was queued on this node. `ring`: earlier commands of the same connection were
 * waiting for other nodes.
 */
export type CommandDelayCause = 'node' | 'ring';

/**
 * Holds the value of `--latency-budget`, and the error replies for commands that exceed it. The replies are encoded in
 * advance, because rejecting a command must be cheap.
 */
export class LatencyBudget implements RequestBudget {
  readonly ms: number;
  readonly refusals: LoadSheddingTimeLimit;
  readonly #replies: Readonly<Record<CommandDelayCause, Uint8Array>>;
  readonly #onRejected: () => void;

  /** `onRejected` counts a command that was withdrawn from its leader's queue. */
  constructor(ms: number, onRejected: () => void) {
    this.ms = ms;
    this.#onRejected = onRejected;
    this.refusals = new LoadSheddingTimeLimit(ms);
    this.#replies = { node: asciiBytes(`-${this.text('node')}\r\n`), ring: asciiBytes(`-${this.text('ring')}\r\n`) };
  }

  /** Applies rule 2. */
  covers({ keySpecs, runsQueue, skipsQueue }: Command): boolean {
    return runsQueue === true || (keySpecs.length > 0 && skipsQueue !== true);
  }

  text(scope: CommandDelayCause): string {
    return `OVERLOADED ${this.#details(scope)}`;
  }

  reply(scope: CommandDelayCause): Uint8Array {
    return this.#replies[scope];
  }

  reject(): RejectedOutcome {
    this.#onRejected();
    return rejectedOutcome('overloaded', this.#details('ring'));
  }

  #details(scope: CommandDelayCause): string {
    return `scope=${scope} retry-after-ms=${Math.ceil(this.ms)} the command waited too long and was not run`;
  }
}

export class LoadShedder {
  /**
   * The cause of this connection's most recent wait: `node` if its commands were queued on this node, `ring` if they
   * were waiting for other nodes.
   */
  scope: CommandDelayCause = 'node';
  readonly #budget: LatencyBudget;
  readonly #admission: AdmissionControl;
  readonly #call: ServerCommandCall;
  readonly #input: CommandInput;

  constructor(budget: LatencyBudget, call: ServerCommandCall, input: CommandInput) {
    this.#budget = budget;
    this.#admission = new AdmissionControl(budget.ms);
    this.#call = call;
    this.#input = input;
  }

  /**
   * Records when a chunk of input arrived, so that the waiting time of its commands is known. `hasPendingReplies` is
   * true if the connection still has replies outstanding. Call this before adding the chunk to the input buffer.
   */
  arrived(sizeBytes: number, hasPendingReplies: boolean, nowMs: number): void {
    this.#admission.arrived(sizeBytes, this.#input.unreadBytes, hasPendingReplies, nowMs);
  }

  /**
   * Rejects the overdue commands at the head of the input, until the replies reach `enoughBytes`. Returns their number.
   */
  refuse(nowMs: number, enoughBytes: number): number {
    const call = this.#call;
    const input = this.#input;
    const admission = this.#admission;
    if (input.unreadBytes === 0 || !admission.isLate(input.unreadBytes - 1, nowMs)) return 0;
    if (call.session.replies !== 'on' || call.session.account === undefined) return 0;
    // The page sends few commands, and rejecting them would add to the errors that it displays.
    if (call.session.isLivePage) return 0;
    const beganMs = call.server.clock.monotonicMs();
    call.replyBegin = call.reply.end;
    let count = 0;
    let last: Command | undefined;
    let run = 0;
    while (call.reply.end < enoughBytes) {
      const progress = input.next();
      if (progress === NEED_MORE) break;
      const isLate = progress === COMMAND_READY && admission.isLate(input.unreadBytes, nowMs);
      const command = isLate ? this.#refusable() : undefined;
      if (command === undefined) {
        input.decoder.rewind();
        break;
      }
      this.#answer(command);
      if (command !== last && last !== undefined) call.server.stats.overloaded(last, run);
      run = command === last ? run + 1 : 1;
      last = command;
      count += 1;
    }
    if (last === undefined) return 0;
    call.server.stats.overloaded(last, run);
    call.server.overloaded[this.scope] += count;
    call.server.totalCommands += count;
    admission.refused(nowMs);
    this.#budget.refusals.spent(beganMs, call.server.clock.monotonicMs());
    return count;
  }

  /** Call when the queued commands have waited only because their own client was blocked. */
  restart(): void {
    this.#admission.restart(this.#call.server.clock.monotonicMs());
  }

  shareEnded(): void {
    this.#admission.shareEnded();
  }

  /**
   * Whether this connection may keep reading its socket while its commands are paused. Reading records when each
   * command arrived.
   */
  mayReadAhead(): boolean {
    if (this.#input.waitingBytes >= READ_AHEAD_BYTES) return false;
    return !this.#budget.refusals.isExceeded(this.#call.server.clock.monotonicMs());
  }

  /**
   * Whether the connection's next command must be delayed because write batches are slow to commit. Called only for a
   * connection that already has replies waiting for a commit.
   */
  mustWait(nowMs: number): boolean {
    return this.#admission.commitsLag(this.#call.node.committingSinceMs, nowMs) && this.#input.unreadBytes > 0;
  }

  #refusable(): Command | undefined {
    const { args } = this.#call;
    const { transaction } = this.#call.session;
    const command = this.#call.server.table.find(args.bytes, args.starts[0] as number, args.ends[0] as number);
    if (command === undefined || !arityFits(command, args.count)) return undefined;
    if (command.runsQueue === true && transaction?.isOpen !== true) return undefined;
    return this.#budget.covers(command) ? command : undefined;
  }

  #answer(command: Command): void {
    const { reply } = this.#call;
    const { transaction } = this.#call.session;
    if (command.runsQueue === true) {
      this.#call.session.transaction = undefined;
      return reply.error(EXEC_ABORT + this.#budget.text(this.scope));
    }
    if (transaction?.isOpen === true) transaction.hasFailed = true;
    reply.raw(this.#budget.reply(this.scope));
  }
}
