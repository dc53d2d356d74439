/** Clients that keep state across a change of the ring: a blocked client, two subscribers and a cluster client. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Cluster, Redis } from 'ioredis';

const HOST = '127.0.0.1';

export class LongLivedClients implements Disposable {
  readonly #blocked: Redis;
  readonly #subscriber: Redis;
  readonly #cluster: Cluster;
  readonly #popped: Promise<unknown>;

  static async connect(port: number): Promise<LongLivedClients> {
    const clients = new LongLivedClients(port);
    await clients.#subscriber.subscribe('news');
    await clients.#subscriber.ssubscribe('shard-news');
    assert.equal(await clients.#cluster.incr('visits'), 1);
    return clients;
  }

  private constructor(port: number) {
    // Without reconnection, a lost connection fails the check.
    const options = { host: HOST, port, retryStrategy: () => null };
    this.#blocked = new Redis(options);
    this.#subscriber = new Redis(options);
    this.#cluster = new Cluster([{ host: HOST, port }], { slotsRefreshTimeout: 10_000 });
    this.#popped = this.#blocked.blpop('jobs', 0).catch((error: unknown) => error);
  }

  /** Checks that every client is still served, and deletes their keys. */
  async check(): Promise<void> {
    assert.equal(await this.#cluster.getdel('visits'), '1');
    await this.#cluster.rpush('jobs', 'job');
    assert.deepEqual(await this.#popped, ['jobs', 'job']);

    const signal = AbortSignal.timeout(60_000);
    const messages = Promise.all(['message', 'smessage'].map((event) => once(this.#subscriber, event, { signal })));
    await this.#cluster.publish('news', 'a');
    await this.#cluster.spublish('shard-news', 'b');
    assert.deepEqual(await messages, [
      ['news', 'a'],
      ['shard-news', 'b'],
    ]);
  }

  [Symbol.dispose](): void {
    for (const client of [this.#blocked, this.#subscriber, this.#cluster]) client.disconnect();
  }
}
