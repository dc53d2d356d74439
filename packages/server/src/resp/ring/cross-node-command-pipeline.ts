/**
 * The commands of one connection that involve other nodes. `PlanRunner` orders and starts them. This file keeps their
 * replies in order, and limits how many are in progress.
 */
import type { ByteRange } from '@torc/base/byte-range';
import type { CallArgsAndSession, Command, ReplySink } from '@torc/commands/command';
import { leadershipLostError } from '@torc/commands/errors';
import {
  renderError,
  toReplyRenderer,
  withReplyMemoryAccounting,
  withPubSubMessages,
  type ReplyRenderer,
  renderException,
} from '@torc/commands/render';
import type { ClientRedirectReplyCallback } from '@torc/commands/routing/forward';
import type { CommandPlan } from '@torc/commands/routing/plan';
import { mayStartAfter, type OrderedCommand, PlanRunner, startPlan } from '@torc/commands/plan-runner';
import type { MemoryHolding } from '@torc/node/memory/stage-memory';
import type { RequestBudget } from '@torc/ring/request';
import { runInBackground } from '@torc/storage/background-errors';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { FinishCommandSampleCallback } from '@torc/commands/admin/heat/command-heat-sampler';
import type { ServerCommandCall } from '../../admin/server-info.ts';
import { NodeDrainClientRedirector } from './drain-redirector.ts';
import type { LocalSyncWaits } from './local-sync-waits.ts';
import { ReplyQueue, ReplySlot } from './reply-queue.ts';
import { movedReply } from './redirect.ts';

/** Maximum size of the arguments of a command that counts as small. */
const SMALL_BYTES: number = 64 * 1024;

/** The hint may have been sent to the leader before the disk refused it. */
const HINT_NOT_STORED =
  'UNKNOWN this node could not write the hint to its disk; the write may have been applied, or may still be applied';

export interface CrossNodePipelineListener {
  /**
   * Notifies the connection that a reply has arrived from another node. Called only if that reply is the next one to be
   * sent, if it takes significant memory, or if another command is waiting to start.
   */
  readonly answered: () => void;
  /** Called when a queued reply has been written into the connection's buffer. */
  readonly written: (isRead: boolean) => void;
  /** Called when replies that have just been written have left messages in the session's outbox. */
  published(): void;
}

interface CommandBudget extends RequestBudget {
  covers(command: Command): boolean;
}

interface PipelineHost {
  readonly budget: CommandBudget | undefined;
  readonly localSyncs: LocalSyncWaits;
  /** Adds `more` to the count of commands that are waiting for other nodes. `more` is negative when commands finish. */
  underWay(more: number): void;
}

/** The place in the reply order of a command that is waiting for other nodes. */
class PendingSlot extends ReplySlot implements ReplySink {
  readonly command: Command;
  /** Set if the command was sampled for hot key statistics. */
  endSample: FinishCommandSampleCallback | undefined = undefined;
  /** The memory of a large request. */
  requestMemory: MemoryHolding | undefined = undefined;
  budget: RequestBudget | undefined = undefined;
  readonly #pipeline: CrossNodeCommandPipeline;

  constructor(line: CrossNodeCommandPipeline, command: Command) {
    super();
    this.#pipeline = line;
    this.command = command;
    this.isRead = command.isRead;
  }

  settle(reply: ByteRange | ReplyRenderer, tookUs: number, caller: CallArgsAndSession): void {
    this.#pipeline.onForwarded(this, reply, tookUs, caller);
  }
}

