/**
 * A TCP proxy on the loopback interface that injects network faults into the connections from one node to another. It
 * can delay or block the traffic in each direction separately (`OneWayProxyLink`). Blocking behaves like packet loss
 * under TCP: nothing arrives, not even the closing of a connection, and all withheld data arrives once the block is
 * lifted.
 */
import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';

/**
 * The maximum number of bytes that the proxy buffers while it delays traffic. Beyond this it stops reading, so that the
 * sender experiences TCP backpressure.
 */
const MAX_HELD_BYTES = 1024 * 1024;

/** Linux's shortest retransmission timeout. It doubles with each loss of the same data. */
const RETRANSMIT_MS = 200;
const MAX_LOST_MS = 3000;

/** All traffic in one direction between two nodes, regardless of which one opened the connection. */
export class OneWayProxyLink {
  /**
   * The number of data chunks that were delayed in this direction. Used to check that an injected network fault took
   * effect.
   */
  delayedChunks = 0;
  /**
   * Decides whether one transmission of a chunk is lost. Later chunks of its connection wait for the retransmission.
   */
  isLost: () => boolean = () => false;
  readonly streams = new Set<Stream>();
  #delayMs = 0;

  get delayMs(): number {
    return this.#delayMs;
  }

  /** Sets the delay. `Infinity` blocks all traffic in this direction, and 0 restores normal delivery. */
  set delayMs(ms: number) {
    this.#delayMs = ms;
    for (const stream of this.streams) stream.flush();
  }
}

export class Proxy {
  readonly port: number;
  /** Whether new connections are reset at once, as by a firewall. */
  rejects = false;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  constructor(ports: { readonly own: number; readonly target: number }, forth: OneWayProxyLink, back: OneWayProxyLink) {
    this.port = ports.own;
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => {
      if (this.rejects) return void near.resetAndDestroy();
      const far = connect({ host: '127.0.0.1', port: ports.target, allowHalfOpen: true, noDelay: true });
      for (const socket of [near, far]) {
        this.#sockets.add(socket);
        socket.on('error', () => socket.destroy());
        socket.on('close', () => this.#sockets.delete(socket));
      }
      forth.streams.add(new Stream(near, far, forth));
      back.streams.add(new Stream(far, near, back));
    });
  }

  async listen(): Promise<void> {
    if (!this.#server.listening) await once(this.#server.listen(this.port, '127.0.0.1'), 'listening');
  }

  /** Refuses new connections, like a node that is down. */
  refuse(): void {
    if (this.#server.listening) this.#server.close();
  }

  /** Ends the connections, and drops the bytes that they hold. */
  reset(): void {
    for (const socket of this.#sockets) socket.destroy();
  }
}

interface Parcel {
  /** When the parcel was sent, or last retransmitted. */
  readonly sinceMs: number;
  readonly content: Buffer | 'end' | 'close';
}

/** One direction of one connection. */
class Stream {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #wire: OneWayProxyLink;
  readonly #held: Parcel[] = [];
  #heldBytes = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(from: Socket, to: Socket, wire: OneWayProxyLink) {
    this.#from = from;
    this.#to = to;
    this.#wire = wire;
    from.on('data', (chunk: Buffer) => this.#take(chunk));
    from.on('end', () => this.#take('end'));
    from.on('close', () => this.#take('close'));
    to.on('drain', () => this.flush());
    to.on('close', () => this.flush());
  }

  /** Delivers the held chunks whose delay has passed. */
  flush(): void {
    clearTimeout(this.#timer);
    for (let next = this.#held[0]; next !== undefined; next = this.#held[0]) {
      const leftMs = next.sinceMs + this.#wire.delayMs - performance.now();
      if (leftMs > 0) {
        if (leftMs < Infinity) this.#timer = setTimeout(() => this.flush(), leftMs);
        break;
      }
      this.#held.shift();
      this.#deliver(next);
    }
    if (this.#heldBytes > MAX_HELD_BYTES || this.#to.writableNeedDrain) this.#from.pause();
    else this.#from.resume();
  }

  #take(content: Parcel['content']): void {
    let lostMs = 0;
    if (typeof content !== 'string') {
      this.#heldBytes += content.length;
      while (lostMs < MAX_LOST_MS && this.#wire.isLost()) lostMs = 2 * lostMs + RETRANSMIT_MS;
      if (this.#wire.delayMs + lostMs > 0) this.#wire.delayedChunks += 1;
    }
    this.#held.push({ sinceMs: performance.now() + lostMs, content });
    this.flush();
  }

  #deliver({ content }: Parcel): void {
    if (content === 'end') this.#to.end();
    else if (content === 'close') {
      this.#to.destroySoon();
      this.#wire.streams.delete(this);
    } else {
      this.#heldBytes -= content.length;
      if (this.#to.writable) this.#to.write(content);
    }
  }
}
