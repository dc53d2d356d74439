/**
 * What one connection has under way in the ring: begins its commands there, keeps the order of the replies, and says when the next
 * command has to wait.
 */
import { cutCopy } from '@torc/base/slab';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { Command } from '@torc/commands/command';
import { hasSeveralKeys, ringKeys } from '@torc/commands/table/keys';
import type { ConnectionHost } from '../connection/connection-host.ts';
import { askLeader } from '@torc/commands/routing/forward';
import { isLed } from '@torc/commands/routing/common-place';
import { skipsReply } from '../connection/reply-mode.ts';
import { abandonedReply } from '@torc/commands/errors';
import type { Session } from '@torc/commands/session';
import { thrown } from '@torc/commands/render';
import { holding, ParkedReplies, type Render } from './parked-replies.ts';

type RingLineHost = Pick<ConnectionHost, 'info' | 'underWay'>;

export class RingLine {
  /** The next command waits for one that is under way. */
  isWaiting = false;
  /** Replies are still to come. */
  any = false;
  readonly #session: Session;
  readonly #host: RingLineHost;
  readonly #answered: () => void;
  readonly #onWritten: (isRead: boolean) => void;
  readonly #replies = new ParkedReplies();

  /** `answered`: a reply is there that was not. `onWritten`: a parked reply has gone into the session's buffer. */
  constructor(session: Session, host: RingLineHost, answered: () => void, onWritten: (isRead: boolean) => void) {
    this.#onWritten = onWritten;
    this.#session = session;
    this.#host = host;
    this.#answered = answered;
  }

  /** Whether no command may begin now, whatever it is. */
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
    const { args, db } = this.#session;
    return this.isRouted(command) ? ringKeys(command, args, db) : [];
  }

  /** Whether the command goes to other nodes: its reply comes later. */
  isRouted(command: Command): boolean {
    const { host } = this.#session;
    return host !== undefined && (typeof command.onRing === 'function' || isLed(this.#session, command));
  }

  /** Whether this call of a command is like one of a simple command. Torc's own name levels, and tell of replicas. */
  isSimple(command: Command): boolean {
    if (command.keys[0] === 0 || command.name.startsWith('torc.')) return false;
    return isLed(this.#session, command) && !hasSeveralKeys(command, this.#session.args);
  }

  /** Begins a command that goes to other nodes; its reply takes its place among those that are parked. */
  ask(command: Command): void {
    const session = this.#session;
    const { stats } = this.#host.info;
    const { host } = session;
    if (host === undefined) return;
    const slot = this.#replies.begin(this.#keysOf(command), command.writes, command.comesAfterAll === true);
    this.any = true;
    const isSkipped = session.replies !== 'on' && skipsReply(session);
    const settle = (render: Render, count: (reply: ReplyBuffer, begin: number) => void): void => {
      const write: Render = (reply) => {
        const begin = reply.end;
        renderWhole(render, reply);
        count(reply, begin);
        if (isSkipped) reply.end = begin;
        else this.#onWritten(command.isRead);
      };
      if (render.hasFailed === true) write.hasFailed = true;
      this.#replies.settle(slot, holding(render.heldBytes ?? 0, write));
      this.#host.underWay(-1);
      this.#answered();
    };
    this.#host.info.totalCommands += 1;
    this.#host.underWay(1);
    if (isLed(this.#session, command)) {
      const endSample = stats.leaves(command, session);
      return askLeader(session, host, command, (render, tookUs, caller) =>
        settle(render, ({ bytes, end }, begin) => {
          stats.forwarded(command, tookUs, bytes, begin, end, caller);
          endSample?.(tookUs, end - begin, 0);
        }),
      );
    }
    const { onRing } = command;
    if (typeof onRing !== 'function') return;
    const beganMs = stats.mark();
    const answered = (render: Render): void =>
      settle(render, ({ bytes, end }, begin) => stats.answered(command, beganMs, bytes, begin, end));
    void onRing(session, host.ring, host).then(answered, (error: unknown) => answered(thrown(error)));
  }

  /** Moves the bytes from `began` on, which are so many replies, behind the replies that are still to come. */
  line(began: number, batch = 0, isRead = false, replies = 1): void {
    const { reply } = this.#session;
    if (!this.#replies.any || reply.end === began) return;
    const bytes = cutCopy(reply.bytes, began, reply.end);
    reply.end = began;
    const write: Render = (into) => {
      into.raw(bytes);
      for (let i = 0; i < replies; i += 1) this.#onWritten(isRead);
    };
    this.#replies.add(holding(bytes.length, write), batch, isRead);
  }

  /** Batches that are not committed may be undone: the parked replies that rest on them become errors. */
  abandon(): void {
    this.#replies.replaceAbove(this.#session.node.agreedBatch, (isRead) => (reply) => {
      reply.error(abandonedReply(isRead));
      this.#onWritten(isRead);
    });
  }

  /** Writes the replies that are next in order and there, until `enoughBytes` wait to be sent. `true`: there are more. */
  drain(enoughBytes: number = Infinity): boolean {
    const isMore = this.#replies.drain(this.#session.reply, enoughBytes);
    this.any = this.#replies.any;
    return isMore;
  }

  /** Of replies that are there and have not left. */
  get heldBytes(): number {
    return this.#replies.heldBytes;
  }
}

/** One that turns out to be too long becomes an error. */
function renderWhole(render: Render, reply: ReplyBuffer): void {
  const begin = reply.end;
  try {
    render(reply);
  } catch (error) {
    reply.end = begin;
    thrown(error)(reply);
  }
}
