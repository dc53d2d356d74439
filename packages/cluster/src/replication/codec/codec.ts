/**
 * Encodes the protocol's messages as in `docs/internals/protocols/leader-messages.md`. The encoding is canonical: a
 * decoded message encodes to the same bytes. Malformed or oversized input throws a `CodecError`. A decoded append's
 * entries are views of the input; all other byte fields are copies.
 */
import { concatBytes } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { MessageItemReader } from './item-reader.ts';
import { type MessageParts, MessageItemWriter } from './item-writer.ts';
import * as items from './items.ts';
import { REPLICATION_LIMITS as LIMITS } from './limits.ts';
import type { ReplicationStreamId } from '../persisted-state.ts';
import type { Ack, ElectionMessage, Append, HintMessage, Message, PiggybackedAck } from '../messages.ts';

const VERSION = 1;
/** A message type is encoded as its index in this list. */
const TYPES = ['append', 'ack', 'ballot', 'hints'] as const satisfies readonly Message['type'][];

export function encodeReplicationMessage(message: Message): Uint8Array {
  const { body, moreParts } = encodeReplicationMessageInParts(message);
  return moreParts === undefined ? body : concatBytes([body, ...moreParts]);
}

/**
 * The parts may be views of the writer's room and of the message's long fields, and are valid until one of these
 * changes. The writer is left empty.
 */
export function encodeReplicationMessageInParts(
  message: Message,
  writer: MessageItemWriter = new MessageItemWriter(),
): MessageParts {
  try {
    writer.u8(VERSION);
    writer.u8(TYPES.indexOf(message.type));
    writer.head();
    writeBody(writer, message);
    const { sizeBytes } = writer;
    if (sizeBytes > LIMITS.messageBytes) throw new CodecError(`replication message too large: ${sizeBytes} bytes`);
    return writer.parts();
  } finally {
    writer.reset();
  }
}

export function decodeReplicationMessage(bytes: Uint8Array): Message {
  const reader: MessageItemReader = new MessageItemReader(bytes);
  if (bytes.length > LIMITS.messageBytes) throw reader.error(`too large: ${bytes.length} bytes`);
  const version = reader.u8();
  if (version !== VERSION) throw reader.error(`unsupported version ${version}; expected ${VERSION}`);
  const type = TYPES[reader.u8()];
  reader.require(type !== undefined, 'unknown message type');
  reader.head();
  const message = readBody(reader, type);
  reader.tail();
  reader.require(reader.isDone, 'bytes are left over');
  return message;
}

function writeBody(writer: MessageItemWriter, message: Message): void {
  switch (message.type) {
    case 'append':
      return writeAppend(writer, message);
    case 'ack':
      return writeAck(writer, message);
    case 'ballot':
      return writeBallot(writer, message);
    case 'hints':
      return writeHints(writer, message);
  }
}

function readBody(reader: MessageItemReader, type: Message['type']): Message {
  switch (type) {
    case 'append':
      return readAppend(reader);
    case 'ack':
      return readAck(reader);
    case 'ballot':
      return readBallot(reader);
    case 'hints':
      return readHints(reader);
  }
}

function writeAppend(writer: MessageItemWriter, append: Append): void {
  writeStream(writer, append.stream);
  writer.varint(append.number);
  writer.varint(append.committed);
  writer.f64(append.sentMs);
  writer.varint(append.stamp);
  writer.list(append.left, items.writePartitionNumber);
  writer.entries(append.entries);
  writer.list(append.probes, items.writeProbeRequest);
  writer.list(append.pieces, items.writeFullCopyChunk);
  writer.list(append.catchUps, items.writeCatchUpMessage);
  writer.list(append.handOvers, items.writePartitionTerm);
  writer.number(append.horizon);
  writer.list(append.settled, items.writePartitionNumber);
  writer.list(append.requests, items.writeReplicatedRequest);
  if (writer.flag(append.receipt !== undefined)) writeReceipt(writer, append.receipt as PiggybackedAck);
}

function readAppend(reader: MessageItemReader): Append {
  return {
    type: 'append',
    stream: readStream(reader),
    number: reader.varint(),
    committed: reader.varint(),
    sentMs: reader.timeMs(),
    stamp: reader.varint(),
    left: reader.list(items.readPartitionNumber),
    entries: reader.entries(),
    probes: reader.list(items.readProbeRequest),
    pieces: reader.list(items.readFullCopyChunk),
    catchUps: reader.list(items.readCatchUpMessage),
    handOvers: reader.list(items.readPartitionTerm),
    horizon: reader.number(),
    settled: reader.list(items.readPartitionNumber),
    requests: reader.list(items.readReplicatedRequest),
    receipt: reader.flag() ? readReceipt(reader) : undefined,
  };
}

function writeReceipt(writer: MessageItemWriter, { stream, number, echoMs }: PiggybackedAck): void {
  writeStream(writer, stream);
  writer.varint(number);
  writer.f64(echoMs);
}

function readReceipt(reader: MessageItemReader): PiggybackedAck {
  return { stream: readStream(reader), number: reader.varint(), echoMs: reader.timeMs() };
}

function writeAck(writer: MessageItemWriter, ack: Ack): void {
  writeReceipt(writer, ack);
  writer.list(ack.rejected, items.writePartitionTerm);
  writer.list(ack.inventories, items.writeProbeReply);
  writer.list(ack.offers, items.writeFollowerRecordsToMerge);
  writer.number(ack.condition);
}

function readAck(reader: MessageItemReader): Ack {
  const { stream, number, echoMs } = readReceipt(reader);
  return {
    type: 'ack',
    stream,
    number,
    echoMs,
    rejected: reader.list(items.readPartitionTerm),
    inventories: reader.list(items.readProbeReply),
    offers: reader.list(items.readFollowerRecordsToMerge),
    condition: reader.number(),
  };
}

function writeBallot(writer: MessageItemWriter, ballot: ElectionMessage): void {
  writer.list(ballot.voteRequests, items.writeVoteRequest);
  writer.list(ballot.votes, items.writeVote);
  writer.list(ballot.refusals, items.writeVoteRefusal);
}

function readBallot(reader: MessageItemReader): ElectionMessage {
  return {
    type: 'ballot',
    voteRequests: reader.list(items.readVoteRequest),
    votes: reader.list(items.readVote),
    refusals: reader.list(items.readVoteRefusal),
  };
}

function writeHints(writer: MessageItemWriter, hints: HintMessage): void {
  writer.list(hints.keep, items.writeHint);
  writer.list(hints.kept, items.writeRequestId);
  writer.list(hints.give, items.writeHint);
  writer.list(hints.taken, items.writeHintCommitAck);
}

function readHints(reader: MessageItemReader): HintMessage {
  return {
    type: 'hints',
    keep: reader.list(items.readHint),
    kept: reader.list(items.readRequestId),
    give: reader.list(items.readHint),
    taken: reader.list(items.readHintCommitAck),
  };
}

function writeStream(writer: MessageItemWriter, { boot, count }: ReplicationStreamId): void {
  writer.varint(boot);
  writer.varint(count);
}

function readStream(reader: MessageItemReader): ReplicationStreamId {
  return { boot: reader.varint(), count: reader.varint() };
}
