/**
 * Encodes the lists of messages and subscriber counts that nodes exchange. A list is a sequence of items without a
 * header. Lengths and counts are varints.
 *
 *     message  0 for a channel or 1 for a shard channel | length | channel | length | payload
 *     count    2 for a channel, 3 for a shard channel or 4 for a pattern | length | name | number of subscribers
 */
import { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { TOPIC_KINDS, type TopicKind } from '@torc/wire/peer/pubsub-messages';
import type { Message } from './message.ts';

const FIRST_COUNT_TYPE = 2;

export interface SubscriberCount {
  readonly kind: TopicKind;
  /** The channel or pattern, as a byte string. */
  readonly name: string;
  readonly count: number;
}

export function writeMessage(writer: ByteWriter, { kind, channel, payload }: Message): void {
  writer.u8(kind === 'channel' ? 0 : 1);
  writeBytes(writer, channel);
  writeBytes(writer, payload);
}

export function writeSubscriberCount(writer: ByteWriter, { kind, name, count }: SubscriberCount): void {
  writer.u8(FIRST_COUNT_TYPE + TOPIC_KINDS.indexOf(kind));
  writeBytes(writer, latin1Bytes(name));
  writer.varint(count);
}

/** Throws a `CodecError` if the list is malformed. The messages' fields are views of `bytes`. */
export function readMessagesAndSubscriberCounts(bytes: Uint8Array): {
  readonly messages: Message[];
  readonly counts: SubscriberCount[];
} {
  const reader = new ByteReader('a pub/sub list', bytes);
  const messages: Message[] = [];
  const counts: SubscriberCount[] = [];
  while (!reader.isDone) {
    const type = reader.u8();
    const name = reader.raw(reader.varint());
    if (type < FIRST_COUNT_TYPE) {
      messages.push({ kind: type === 0 ? 'channel' : 'shard', channel: name, payload: reader.raw(reader.varint()) });
      continue;
    }
    const kind = TOPIC_KINDS[type - FIRST_COUNT_TYPE];
    if (kind === undefined) throw reader.error(`unknown item type ${type}`);
    counts.push({ kind, name: latin1Text(name), count: reader.varint() });
  }
  return { messages, counts };
}

function writeBytes(writer: ByteWriter, bytes: Uint8Array): void {
  writer.varint(bytes.length);
  writer.raw(bytes);
}
