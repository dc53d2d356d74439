/** Collects the reply of any command for a caller in the same process. It is slower than `JsValueReplyBuffer`. */
import { assert } from '@torc/base/assert';
import type { Reply } from '@torc/wire/resp/reply';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import { REPLY_DECODER_LIMITS } from './js-value-reply-buffer.ts';

export class DecodingReplyBuffer extends ReplyBuffer {
  readonly #decoder = new ReplyDecoder(REPLY_DECODER_LIMITS);

  take(): Reply {
    this.#decoder.push(this.bytes.slice(0, this.end));
    this.discard(this.end, false);
    const reply = this.#decoder.next();
    assert(reply !== undefined, 'a command writes a whole reply');
    return reply;
  }
}
