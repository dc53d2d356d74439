/** Joins the replies of attempts on different keys. Each is an array or a map, with one item for its key. */
import { asciiBytes } from '@torc/base/bytes';
import { ByteWriter } from '@torc/base/byte-writer';
import { firstLineOf } from '../routing/reply-parsing.ts';
import type { BlockingAttemptResult } from './attempt.ts';

/** Beyond this size, one more reply from a leader could exceed the limit on a client's replies. */
const FULL_BYTES: number = 8 * 1024 * 1024;

const LF = 0x0a;

export class MultiKeyReplyBuilder {
  readonly #items = new ByteWriter();
  #count = 0;
  #kind = '';
  #tookUs = 0;

  get isFull(): boolean {
    return this.#items.end >= FULL_BYTES;
  }

  add({ reply, tookUs }: BlockingAttemptResult): void {
    this.#kind = String.fromCharCode(reply[0] as number);
    this.#count += Number(firstLineOf(reply));
    this.#items.raw(reply.subarray(reply.indexOf(LF) + 1));
    this.#tookUs += tookUs;
  }

  /** The replies come from leaders, so they are committed. */
  result(): BlockingAttemptResult {
    const whole = new ByteWriter();
    whole.raw(asciiBytes(`${this.#kind}${this.#count}\r\n`));
    whole.raw(this.#items.written);
    return { reply: whole.written, waitBatch: 0, tookUs: this.#tookUs };
  }
}
