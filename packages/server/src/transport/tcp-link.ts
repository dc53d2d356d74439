/** A link over a TCP or TLS socket. */
import type { Clock } from '@torc/base/ports/clock';
import { NO_TASK_TIMER, TASK } from '@torc/base/ports/task-timer';
import type { Socket } from 'node:net';
import { READ_BUFFER_BYTES, withSharedReadBuffer } from '../net/shared-read-buffer.ts';
import { writeToSocketSync } from '../net/write-to-socket-sync.ts';
import type { AuthenticatedPeer } from '../peer-auth/peer-authenticator.ts';
import type { ByteLink, LinkEndReason, LinkEvents } from './link.ts';

/** How long the other side may take to close after this side has finished. */
const LINGER_MS = 1000;

/**
 * How long one socket may keep being read in a single event-loop turn. Without this limit, Node.js reads up to 2 MiB
 * from a busy socket before it moves on.
 */
const READ_LIMIT_MS = 3;

type Dial = (signal: AbortSignal) => Promise<AuthenticatedPeer | LinkEndReason>;

export class TcpLink implements ByteLink {
  authenticatedNode: string | undefined;
  readonly #clock: Clock;
  readonly #source: AuthenticatedPeer | Dial;
  readonly #dialing = new AbortController();
  #socket: Socket | undefined;
  #events: LinkEvents | undefined;
  /**
   * When a read first filled the whole read buffer in this event-loop turn. Used to limit the time spent reading one
   * busy socket.
   */
  #busySinceMs: number | undefined;

  private constructor(clock: Clock, source: AuthenticatedPeer | Dial) {
    this.#clock = clock;
    this.#source = source;
    // Keep a reference to an already open socket, so that it can be closed (`destroy`) even if the link is never
    // started (`begin`).
    if (typeof source !== 'function') this.#socket = source.socket;
  }

  /** Wraps an incoming connection. */
  static accepted(clock: Clock, open: AuthenticatedPeer): TcpLink {
    return new TcpLink(clock, open);
  }

  /** Creates an outgoing link. It starts connecting at the end of the event-loop turn in which `begin` is called. */
  static dialed(clock: Clock, dial: Dial): TcpLink {
    return new TcpLink(clock, dial);
  }

  /** Node.js reports the end of a TLS write in a later phase of the event loop, and buffers other writes until then. */
  get writesOncePerTurn(): boolean {
    return this.#socket !== undefined && 'encrypted' in this.#socket;
  }

  begin(events: LinkEvents): void {
    const source = this.#source;
    this.#events = events;
    if (typeof source === 'function') this.#clock.onTurnEnd(() => void this.#dial(source));
    else this.#attach(source);
  }

  writeNow(bytes: Uint8Array, length: number): number {
    return this.#socket === undefined ? 0 : writeToSocketSync(this.#socket, bytes, length);
  }

  write(chunks: readonly Uint8Array[], done: () => void): void {
    const socket = this.#socket;
    if (socket === undefined || socket.destroyed) return;
    if (chunks.length > 1) socket.cork();
    for (let i = 0; i < chunks.length - 1; i += 1) socket.write(chunks[i] as Uint8Array);
    socket.write(chunks.at(-1) as Uint8Array, (error) => {
      // Do not call `done` if the write failed. The socket's close event follows, and ends the link.
      if (error === undefined || error === null) done();
    });
    if (chunks.length > 1) socket.uncork();
  }

  finish(): void {
    this.#events = undefined;
    const socket = this.#socket;
    if (socket === undefined) return;
    socket.end();
    const linger = setTimeout(() => socket.destroy(), LINGER_MS).unref();
    socket.once('close', () => clearTimeout(linger));
  }

  destroy(): void {
    this.#events = undefined;
    if (this.#socket === undefined) this.#dialing.abort();
    else this.#socket.destroy();
  }

  async #dial(dial: Dial): Promise<void> {
    if (this.#events === undefined) return;
    const outcome = await dial(this.#dialing.signal);
    const events = this.#dialing.signal.aborted ? undefined : this.#events;
    if (typeof outcome === 'string') return events?.ended(outcome);
    if (events === undefined) return void outcome.socket.destroy();
    this.#attach(outcome);
    events.connected();
  }

  #readWithTimeLimit(socket: Socket, bytes: Uint8Array, length: number): void {
    if (this.#busySinceMs === undefined) {
      this.#busySinceMs = this.#clock.monotonicMs();
      this.#clock.onTurnEnd(() => {
        this.#busySinceMs = undefined;
        if (socket.isPaused()) socket.resume();
      });
    }
    this.#events?.data(bytes, length);
    if (this.#clock.monotonicMs() - this.#busySinceMs >= READ_LIMIT_MS) socket.pause();
  }

  #attach({ socket: given, head, node }: AuthenticatedPeer): void {
    const socket = 'encrypted' in given ? given.resume() : withSharedReadBuffer(given);
    this.#socket = socket;
    this.authenticatedNode = node;
    const end = (): void => {
      const events = this.#events;
      this.#events = undefined;
      socket.destroy();
      events?.ended('broken');
    };
    socket.setNoDelay(true);
    socket.on('data', (chunk: Uint8Array, length: number = chunk.length) => {
      // A TLS socket delivers a `Buffer`. Wrap it in a plain `Uint8Array`, because receivers expect `slice` to copy,
      // and `Buffer.slice` does not.
      const bytes = Buffer.isBuffer(chunk) ? new Uint8Array(chunk.buffer, chunk.byteOffset, length) : chunk;
      const tasks = this.#clock.tasks ?? NO_TASK_TIMER;
      const outer = tasks.enter(TASK['peer-messages']);
      if (length < READ_BUFFER_BYTES) this.#events?.data(bytes, length);
      else this.#readWithTimeLimit(socket, bytes, length);
      tasks.leave(outer);
    });
    socket.on('error', () => socket.destroy());
    socket.on('end', end);
    socket.on('close', end);
    // `head` holds bytes that were read from the socket before this link took it over. Deliver them in a microtask, so
    // that they come before the next socket read, but after `begin` has returned.
    if (head !== undefined) queueMicrotask(() => this.#events?.data(head));
  }
}
