/** Sends GET and SET at a given rate to the nodes of a ring, with a few keys much more popular than the rest. */
import { seededRandom } from '@torc/base/distributions/random';
import { RawRespClient } from '@torc/testkit/clients/raw-client';

const TICK_MS = 10;
const KEYS = 20_000;
const WRITE_SHARE = 0.2;
const MAX_PENDING = 2000;
const VALUE = 'v'.repeat(100);

export class SteadyLoad implements Disposable {
  readonly #clients: readonly RawRespClient[];
  readonly #timer: NodeJS.Timeout;
  readonly #random = seededRandom(1);
  #pending = 0;

  private constructor(clients: readonly RawRespClient[], perSecondAt: (elapsedMs: number) => number) {
    this.#clients = clients;
    const beganMs = performance.now();
    let [lastMs, due] = [beganMs, 0];
    this.#timer = setInterval(() => {
      const nowMs = performance.now();
      due += (perSecondAt(nowMs - beganMs) * (nowMs - lastMs)) / 1000;
      lastMs = nowMs;
      for (; due >= 1; due -= 1) if (this.#pending < MAX_PENDING) this.#send();
    }, TICK_MS);
  }

  static async start(ports: readonly number[], perSecondAt: (elapsedMs: number) => number): Promise<SteadyLoad> {
    return new SteadyLoad(await Promise.all(ports.map((port) => RawRespClient.connect(port))), perSecondAt);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    for (const client of this.#clients) client.socket.destroy();
  }

  #send(): void {
    const random = this.#random;
    const key = `user:${Math.floor(KEYS ** random())}`;
    const client = this.#clients[Math.floor(random() * this.#clients.length)] as RawRespClient;
    this.#pending += 1;
    client.request(random() < WRITE_SHARE ? `SET ${key} ${VALUE}\r\n` : `GET ${key}\r\n`, () => (this.#pending -= 1));
  }
}
