/**
 * The leader's state for one attempt to run a request, which came from a peer or from a local client. The state is kept
 * until the result has been sent back.
 */
import { ByteRange, EMPTY_RANGE } from '@torc/base/byte-range';
import { type Level, levelAtLeader } from '@torc/base/consistency-level';
import type { RequestId } from '@torc/cluster/replication/messages';
import type { MemoryHolding } from '@torc/node/memory/stage-memory';
import type { WaitingCommand } from '@torc/node/scheduling/waiting-command';
import type { CommandResult, RequestRole, SlotRanges } from '../request.ts';
import { type ResultKind, type ForwardedCommand, type ForwardedResult, WAITS_FOR_DISK } from './command-codec.ts';
import type { ReadRepliesAwaitingReplication } from './read-replies-awaiting-replication.ts';

/** The node that forwarded a message of commands. All commands in the message share one instance. */
export interface ForwardedRequestSender {
  readonly node: number;
  /** A random id of the sender's current boot. */
  readonly bootId: number;
  /**
   * When the sender sent the commands, expressed on this node's monotonic clock. It is a lower bound: they may have
   * been sent later.
   */
  readonly sentMs: number;
  /**
   * Receives the result of each command. It is not called if this node goes down or the command's deadline passes
   * first.
   */
  onEnd(end: ForwardedResult): void;
}

/**
 * One attempt of a request on the leader. The same object also serves as the request id and as the result, which saves
 * allocations.
 */
export class ForwardedRequest implements RequestId, ForwardedResult {
  readonly node: number;
  readonly boot: number;
  readonly sentMs: number;
  readonly count: number;
  readonly attempt: number;
  readonly partition: number;
  readonly firstSentStamp: number;
  readonly level: Level;
  readonly writes: boolean;
  readonly isRetry: boolean;
  readonly role: RequestRole;
  readonly hintedSlots: SlotRanges | undefined;
  /** Whether it is a command at `quorum` that cannot have run before, so that only the leadership must be checked. */
  readonly isOrdinary: boolean;

  /** A retry adopts the array of an earlier attempt that is still waiting. */
  body: Uint8Array;
  /** Present once this attempt, or an earlier one that it has taken over, has had to wait. */
  waiting: WaitingCommand | undefined = undefined;
  /** The time at which `waiting` is cancelled, or 0 before the first wait. */
  deadlineMs = 0;
  withinMs: number;
  /** The timestamp that decides lock conflicts. A read gets one when it first waits, so that it cannot starve. */
  age: number;
  /** Whether the command is a write that its sender may turn into a hint. Determined when first needed. */
  mayBecomeHint: boolean | undefined = undefined;
  /**
   * How far the command has got, which decides whether the next one of its chain may run:
   * - `stopped`: it has not run, or its sender must react first.
   * - `paused`: it, or a command before it, waits for the disk or a long run.
   * - `unchanged`: it has run and changed nothing, so it is not in the request log.
   * - `logged`: it does not run again.
   */
  progress: 'stopped' | 'paused' | 'unchanged' | 'logged' = 'stopped';
  /** The replies of the pipelined commands that ran directly before this one and wrote nothing to the log. */
  unlogged: ReadRepliesAwaitingReplication | undefined = undefined;
  kind: ResultKind = 'answered';
  reply: ByteRange = EMPTY_RANGE;
  /** The memory of a large reply, until the request ends. */
  replyMemory: MemoryHolding | undefined = undefined;
  leader = 0;
  heldBy: CommandResult['heldBy'] = undefined;
  /** The sequence number of the replication append that carries the request's changes. */
  number: number | undefined = undefined;
  /**
   * If the consistency level requires more replicas than a majority, the time until which the leader waits for them. It
   * is not computed from the request's send time. The send time is only a lower bound, and on a connection that has
   * been idle it can be far too early.
   */
  untilMs: number | undefined = undefined;
  readonly #sender: ForwardedRequestSender;

  constructor(
    sender: ForwardedRequestSender,
    command: Omit<ForwardedCommand, 'gap' | 'isFetch' | 'rangeId'>,
    partition: number,
  ) {
    this.#sender = sender;
    this.node = sender.node;
    this.boot = sender.bootId;
    this.sentMs = sender.sentMs;
    this.count = command.count;
    this.attempt = command.attempt;
    this.partition = partition;
    this.firstSentStamp = command.firstSentStamp;
    this.age = command.firstSentStamp;
    this.withinMs = command.withinMs;
    this.level = levelAtLeader(command.level);
    this.writes = command.writes;
    this.isRetry = command.isRetry;
    this.role = command.role ?? 'command';
    this.hintedSlots = command.hintedSlots;
    this.isOrdinary = this.role === 'command' && this.level === 'quorum' && !this.isRetry;
    this.body = command.body;
  }

  /** Whether the time within which the command had to start has passed. */
  isLate(nowMs: number): boolean {
    return nowMs > this.sentMs + this.withinMs;
  }

  /** Returns the request for one step of a batch, in that step's partition. Its result goes to `onEnd`. */
  partIn(partition: number, onEnd: ForwardedRequestSender['onEnd']): ForwardedRequest {
    return new ForwardedRequest({ node: this.node, bootId: this.boot, sentMs: this.sentMs, onEnd }, this, partition);
  }

  ran({ reply, heldBy }: CommandResult): void {
    this.reply = reply;
    this.heldBy = heldBy;
  }

  /**
   * Records that an earlier attempt of this request has already run. `number` is the sequence number of the replication
   * append with its changes. `reply` is that attempt's reply, or empty if the reply was not kept.
   */
  ranEarlier(number: number, reply: Uint8Array): void {
    this.number = number;
    this.reply = ByteRange.of(reply);
    if (reply.length === 0) this.kind = 'done';
  }

  /** Sends the request's recorded outcome, with `reply`, to the node that sent the request. */
  answer(reply: ByteRange = this.reply): void {
    this.reply = reply;
    this.replyMemory?.release();
    this.#sender.onEnd(this);
  }

  /** Tells the sender that the request is still in progress. */
  reportRunning(waitsForDisk = false): void {
    const leader = waitsForDisk ? WAITS_FOR_DISK : 0;
    this.#sender.onEnd({ count: this.count, attempt: this.attempt, kind: 'running', reply: EMPTY_RANGE, leader });
  }

  /** Sends a result that has no reply. */
  end(kind: ResultKind, leader = 0): void {
    this.kind = kind;
    this.leader = leader;
    this.answer(EMPTY_RANGE);
  }
}
