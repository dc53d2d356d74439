/** A client that sends INCRs sequentially on its own connection. */
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';

export class IncrementingClient {
  readonly key: string;
  acknowledged = 0;
  /** Number of increments with an unknown outcome. */
  unknown = 0;
  refused = 0;
  /** The longest reply latency since the caller last reset this field to 0. */
  longestMs = 0;
  #isOver = false;

  constructor(key: string) {
    this.key = key;
  }

  /** Increments the counter until `stop` is called. */
  async count(port: number): Promise<void> {
    this.#isOver = false;
    using client = await RawRespClient.connect(port);
    while (!this.#isOver) {
      const beganMs = performance.now();
      const reply = await client.command('INCR', this.key);
      this.longestMs = Math.max(this.longestMs, performance.now() - beganMs);
      if (typeof reply === 'number') {
        this.acknowledged += 1;
        continue;
      }
      process.stderr.write(`${this.key}: ${replyToText(reply)}\n`);
      if (replyToText(reply).includes('UNKNOWN')) this.unknown += 1;
      else this.refused += 1;
    }
  }

  stop(): void {
    this.#isOver = true;
  }

  /** Returns the counter's value, or NaN on an error reply. */
  async value(port: number): Promise<number> {
    using client = await RawRespClient.connect(port);
    const reply = await client.command('INCRBY', this.key, '0');
    return typeof reply === 'number' ? reply : Number.NaN;
  }
}
