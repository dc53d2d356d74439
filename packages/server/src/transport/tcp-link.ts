/** A link over a socket of the system. */
import type { Clock } from '@torc/base/ports/clock';
import { connect, type Socket } from 'node:net';
import { READ_BYTES, sharedReads } from '../net/read-in-place.ts';
import { writeNow } from '../net/write-now.ts';
import type { ByteLink, LinkEnd, LinkEvents } from './link.ts';

/** How long the other side may take to let go once this one has finished. */
const LINGER_MS = 1000;

/** The runtime reads on while reads are full, up to 2 MiB. A link that has taken so long in a turn waits for the next. */
const SHARE_MS = 3;

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

export class TcpLink implements ByteLink {
  readonly #clock: Clock;
  /** Where it leads, for the side that dials. */
  readonly #target: HostPort | undefined;
  #socket: Socket | undefined;
  #events: LinkEvents | undefined;
  /** When the first full read of this turn came. */
  #busySinceMs: number | undefined;

  private constructor(clock: Clock, socket: Socket | undefined, target: HostPort | undefined) {
    this.#clock = clock;
    this.#socket = socket;
    this.#target = target;
  }

  /** One that came in. */
  static taken(clock: Clock, socket: Socket): TcpLink {
    return new TcpLink(clock, socket, undefined);
  }

  /** Dials at the end of the turn. */
  static dialed(clock: Clock, { host, port }: HostPort): TcpLink {
    return new TcpLink(clock, undefined, { host, port });
  }

  begin(events: LinkEvents): void {
    this.#events = events;
    if (this.#socket !== undefined) this.#attach(this.#socket);
    else this.#clock.onTurnEnd(() => this.#begin());
  }

  writeNow(bytes: Uint8Array, length: number): number {
    return this.#socket === undefined ? 0 : writeNow(this.#socket, bytes, length);
  }

  write(chunks: readonly Uint8Array[], done: () => void): void {
    const socket = this.#socket;
    if (socket === undefined || socket.destroyed) return;
    if (chunks.length > 1) socket.cork();
    for (let i = 0; i < chunks.length - 1; i += 1) socket.write(chunks[i] as Uint8Array);
    socket.write(chunks.at(-1) as Uint8Array, (error) => {
      // An error is followed by the end of the link.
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

  cut(): void {
    this.#events = undefined;
    this.#socket?.destroy();
  }

  #begin(): void {
    if (this.#target === undefined || this.#events === undefined) return;
    const socket: Socket = connect({ ...this.#target, allowHalfOpen: true, onread: sharedReads(() => socket) });
    this.#socket = socket;
    this.#socket.once('connect', () => this.#events?.connected());
    this.#attach(this.#socket);
  }

  #takeShare(socket: Socket, bytes: Uint8Array): void {
    if (this.#busySinceMs === undefined) {
      this.#busySinceMs = this.#clock.monotonicMs();
      this.#clock.onTurnEnd(() => {
        this.#busySinceMs = undefined;
        if (socket.isPaused()) socket.resume();
      });
    }
    this.#events?.data(bytes);
    if (this.#clock.monotonicMs() - this.#busySinceMs >= SHARE_MS) socket.pause();
  }

  #attach(socket: Socket): void {
    let how: LinkEnd = 'broken';
    const end = (): void => {
      const events = this.#events;
      this.#events = undefined;
      socket.destroy();
      events?.ended(how);
    };
    socket.setNoDelay(true);
    socket.on('data', (chunk: Uint8Array, length: number = chunk.length) => {
      const bytes = new Uint8Array(chunk.buffer, chunk.byteOffset, length);
      if (length < READ_BYTES) this.#events?.data(bytes);
      else this.#takeShare(socket, bytes);
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.syscall !== 'connect') return;
      how = error.code === 'ECONNREFUSED' ? 'refused' : 'unreachable';
    });
    socket.on('end', end);
    socket.on('close', end);
  }
}
