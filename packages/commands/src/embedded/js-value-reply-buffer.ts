/**
 * Collects a command's reply as JavaScript values for a caller in the same process, because encoding and decoding RESP
 * would take longer than a read from memory. It supports only the reply types of the library's commands, and replies
 * that a leader has already encoded.
 */
import { assert } from '@torc/base/assert';
import type { ByteRange } from '@torc/base/byte-range';
import { MAX_SLAB_ARRAY_BYTES } from '@torc/base/slab';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { MAX_REPLY_BYTES, ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { DEFAULT_REPLY_LIMITS, ReplyDecoder, type ReplyLimits } from '@torc/wire/resp/reply-decoder';

/** The node itself limits the size and the nesting of a reply. */
export const REPLY_DECODER_LIMITS: ReplyLimits = {
  ...DEFAULT_REPLY_LIMITS,
  lineBytes: MAX_REPLY_BYTES,
  items: MAX_REPLY_BYTES,
  depth: 1024,
};

export class JsValueReplyBuffer extends ReplyBuffer {
  readonly #decoder = new ReplyDecoder(REPLY_DECODER_LIMITS);
  /** The arrays that are still being filled, innermost last. */
  readonly #open: { readonly items: Reply[]; readonly count: number }[] = [];
  #reply: Reply | undefined;

  override null(): void {
    this.#add(null);
  }

  override integer(value: number): void {
    this.#add(value);
  }

  override text(text: string): void {
    this.#add(text);
  }

  /** Copies the range, unless it is a whole array that is too large for the shared slab: the command owns that one. */
  override bulk(bytes: Uint8Array, start: number, end: number): void {
    this.#add(end - start === bytes.length && end > MAX_SLAB_ARRAY_BYTES ? bytes : bytes.slice(start, end));
  }

  override array(count: number): void {
    const items: Reply[] = [];
    this.#add(items);
    if (count > 0) this.#open.push({ items, count });
  }

  override map(count: number): void {
    this.array(2 * count);
  }

  /** Makes the reply an error, discarding anything written to the reply so far. */
  override error(text: string): void {
    this.truncate();
    this.#reply = new ErrorReply(text);
  }

  /** Values need no space in the buffer. */
  override reserveValues(): void {}

  override truncate(): void {
    this.#open.length = 0;
    this.#reply = undefined;
  }

  /** Decodes a complete RESP reply from a leader. */
  override raw(bytes: Uint8Array): void {
    this.#decoder.push(bytes);
    this.#reply = this.#decoder.next();
  }

  override range(range: ByteRange): void {
    this.raw(range.view());
  }

  override append(other: ReplyBuffer): void {
    this.range(other.copyFrom(0));
  }

  take(): Reply {
    const reply = this.#reply;
    assert(reply !== undefined && this.#open.length === 0 && this.end === 0, 'a command writes a whole reply');
    this.#reply = undefined;
    return reply;
  }

  #add(value: Reply): void {
    const list = this.#open.at(-1);
    if (list === undefined) this.#reply = value;
    else if (list.items.push(value) === list.count) this.#open.pop();
  }
}
