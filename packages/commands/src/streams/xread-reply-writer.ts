/** The reply of XREAD and XREADGROUP: the streams that have entries, as a map in RESP3 and as pairs in RESP2. */
import type { Call } from '../call.ts';
import { argBytes, replyWithBulkString } from '../collection-access.ts';

export class XreadReplyWriter {
  readonly #call: Call;
  readonly #keyCount: number;
  readonly #bodyAt: number;
  #count = 0;

  /** Writes a header for all keys. `finish` corrects it if some of them have no entries. */
  constructor(call: Call, keyCount: number) {
    this.#call = call;
    this.#keyCount = keyCount;
    this.#header(keyCount);
    this.#bodyAt = call.reply.end - call.replyBegin;
  }

  /** Starts the part for one key. The caller writes the array of its entries. */
  addKey(arg: number): void {
    const { reply } = this.#call;
    this.#count += 1;
    if (reply.protocol === 2) reply.array(2);
    replyWithBulkString(reply, argBytes(this.#call, arg));
  }

  finish(): void {
    if (this.#count === this.#keyCount) return;
    const { reply, replyBegin } = this.#call;
    const body = reply.copyFrom(replyBegin + this.#bodyAt);
    reply.truncate(replyBegin);
    if (this.#count === 0) return reply.nullArray();
    this.#header(this.#count);
    reply.range(body);
  }

  #header(count: number): void {
    const { reply } = this.#call;
    if (reply.protocol === 2) reply.array(count);
    else reply.map(count);
  }
}
