/**
 * The commands of one connection that are in progress in the ring: starts them, keeps their replies in order, and
 * decides when the next command has to wait.
 */
import { cutCopy } from '@torc/base/slab';
import type { Command } from '@torc/commands/command';
import { abandonedReply } from '@torc/commands/errors';
import { holding, type Render, thrown } from '@torc/commands/render';
import { isForwarded } from '@torc/commands/routing/shared-arc';
import { forward, type Redirect, type Settle } from '@torc/commands/routing/forward';
import { hasSeveralKeys, keyHashes } from '@torc/commands/table/keys';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { AdminCall } from '../../admin/server-info.ts';
import { Departure } from './departure.ts';
import { ParkedReplies } from './parked-replies.ts';
import { movedReply } from './redirect.ts';

export interface RingLineListener {
  /** The number of commands under way has changed by so many. */
  underWay(more: number): void;
  /** A reply has arrived. */
  answered(): void;
  /** A parked reply has been written into the connection's buffer. */
  written(isRead: boolean): void;
}

export class RingLine {
  /** The next command waits for one that is under way. */
  isWaiting = false;
  /** Replies are still to come. */
  any = false;
  readonly departure: Departure;
  readonly #call: AdminCall;
  readonly #listener: RingLineListener;
  readonly #replies = new ParkedReplies();
  readonly #redirect: Redirect = (command) => movedReply(this.#call, command, this.departure);

  constructor(call: AdminCall, listener: RingLineListener) {
    this.departure = new Departure(call.ringHost);
    this.#call = call;
    this.#listener = listener;
  }

  /** Whether no command at all may begin now. */
  mustWait(): boolean {
    if (this.#replies.isFull || this.#replies.isHeldUp) this.isWaiting = true;
    return this.isWaiting;
  }

  /** Whether this command has to wait for others that are under way. */
  waitsBehind(command: Command): boolean {
    if (!this.#replies.any) return false;
    this.isWaiting = command.comesAfterAll === true || this.#replies.conflicts(this.#keysOf(command), command.writes);
    return this.isWaiting;
  }

  #keysOf(command: Command): readonly number[] {
    const { args, db } = this.#call;
    return this.isRouted(command) ? keyHashes(command, args, db) : [];
  }

  /** Whether the command goes to other nodes: its reply comes later. */
  isRouted(command: Command): boolean {
    return this.#call.ringHost !== undefined && (command.onRing !== undefined || isForwarded(this.#call, command));
  }

  /** Whether this call has one key and the level of its connection, although its command is not always simple. */
  isSimple(command: Command): boolean {
    if (command.keys[0] === 0 || command.optionsAt !== undefined) return false;
    return isForwarded(this.#call, command) && !hasSeveralKeys(command, this.#call.args);
  }

  /** Begins a command that goes to other nodes; its reply takes its place among those that are parked. */
  ask(command: Command): void {
    const call = this.#call;
    const { stats } = call.server;
    const { ringHost: host } = call;
    if (host === undefined) return;
    const slot = this.#replies.begin(this.#keysOf(command), command.writes, command.comesAfterAll === true);
    this.any = true;
    const isSkipped = call.session.replies !== 'on';
    if (isSkipped) call.session.skipReply();
    const settle = (render: Render, count: (reply: ReplyBuffer, begin: number) => void): void => {
      const write: Render = (reply) => {
        const begin = reply.end;
        renderWhole(render, reply);
        count(reply, begin);
        if (isSkipped) reply.end = begin;
        else this.#listener.written(command.isRead);
      };
      if (render.hasFailed === true) write.hasFailed = true;
      this.#replies.settle(slot, holding(render.heldBytes ?? 0, write));
      this.#listener.underWay(-1);
      this.#listener.answered();
    };
    call.server.totalCommands += 1;
    this.#listener.underWay(1);
    if (isForwarded(this.#call, command)) {
      const endSample = stats.leaves(command, call);
      const onReply: Settle = (render, tookUs, caller) =>
        settle(render, ({ bytes, end }, begin) => {
          stats.forwarded(command, tookUs, bytes, begin, end, caller);
          endSample?.(tookUs, end - begin, 0);
        });
      return forward(call, host, command, onReply, this.#redirect);
    }
    const { onRing } = command;
    if (onRing === undefined) return;
    const beganMs = stats.mark();
    const answered = (render: Render): void =>
      settle(render, ({ bytes, end }, begin) => stats.answered(command, beganMs, bytes, begin, end));
    void onRing(call, host.ring, host).then(answered, (error: unknown) => answered(thrown(error)));
  }

  /** Moves the replies from offset `began` on behind those that are still pending. */
  line(began: number, batch = 0, isRead = false, replies = 1): void {
    const { reply } = this.#call;
    if (!this.#replies.any || reply.end === began) return;
    const bytes = cutCopy(reply.bytes, began, reply.end);
    reply.end = began;
    const write: Render = (into) => {
      into.raw(bytes);
      for (let i = 0; i < replies; i += 1) this.#listener.written(isRead);
    };
    this.#replies.add(holding(bytes.length, write), batch, isRead);
  }

  /** Uncommitted batches may be undone, so the parked replies that depend on them become errors. */
  abandon(): void {
    this.#replies.replaceAbove(this.#call.node.agreedBatch, (isRead) => (reply) => {
      reply.error(abandonedReply(isRead));
      this.#listener.written(isRead);
    });
  }

  /** Writes the replies that are next in order, up to `enoughBytes`. Returns whether more are ready. */
  drain(enoughBytes: number = Infinity): boolean {
    const isMore = this.#replies.drain(this.#call.reply, enoughBytes);
    this.any = this.#replies.any;
    return isMore;
  }

  /** The size of the replies that have arrived and are not written yet. */
  get heldBytes(): number {
    return this.#replies.heldBytes;
  }
}

/** A reply that turns out to be too long becomes an error. */
function renderWhole(render: Render, reply: ReplyBuffer): void {
  const begin = reply.end;
  try {
    render(reply);
  } catch (error) {
    reply.end = begin;
    thrown(error)(reply);
  }
}