export class CrossNodeCommandPipeline {
  /** Whether the connection's next command cannot start until an earlier command has finished. */
  isWaiting = false;
  /** Whether any reply is outstanding. */
  any = false;
  /** Whether the next command is pipelined, meaning that the client sent it together with the previous command. */
  isPipelined = false;
  readonly departure: NodeDrainClientRedirector;
  readonly queue: Readonly<Pick<ReplyQueue, 'queuedCount' | 'dequeuedCount' | 'heldBytes'>>;
  readonly #call: ServerCommandCall;
  readonly #listener: CrossNodePipelineListener;
  readonly #replies: ReplyQueue;
  readonly #host: PipelineHost;
  readonly #runner = new PlanRunner();
  /** The pending command for which the next command waits: its predecessor, or a barrier. */
  #awaited: OrderedCommand | undefined = undefined;
  /** The newest log batch whose sync a reply has waited for. */
  #hintBatch = 0;
  readonly redirect: ClientRedirectReplyCallback = (command) => movedReply(this.#call, command, this.departure);

  constructor(call: ServerCommandCall, listener: CrossNodePipelineListener, host: PipelineHost) {
    this.departure = new NodeDrainClientRedirector(call.ringHost);
    this.#call = call;
    this.#listener = listener;
    this.#host = host;
    this.#replies = new ReplyQueue(listener.written);
    this.queue = this.#replies;
  }

  /**
   * Whether the connection is partway through the replies to a pipeline. This is the case if the next reply belongs to
   * a pipelined command and has not arrived from its partition leader yet.
   */
  get isMidPipeline(): boolean {
    const { next } = this.#replies;
    return next !== undefined && next.isPipelined && next.reply === undefined;
  }

  /**
   * Whether the connection's next command must wait, whatever command it is. That is the case if too many commands are
   * in progress on the connection or the node, if a barrier is in progress, or if the command that it already waits for
   * has not finished. Call it only while a reply is outstanding, because only that reply ends the wait.
   */
  mustWait(): boolean {
    const oldest = this.#replies.next?.request;
    const isFull = this.#replies.isFull || this.#call.ringHost?.leaders.isSaturatedFor(oldest) === true;
    if (this.#awaited !== undefined || isFull) this.isWaiting = true;
    return this.isWaiting;
  }

  /**
   * Sets `isWaiting` if a command must wait for the earlier ones that are in progress. Otherwise returns the one whose
   * request it follows, if any: it must then be routed. Call it only while a reply is outstanding.
   */
  admit(plan: CommandPlan): OrderedCommand | undefined {
    // A barrier also waits until the earlier replies have been written, because writing them may change the session.
    this.isWaiting = plan.isBarrier || plan.command.blocking !== undefined;
    if (this.isWaiting || plan.route === 'here') return undefined;
    const previous = this.#runner.predecessorOf(plan);
    if (mayStartAfter(plan, previous)) return previous;
    this.isWaiting = true;
    this.#awaited = previous;
    return undefined;
  }

  /** Starts a command that involves other nodes, and reserves its place in the reply order. */
  start(plan: CommandPlan, sizeBytes: number, previous: OrderedCommand | undefined): void {
    const call = this.#call;
    const { command } = plan;
    const { ringHost: host, server, session } = call;
    if (host === undefined) return;
    const slot = new PendingSlot(this, command);
    slot.isSmall = sizeBytes <= SMALL_BYTES && command.hasShortReply(call.args);
    slot.follows = previous !== undefined;
    this.#runner.add(slot, plan, previous);
    if (plan.isBarrier) this.#awaited = slot;
    if (session.replies !== 'on') {
      session.skipReply();
      slot.replies = 0;
    }
    this.#replies.begin(slot);
    this.any = true;
    if (!session.isLivePage) server.totalCommands += 1;
    this.#host.underWay(1);
    if (plan.route !== 'ring') {
      slot.isPipelined = this.isPipelined;
      const { budget } = this.#host;
      if (budget?.covers(command) === true && slot.replies > 0) slot.budget = budget;
      slot.endSample = server.stats.countRouted(command, call);
      const { forwarding, largeBytes } = call.node.workMemory;
      if (sizeBytes > largeBytes) slot.requestMemory = forwarding.hold(sizeBytes);
    }
    const running = startPlan(plan, host, slot, this.redirect);
    if (running === undefined) return;
    // The command's time is recorded with its reply, and must not count for the next command too.
    server.stats.mark();
    void runInBackground(server.clock, running);
  }

  /** @internal The reply of a forwarded command has arrived. */
  onForwarded(slot: PendingSlot, reply: ByteRange | ReplyRenderer, tookUs: number, caller: CallArgsAndSession): void {
    slot.requestMemory?.release();
    if (typeof reply === 'function' || slot.replies === 0)
      return this.#settleLater(slot, toReplyRenderer(reply), tookUs, caller);
    this.#call.server.stats.forwarded(slot.command, tookUs, reply.bytes, reply.start, reply.end, caller);
    slot.endSample?.(tookUs, reply.end - reply.start, 0);
    this.#settle(slot, reply);
  }

  /**
   * Queues a forwarded command's reply, and updates the statistics when the reply is written. The callback for that
   * update is created in this separate method. If it were created in `onForwarded`, V8 would allocate a closure context
   * on every call of `onForwarded`.
   */
  #settleLater(slot: PendingSlot, render: ReplyRenderer, tookUs: number, caller: CallArgsAndSession): void {
    const { clock, stats } = this.#call.server;
    const write: ReplyRenderer = (reply) => {
      const [begin, beganMs] = [reply.end, clock.monotonicMs()];
      renderWhole(render, reply);
      // Commands such as LCS run in `render`.
      const totalUs = tookUs + (clock.monotonicMs() - beganMs) * 1000;
      stats.forwarded(slot.command, totalUs, reply.bytes, begin, reply.end, caller);
      slot.endSample?.(totalUs, reply.end - begin, 0);
      if (slot.replies === 0) reply.end = begin;
    };
    if (render.hasFailed === true) write.hasFailed = true;
    this.#settle(slot, withReplyMemoryAccounting(render.heldBytes ?? 0, write));
  }

  #settle(slot: ReplySlot, reply: ByteRange | ReplyRenderer): void {
    this.#replies.settle(slot, reply);
    this.#runner.end(slot);
    if (this.#awaited?.hasLeft === true) this.#awaited = undefined;
    this.#host.underWay(-1);
    if (this.isWaiting || slot.heldBytes > 0 || this.#replies.isNextReady) this.#listener.answered();
  }

  /**
   * Moves the replies written since offset `began` from the connection's reply buffer to the queue of pending replies.
   * This keeps them behind the replies of earlier commands that are still waiting for other nodes. Does nothing if no
   * earlier reply is pending. The messages in the session's outbox go with the replies.
   */
  line(began: number, batch = 0, isRead = false, replies = 1): void {
    const { reply, session } = this.#call;
    const { outbox } = session;
    if (!this.#replies.any || (reply.end === began && outbox.size === 0)) return;
    const bytes = reply.copyFrom(began);
    const queued = outbox.size === 0 ? bytes : withPubSubMessages(bytes, outbox, outbox.take());
    this.#replies.add(queued, batch, isRead, bytes.length === 0 ? 0 : replies);
    reply.end = began;
  }

  /**
   * Like `line`, for the reply to a write that is a hint in the open log batch. It waits in the queue for the local
   * sync, because replies in the connection's buffer wait for a majority.
   */
  lineHinted(began: number): void {
    const { node, reply } = this.#call;
    const batch = node.engine.openBatch;
    this.#replies.addHinted(reply.copyFrom(began), batch);
    reply.end = began;
    this.any = true;
    if (batch === this.#hintBatch) return;
    this.#hintBatch = batch;
    this.#host.underWay(1);
    this.#host.localSyncs.add(batch, this);
  }

  /** @internal */
  onSynced(batch: number, isDurable: boolean): void {
    this.#replies.settleHinted(batch, isDurable ? undefined : renderError(HINT_NOT_STORED));
    this.#host.underWay(-1);
    this.#listener.answered();
  }

  /**
   * Replaces with errors the queued replies that depend on uncommitted write batches. Called when those batches may be
   * rolled back.
   */
  abandon(): void {
    this.#replies.replaceAbove(this.#call.node.agreedBatch, (isRead) => renderError(leadershipLostError(isRead)));
  }

  /** Writes the replies that are next in order, up to `enoughBytes`. Returns whether more are ready. */
  drain(enoughBytes: number = Infinity): boolean {
    const isMore = this.#replies.drain(this.#call.reply, enoughBytes);
    this.any = this.#replies.any;
    if (this.#call.session.outbox.size > 0) this.#listener.published();
    return isMore;
  }
}

/** Writes a reply into the buffer, and replaces it with an error if it turns out to be too long. */
function renderWhole(render: ReplyRenderer, reply: ReplyBuffer): void {
  const begin = reply.end;
  try {
    render(reply);
  } catch (error) {
    reply.end = begin;
    renderException(error)(reply);
  }
}
