/** Opens the stream, group and consumer that a command's arguments name. */
import { Stream, EMPTY_STREAM_TEMPLATE } from '@torc/collections/types/stream';
import { type Consumer, StreamGroup } from '@torc/collections/types/stream-group';
import type { Call } from '../call.ts';
import { argBytes, argBytesWithinValueSizeLimit, lookUpCollection, openCollection } from '../collection-access.ts';
import { abortCommand } from '../errors.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';

export const NO_SUCH_KEY = 'ERR no such key';

/** A consumer that polls in vain is recorded as seen only this often, because each record is a durable write. */
const EMPTY_POLL_INTERVAL_MS = 1000;

export function openStream(call: Call, arg: number): Stream | undefined {
  const collection = openCollection(call, arg, EMPTY_STREAM_TEMPLATE);
  return collection && new Stream(collection);
}

/** Like `openStream`, and counts a hit or a miss for INFO. */
export function lookUpStream(call: Call, arg: number): Stream | undefined {
  const collection = lookUpCollection(call, arg, EMPTY_STREAM_TEMPLATE);
  return collection && new Stream(collection);
}

export function findGroup(call: Call, stream: Stream | undefined, arg: number): StreamGroup | undefined {
  return stream && StreamGroup.find(stream, argBytes(call, arg));
}

export function noGroupError(call: Call, keyArg: number, groupArg: number): string {
  return `NOGROUP No such key '${call.text(keyArg)}' or consumer group '${call.text(groupArg)}'`;
}

/** Returns the group of `NAME key group ...`. */
export function requireGroup(call: Call): StreamGroup {
  return findGroup(call, lookUpStream(call, 1), 2) ?? abortCommand(noGroupError(call, 1, 2));
}

/** Returns the group of `NAME SUBCOMMAND key group ...`. */
export function requireConsumerGroupOfSubcommand(call: Call, stream: Stream): StreamGroup {
  return (
    findGroup(call, stream, 3) ??
    abortCommand(`NOGROUP No such consumer group '${call.text(3)}' for key name '${call.text(2)}'`)
  );
}

export function createConsumer(call: Call, group: StreamGroup, keyArg: number, nameArg: number): Consumer {
  const consumer = group.addConsumer(argBytesWithinValueSizeLimit(call, nameArg), call.node.wallMs());
  notifyKeyspaceEvent(call, 'xgroup-createconsumer', keyArg);
  return consumer;
}

/**
 * Returns a consumer that has asked for entries. Creates it, or records that it has been seen. `isEmpty` says that it
 * gets none.
 */
export function createConsumerOrMarkSeen(
  call: Call,
  group: StreamGroup,
  keyArg: number,
  nameArg: number,
  isEmpty: boolean,
): Consumer {
  const consumer = group.consumer(argBytes(call, nameArg));
  if (consumer === undefined) return createConsumer(call, group, keyArg, nameArg);
  const nowMs = call.node.wallMs();
  if (Math.abs(nowMs - consumer.seenAtMs) >= (isEmpty ? EMPTY_POLL_INTERVAL_MS : 1)) group.markSeen(consumer, nowMs);
  return consumer;
}
