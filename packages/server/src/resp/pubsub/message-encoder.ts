/** Encodes a message for subscribers. All subscribers of one channel or pattern share a single encoding. */
import { type ByteRange, EMPTY_RANGE } from '@torc/base/byte-range';
import { asciiBytes } from '@torc/base/bytes';
import type { Message } from '@torc/node/pubsub/message';
import { ReplyBuffer, type RespProtocol } from '@torc/wire/resp/reply-buffer';

const WORDS = {
  channel: asciiBytes('$7\r\nmessage\r\n'),
  shard: asciiBytes('$8\r\nsmessage\r\n'),
  pattern: asciiBytes('$8\r\npmessage\r\n'),
};

export class MessageEncoder {
  readonly #buffer = new ReplyBuffer();
  #message: Message | undefined;
  #pattern: Uint8Array | undefined;
  #resp2 = EMPTY_RANGE;
  #resp3 = EMPTY_RANGE;

  /** Consecutive calls for the same message and pattern return the same range. Its bytes never change. */
  encode(message: Message, pattern: Uint8Array | undefined, protocol: RespProtocol): ByteRange {
    if (message !== this.#message || pattern !== this.#pattern) {
      this.forget();
      this.#message = message;
      this.#pattern = pattern;
    }
    if (protocol === 2 && this.#resp2 === EMPTY_RANGE) this.#resp2 = this.#encode(message, pattern, 2);
    if (protocol === 3 && this.#resp3 === EMPTY_RANGE) this.#resp3 = this.#encode(message, pattern, 3);
    return protocol === 2 ? this.#resp2 : this.#resp3;
  }

  /** Releases the last message, which may be large. */
  forget(): void {
    this.#message = undefined;
    this.#resp2 = EMPTY_RANGE;
    this.#resp3 = EMPTY_RANGE;
  }

  #encode({ kind, channel, payload }: Message, pattern: Uint8Array | undefined, protocol: RespProtocol): ByteRange {
    const buffer = this.#buffer;
    buffer.protocol = protocol;
    buffer.push(pattern === undefined ? 3 : 4);
    buffer.raw(WORDS[pattern === undefined ? kind : 'pattern']);
    if (pattern !== undefined) buffer.bulk(pattern, 0, pattern.length);
    buffer.bulk(channel, 0, channel.length);
    buffer.bulk(payload, 0, payload.length);
    const frame = buffer.copyFrom(0);
    buffer.discard(buffer.end, false);
    return frame;
  }
}
