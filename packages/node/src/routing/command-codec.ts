/**
 * Commands on their way to a leader, and their ends, as bytes: `docs/protocols/forwarded-commands.md`. Bytes that do not
 * decode are a `CodecError`. Byte fields of a decoded message are ranges of its bytes, not copies.
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { type Level, levelNumber, levelOfNumber } from '@torc/base/level';

const VERSION = 1;
const COMMANDS = 0;
const RESULTS = 1;

const WRITES = 1;
const IS_AGAIN = 2;
const IS_FETCH = 4;

/** A command takes at most so much beside its body, and an end beside its reply. */
export const HEAD_BYTES = 40;

export interface SentCommand {
  /** The sender's request counter since its start. With the sender and its start it forms the request id. */
  readonly count: number;
  /** Counts how often it was sent: only the end of the last attempt is its end. */
  readonly attempt: number;
  readonly partition: number;
  /** Sent in place of the partition, because the receiver may number partitions differently during a split. */
  readonly arc?: number;
  /** The stamp of the node that was asked, when it first sent the command to a leader that may have run it. */
  readonly firstSent: number;
  /** It is begun within so many ms after it was sent, or never. */
  readonly withinMs: number;
  readonly level: Level;
  readonly writes: boolean;
  /** It was sent before, and may have run. */
  readonly isAgain: boolean;
  /** It is for any replica: the body is a list of keys, and the reply their records there. */
  readonly isFetch: boolean;
  readonly body: Uint8Array;
}

/**
 * - `answered`: with a reply.
 * - `done`: it ran once, and the reply is lost.
 * - `unknown`: nobody can tell whether it ran.
 * - `elsewhere`: it did not run; `leader` leads the partition, or is 0.
 * - `left`: it ran at a leader that has stopped leading; the next one knows whether it counts.
 * - `short`: it did not run, since fewer followers are caught up than its level asks for.
 * - `fetched`: the end of a fetch; the reply is empty where the node has no whole copy.
 */
export const ENDS = ['answered', 'done', 'unknown', 'elsewhere', 'left', 'short', 'fetched'] as const;

export interface CommandEnd {
  readonly what: (typeof ENDS)[number];
  readonly reply: Uint8Array;
  readonly leader: number;
}

export interface SentEnd extends CommandEnd {
  readonly count: number;
  readonly attempt: number;
}

export interface CommandsMessage {
  readonly type: 'commands';
  /** Names the sender's start. */
  readonly life: number;
  /** A time that the receiver's monotonic clock had passed when this was sent. */
  readonly sentMs: number;
  readonly commands: readonly SentCommand[];
}

export interface ResultsMessage {
  readonly type: 'results';
  /** The sender's monotonic clock. */
  readonly nowMs: number;
  readonly results: readonly SentEnd[];
}

export function encodeCommands({ commands, life, sentMs }: CommandsMessage): Uint8Array {
  let room = HEAD_BYTES;
  for (const { body } of commands) room += HEAD_BYTES + body.length;
  const writer = new ByteWriter(room);
  writer.u8(VERSION);
  writer.u8(COMMANDS);
  writer.varint(life);
  writer.varint(sentMs);
  writer.varint(commands.length);
  for (const command of commands) {
    const { count, attempt, partition, arc, firstSent, withinMs, level, writes, isAgain, isFetch, body } = command;
    writer.u8((writes ? WRITES : 0) | (isAgain ? IS_AGAIN : 0) | (isFetch ? IS_FETCH : 0));
    writer.u8(levelNumber(level));
    writer.varint(count);
    writer.varint(attempt);
    writer.varint(arc ?? partition);
    writer.varint(firstSent);
    writer.varint(withinMs);
    writer.varint(body.length);
    writer.raw(body);
  }
  return writer.written;
}

export function encodeResults({ nowMs, results }: ResultsMessage): Uint8Array {
  let room = HEAD_BYTES;
  for (const { reply } of results) room += HEAD_BYTES + reply.length;
  const writer = new ByteWriter(room);
  writer.u8(VERSION);
  writer.u8(RESULTS);
  writer.varint(nowMs);
  writer.varint(results.length);
  for (const { count, attempt, what, leader, reply } of results) {
    writer.varint(count);
    writer.varint(attempt);
    writer.u8(ENDS.indexOf(what));
    writer.varint(leader);
    writer.varint(reply.length);
    writer.raw(reply);
  }
  return writer.written;
}

/** `partitionOf`: from the number that a command names, which may be an arc. */
export function decodeCommandMessage(
  bytes: Uint8Array,
  partitionOf: (named: number) => number = (named) => named,
): CommandsMessage | ResultsMessage {
  const reader: ByteReader = new ByteReader('a message about commands', bytes);
  const version = reader.u8();
  if (version !== VERSION) throw reader.error(`version ${version}; version ${VERSION} is known here`);
  const type = reader.u8();
  reader.require(type <= RESULTS, 'a type that is not known');
  const message: CommandsMessage | ResultsMessage =
    type === COMMANDS
      ? {
          type: 'commands',
          life: reader.varint(),
          sentMs: reader.varint(),
          commands: readList(reader, () => readCommand(reader, partitionOf)),
        }
      : { type: 'results', nowMs: reader.varint(), results: readList(reader, readEnd) };
  reader.require(reader.isDone, 'bytes are left over');
  return message;
}

function readList<T>(reader: ByteReader, read: (reader: ByteReader) => T): T[] {
  const count = reader.varint();
  // Each has several bytes: nothing is made for more than there can be.
  reader.need(count);
  const items: T[] = [];
  for (let n = 0; n < count; n += 1) items.push(read(reader));
  return items;
}

function readCommand(reader: ByteReader, partitionOf: (named: number) => number): SentCommand {
  const flags = reader.u8();
  reader.require(flags < 2 * IS_FETCH, 'a flag that is not known');
  const level = levelOfNumber(reader.u8());
  reader.require(level !== undefined, 'a level that is not known');
  return {
    count: reader.varint(),
    attempt: reader.varint(),
    partition: partitionOf(reader.varint()),
    firstSent: reader.varint(),
    withinMs: reader.varint(),
    level,
    writes: (flags & WRITES) !== 0,
    isAgain: (flags & IS_AGAIN) !== 0,
    isFetch: (flags & IS_FETCH) !== 0,
    body: reader.raw(reader.varint()),
  };
}

function readEnd(reader: ByteReader): SentEnd {
  const count = reader.varint();
  const attempt = reader.varint();
  const what = ENDS[reader.u8()];
  reader.require(what !== undefined, 'an end that is not known');
  return { count, attempt, what, leader: reader.varint(), reply: reader.raw(reader.varint()) };
}
