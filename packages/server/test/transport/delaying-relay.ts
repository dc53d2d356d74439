/** A TCP relay that can forward bytes, silently delay them, or break all of its connections. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

export class DelayingRelay {
  /** The port to which the relay currently forwards. */
  target = 0;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #isHeld = false;
  #waiting: (() => void)[] = [];

  private constructor() {
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => this.#join(near));
  }

  static async open(): Promise<DelayingRelay> {
    const relay = new DelayingRelay();
    relay.#server.listen(0, '127.0.0.1');
    await once(relay.#server, 'listening');
    return relay;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  hold(): void {
    this.#isHeld = true;
  }

  release(): void {
    this.#isHeld = false;
    for (const pass of this.#waiting.splice(0)) pass();
  }

  reset(): void {
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
  }

  #join(near: Socket): void {
    const far = connect({ host: '127.0.0.1', port: this.target, allowHalfOpen: true, noDelay: true });
    for (const [one, other] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(one);
      one.on('data', (chunk: Buffer) => {
        if (this.#isHeld) one.pause();
        this.#pass(() => {
          other.write(chunk);
          one.resume();
        });
      });
      one.on('end', () => this.#pass(() => void other.end()));
      one.on('error', () => this.#pass(() => void other.resetAndDestroy()));
      one.on('close', (hadError: boolean) => {
        this.#sockets.delete(one);
        if (!hadError) this.#pass(() => void other.end());
      });
    }
  }

  #pass(what: () => void): void {
    if (this.#isHeld) this.#waiting.push(what);
    else what();
  }
}
