/**
 * The load of the pub/sub benchmark: one publisher, and subscribers that only count bytes. The publisher sends its next
 * pipeline when every subscriber has received the last one, so the rate is that of complete deliveries.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';

const CHANNEL = 'news';
const CONFIRMATION_BYTES = encodeRespCommand(['subscribe', CHANNEL]).length + ':1\r\n'.length;
const STALL_MS = 10_000;

export class FanOutLoad implements Disposable {
  readonly #sockets: Socket[] = [];
  readonly #readBuffer = Buffer.alloc(256 * 1024);
  #subscribers = 0;
  /** The bytes that the subscribers still have to receive, in total. */
  #missingBytes = 0;
  #onComplete: () => void = () => {};

  /** Spreads the subscribers over `ports`. The publisher uses the first port. */
  static async open(ports: readonly number[], subscribers: number): Promise<FanOutLoad> {
    const fanOut = new FanOutLoad();
    await fanOut.#connect(ports[0] as number, () => {});
    for (let n = 0; n < subscribers; n += 1) await fanOut.#subscribe(ports[n % ports.length] as number);
    return fanOut;
  }

  /** Publishes for `seconds`, and returns the number of deliveries. Throws if a message does not arrive. */
  async run(pipeline: number, messageBytes: number, seconds: number): Promise<number> {
    const payload = 'x'.repeat(messageBytes);
    const commands = Buffer.concat(
      Array.from({ length: pipeline }, () => encodeRespCommand(['PUBLISH', CHANNEL, payload])),
    );
    const deliveries = pipeline * this.#subscribers;
    const frameBytes = encodeRespCommand(['message', CHANNEL, payload]).length;
    let total = 0;
    for (const endMs = performance.now() + seconds * 1000; performance.now() < endMs; total += deliveries) {
      await this.#exchange(this.#sockets[0] as Socket, commands, deliveries * frameBytes);
    }
    return total;
  }

  [Symbol.dispose](): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async #subscribe(port: number): Promise<void> {
    const socket = await this.#connect(port, (bytes) => {
      this.#missingBytes -= bytes;
      if (this.#missingBytes === 0) this.#onComplete();
    });
    await this.#exchange(socket, encodeRespCommand(['SUBSCRIBE', CHANNEL]), CONFIRMATION_BYTES);
    this.#subscribers += 1;
  }

  async #connect(port: number, onRead: (bytes: number) => void): Promise<Socket> {
    const callback = (bytes: number): boolean => {
      onRead(bytes);
      return true;
    };
    const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread: { buffer: this.#readBuffer, callback } });
    this.#sockets.push(socket);
    await once(socket, 'connect');
    return socket;
  }

  #exchange(socket: Socket, request: Uint8Array, expectedBytes: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const stalled = setTimeout(() => reject(new Error(`${this.#missingBytes} bytes did not arrive`)), STALL_MS);
      this.#missingBytes = expectedBytes;
      this.#onComplete = () => {
        clearTimeout(stalled);
        resolve();
      };
      socket.write(request);
    });
  }
}
