/**
 * The bytes of the messages about leaders: `docs/protocols/leader-messages.md`. What does not decode, or is beyond a
 * limit, is a `CodecError`; what decodes encodes to the same bytes.
 *
 * 1. Byte fields of a decoded message are ranges of its bytes, not copies: one that is kept keeps them all.
 * 2. A new field of an item is a line where the item is written and one where it is read, at the same place in both.
 */
import { CodecError } from '@torc/base/errors';
import { ItemReader } from './item-reader.ts';
import { ItemWriter } from './item-writer.ts';
import {
  readClaim,
  readEntry,
  readHeld,
  readHint,
  readInquiry,
  readJoin,
  readLeft,
  readName,
  readOffer,
  readPiece,
  readQuestion,
  readRefusal,
  readTaken,
  readVote,
  writeClaim,
  writeEntry,
  writeHeld,
  writeHint,
  writeInquiry,
  writeJoin,
  writeLeft,
  writeName,
  writeOffer,
  writePiece,
  writeQuestion,
  writeRefusal,
  writeTaken,
  writeVote,
} from './items.ts';
import { LEADER_LIMITS as LIMITS } from './limits.ts';
import type { StreamName } from './marks.ts';
import type { Ack, Ballot, Frame, HintMessage, Message } from './messages.ts';

const VERSION = 1;
/** In this order from 0 in the protocol. */
const TYPES = ['frame', 'ack', 'ballot', 'hints'] as const satisfies readonly Message['type'][];
/** What a message has beside its byte fields, and an item of it: enough for most. */
const MESSAGE_BYTES = 64;
const ITEM_BYTES = 16;

/** A message that fits `scratch` is written there, and is valid until that is used again. */
export function encodeLeader(message: Message, scratch?: Uint8Array): Uint8Array {
  const roomBytes = roomFor(message);
  const writer = new ItemWriter(scratch !== undefined && roomBytes <= scratch.length ? scratch : roomBytes);
  writer.u8(VERSION);
  writer.u8(TYPES.indexOf(message.type));
  writer.head();
  writeBody(writer, message);
  if (writer.end > LIMITS.messageBytes) throw new CodecError(`a message about leaders of ${writer.end} bytes`);
  return writer.written;
}

/** Throws a `CodecError`. */
export function decodeLeader(bytes: Uint8Array): Message {
  const reader: ItemReader = new ItemReader(bytes);
  if (bytes.length > LIMITS.messageBytes) throw reader.error(`${bytes.length} bytes`);
  const version = reader.u8();
  if (version !== VERSION) throw reader.error(`version ${version}; version ${VERSION} is known here`);
  const type = TYPES[reader.u8()];
  reader.require(type !== undefined, 'a type that is not known');
  reader.head();
  const message = readBody(reader, type);
  reader.tail();
  reader.require(reader.isDone, 'bytes are left over');
  return message;
}

function writeBody(writer: ItemWriter, message: Message): void {
  switch (message.type) {
    case 'frame':
      return writeFrame(writer, message);
    case 'ack':
      return writeAck(writer, message);
    case 'ballot':
      return writeBallot(writer, message);
    case 'hints':
      return writeHints(writer, message);
  }
}

function readBody(reader: ItemReader, type: Message['type']): Message {
  switch (type) {
    case 'frame':
      return readFrame(reader);
    case 'ack':
      return readAck(reader);
    case 'ballot':
      return readBallot(reader);
    case 'hints':
      return readHints(reader);
  }
}

/** Changes are copied once: the buffer has room for them from the beginning. */
function roomFor(message: Message): number {
  let room = MESSAGE_BYTES;
  for (const list of listsWithChanges(message)) for (const { changes } of list) room += ITEM_BYTES + changes.length;
  return room;
}

function listsWithChanges(message: Message): readonly (readonly { readonly changes: Uint8Array }[])[] {
  if (message.type === 'frame') return [message.entries, message.pieces, message.joins];
  if (message.type === 'ack') return [message.offers];
  return message.type === 'hints' ? [message.keep, message.give] : [];
}

function writeFrame(writer: ItemWriter, frame: Frame): void {
  writeStream(writer, frame.stream);
  writer.varint(frame.number);
  writer.varint(frame.committed);
  writer.f64(frame.sentMs);
  writer.varint(frame.stamp);
  writer.list(frame.left, writeLeft);
  writer.list(frame.entries, writeEntry);
  writer.list(frame.questions, writeInquiry);
  writer.list(frame.pieces, writePiece);
  writer.list(frame.joins, writeJoin);
  writer.list(frame.yours, writeQuestion);
  writer.number(frame.horizon);
  writer.list(frame.settled, writeLeft);
}

function readFrame(reader: ItemReader): Frame {
  return {
    type: 'frame',
    stream: readStream(reader),
    number: reader.varint(),
    committed: reader.varint(),
    sentMs: reader.timeMs(),
    stamp: reader.varint(),
    left: reader.list(readLeft),
    entries: reader.list(readEntry),
    questions: reader.list(readInquiry),
    pieces: reader.list(readPiece),
    joins: reader.list(readJoin),
    yours: reader.list(readQuestion),
    horizon: reader.number(),
    settled: reader.list(readLeft),
  };
}

function writeAck(writer: ItemWriter, ack: Ack): void {
  writeStream(writer, ack.stream);
  writer.varint(ack.number);
  writer.f64(ack.echoMs);
  writer.list(ack.apart, writeQuestion);
  writer.list(ack.inventories, writeHeld);
  writer.list(ack.offers, writeOffer);
  writer.number(ack.condition);
}

function readAck(reader: ItemReader): Ack {
  return {
    type: 'ack',
    stream: readStream(reader),
    number: reader.varint(),
    echoMs: reader.timeMs(),
    apart: reader.list(readQuestion),
    inventories: reader.list(readHeld),
    offers: reader.list(readOffer),
    condition: reader.number(),
  };
}

function writeBallot(writer: ItemWriter, ballot: Ballot): void {
  writer.list(ballot.claims, writeClaim);
  writer.list(ballot.votes, writeVote);
  writer.list(ballot.refusals, writeRefusal);
}

function readBallot(reader: ItemReader): Ballot {
  return {
    type: 'ballot',
    claims: reader.list(readClaim),
    votes: reader.list(readVote),
    refusals: reader.list(readRefusal),
  };
}

function writeHints(writer: ItemWriter, hints: HintMessage): void {
  writer.list(hints.keep, writeHint);
  writer.list(hints.kept, writeName);
  writer.list(hints.give, writeHint);
  writer.list(hints.taken, writeTaken);
}

function readHints(reader: ItemReader): HintMessage {
  return {
    type: 'hints',
    keep: reader.list(readHint),
    kept: reader.list(readName),
    give: reader.list(readHint),
    taken: reader.list(readTaken),
  };
}

function writeStream(writer: ItemWriter, { boot, count }: StreamName): void {
  writer.varint(boot);
  writer.varint(count);
}

function readStream(reader: ItemReader): StreamName {
  return { boot: reader.varint(), count: reader.varint() };
}
