/**
 * The wire format of a forwarded command and of its result. The leader may run another version of Torc, so a command
 * begins with a format version. Numbers are varints.
 *
 *     command      version u8 | kind u8, plus 0x80 for RESP3 | database | argument count | their lengths | their bytes
 *     attempt      like `command`: one attempt of a blocking command, before or after its client has waited
 *     replica reads  like `command`, with the keys that a follower has served as the arguments
 *     transaction  version u8 | kind u8 | count of watched keys | each: database, timestamp, 1 if it had a value,
 *                  length, bytes | count of commands | each: the fields of `command` from `database` onwards
 *     with scripts  version u8 (3) | kind u8 | the context of `script-context.ts` | the rest of one of the above
 *     result       RESP reply | the time that the command took in µs, u32, for the statistics of the receiving node
 *
 * If the command published messages, the top bit of that time is set, and these fields come before the time:
 *
 *     messages     their count | each: the index of its command in the transaction | the messages, as in
 *                  `@torc/node/pubsub/codec` | the size of these three fields, u32
 */
import { ByteRange } from '@torc/base/byte-range';
import { ByteReader, MAX_VARINT_BYTES } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { copyBytes } from '@torc/base/bytes';
import { allocateSlabBytes } from '@torc/base/slab';
import { varintBytes, writeVarint } from '@torc/base/varint';
import { readMessagesAndSubscriberCounts, writeMessage } from '@torc/node/pubsub/codec';
import { EngineKey } from '@torc/storage/key';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { CommandArgs } from '../args.ts';
import type { PublishedMessage } from '../pubsub/outbox.ts';
import type { WatchedKey } from '../transaction.ts';
import {
  decodeForwardedScriptContext,
  type ForwardedScriptContext,
  encodeForwardedScriptContext,
} from './script-context.ts';

const VERSION = 1;

/** The version of a command of the live page. It has the layout of `VERSION`, and release 0.6 reads it as that. */
const LIVE_PAGE_VERSION = 2;

/** The version of a command or transaction that runs scripts. */
const SCRIPT_VERSION = 3;

const NO_CONTEXT: ForwardedScriptContext = {
  position: 0,
  isGuess: false,
  isScriptImplied: false,
  user: '',
  programs: [],
};

export const REQUEST_KIND_COMMAND = 0;
export const REQUEST_KIND_TRANSACTION = 1;
export const REQUEST_KIND_BLOCKING_FIRST_TRY = 2;
export const REQUEST_KIND_BLOCKING_RETRY = 3;
export const REQUEST_KIND_REPLICA_READS = 4;

const RESP3 = 0x80;

const TIME_BYTES = 4;
const MAX_TIME_US = 0x7fff_ffff;
/** The bit, in the last byte of a result, that says that the result has messages. */
const HAS_MESSAGES = 0x80;
const SIZE_BYTES = 4;

/** The size of the version and kind bytes. */
const HEAD_BYTES = 2;

/** Room for the head and the context of a typical script. The buffer grows if more is needed. */
const CONTEXT_BYTES = 80;

/** The decoded arguments of a forwarded command, as ranges of its bytes. The object is reused. */
export class DecodedArgs implements CommandArgs {
  bytes: Uint8Array = new Uint8Array(0);
  starts: Int32Array = new Int32Array(16);
  ends: Int32Array = new Int32Array(16);
  count = 0;
}

/** Encodes a command for forwarding. If `picks` is given, only the arguments at those indexes are included. */
export function encodeForwardedCommand(
  args: CommandArgs,
  db: number,
  protocol: 2 | 3,
  picks?: readonly number[],
): Uint8Array {
  const body = allocateSlabBytes(HEAD_BYTES + varintBytes(db) + argsBytes(args, picks));
  body[0] = VERSION;
  body[1] = kindByte(REQUEST_KIND_COMMAND, protocol);
  writeArgs(body, writeVarint(body, HEAD_BYTES, db), args, picks);
  return body;
}

/** Marks the result of `encodeForwardedCommand`, so that the leader keeps the command out of its statistics. */
export function markAsLivePageCommand(body: Uint8Array): void {
  body[0] = LIVE_PAGE_VERSION;
}

/**
 * Like `encodeForwardedCommand`, for an attempt of a blocking command. See `CallOrigin.isWoken` and `empty-attempt.ts`.
 */
export function encodeBlockingCommandAttempt(
  args: CommandArgs,
  db: number,
  protocol: 2 | 3,
  isWoken: boolean,
): Uint8Array {
  const body = encodeForwardedCommand(args, db, protocol);
  body[1] = kindByte(isWoken ? REQUEST_KIND_BLOCKING_RETRY : REQUEST_KIND_BLOCKING_FIRST_TRY, protocol);
  return body;
}

export function encodeReplicaReads(keys: CommandArgs, db: number): Uint8Array {
  const body = encodeForwardedCommand(keys, db, 2);
  body[1] = REQUEST_KIND_REPLICA_READS;
  return body;
}

/** Like `encodeForwardedCommand`, for a command that runs a script. */
export function encodeScriptCall(
  args: CommandArgs,
  db: number,
  protocol: 2 | 3,
  context: ForwardedScriptContext,
): Uint8Array {
  const bytes = argsBytes(args, undefined);
  const writer = new ByteWriter(allocateSlabBytes(CONTEXT_BYTES + context.user.length + bytes));
  writer.u8(SCRIPT_VERSION);
  writer.u8(kindByte(REQUEST_KIND_COMMAND, protocol));
  encodeForwardedScriptContext(writer, context);
  writer.varint(db);
  const at = writer.grow(bytes);
  writeArgs(writer.bytes, at, args, undefined);
  return writer.written;
}

/**
 * Like `encodeForwardedCommand`, for a command on all keys of a database in one partition. `user` has the caller's
 * permissions, as in a script's context, if the leader must check them.
 */
export function encodeWholeDatabaseCall(args: CommandArgs, db: number, user = ''): Uint8Array {
  return encodeScriptCall(args, db, 2, { ...NO_CONTEXT, user });
}

/** A command of a transaction, with its database. */
export interface TransactionCommand {
  readonly args: CommandArgs;
  readonly db: number;
  readonly picks?: readonly number[] | undefined;
}

/** Encodes a transaction for forwarding: the watched keys with their versions, then the queued commands. */
export function encodeTransaction(
  watched: readonly WatchedKey[],
  commands: readonly TransactionCommand[],
  protocol: 2 | 3,
  context?: ForwardedScriptContext,
): Uint8Array {
  let maxBytes = HEAD_BYTES + 3 * MAX_VARINT_BYTES;
  for (const { key } of watched) maxBytes += key.end - key.start + 4 * MAX_VARINT_BYTES;
  for (const { args, picks } of commands) maxBytes += argsBytes(args, picks) + MAX_VARINT_BYTES;
  const writer = new ByteWriter(allocateSlabBytes(maxBytes));
  writer.u8(context === undefined ? VERSION : SCRIPT_VERSION);
  writer.u8(kindByte(REQUEST_KIND_TRANSACTION, protocol));
  if (context !== undefined) encodeForwardedScriptContext(writer, context);
  writer.varint(watched.length);
  for (const { key, stamp, wasLive } of watched) {
    writer.varint(key.bucket);
    writer.varint(stamp);
    writer.varint(wasLive ? 1 : 0);
    writer.varint(key.end - key.start);
    writer.raw(key.bytes.subarray(key.start, key.end));
  }
  writer.varint(commands.length);
  for (const { args, db, picks } of commands) {
    writer.varint(db);
    const at = writer.grow(argsBytes(args, picks));
    writeArgs(writer.bytes, at, args, picks);
  }
  return writer.written;
}

function kindByte(kind: number, protocol: 2 | 3): number {
  return protocol === 3 ? kind | RESP3 : kind;
}

/** The exact size of the encoded arguments. */
function argsBytes(args: CommandArgs, picks: readonly number[] | undefined): number {
  const { starts, ends } = args;
  const count = picks?.length ?? args.count;
  let bytes = varintBytes(count);
  for (let i = 0; i < count; i += 1) {
    const arg = picks === undefined ? i : (picks[i] as number);
    const length = (ends[arg] as number) - (starts[arg] as number);
    bytes += varintBytes(length) + length;
  }
  return bytes;
}

function writeArgs(into: Uint8Array, start: number, args: CommandArgs, picks: readonly number[] | undefined): void {
  const { bytes, starts, ends } = args;
  const count = picks?.length ?? args.count;
  let at = writeVarint(into, start, count);
  for (let i = 0; i < count; i += 1) {
    const arg = picks === undefined ? i : (picks[i] as number);
    at = writeVarint(into, at, (ends[arg] as number) - (starts[arg] as number));
  }
  for (let i = 0; i < count; i += 1) {
    const arg = picks === undefined ? i : (picks[i] as number);
    copyBytes(bytes, starts[arg] as number, ends[arg] as number, into, at);
    at += (ends[arg] as number) - (starts[arg] as number);
  }
}

/** Decodes a forwarded command. Throws a `CodecError` if it is malformed or has an unknown version. */
export class ForwardedCommandReader extends ByteReader {
  readonly kind: number;
  readonly protocol: 2 | 3;
  readonly isLivePage: boolean;
  readonly context: ForwardedScriptContext | undefined;

  constructor(bytes: Uint8Array) {
    super('a forwarded command', bytes);
    const version = bytes.length < HEAD_BYTES ? 0 : this.u8();
    if (version < VERSION || version > SCRIPT_VERSION) throw this.error('unknown format version');
    const head = this.u8();
    this.protocol = head >= RESP3 ? 3 : 2;
    this.kind = head & ~RESP3;
    this.isLivePage = version === LIVE_PAGE_VERSION;
    this.context = version === SCRIPT_VERSION ? decodeForwardedScriptContext(this, bytes) : undefined;
  }

  watched(): WatchedKey {
    const db = this.varint();
    const stamp = this.varint();
    const wasLive = this.varint() === 1;
    const bytes = this.raw(this.varint()).slice();
    return { key: new EngineKey().pointAt(db, bytes, 0, bytes.length), stamp, wasLive };
  }

  args(into: DecodedArgs): void {
    const count = this.varint();
    this.need(count);
    if (count > into.starts.length) {
      into.starts = new Int32Array(count * 2);
      into.ends = new Int32Array(count * 2);
    }
    into.bytes = this.bytes;
    into.count = count;
    // The encoding has all argument lengths first, then all argument bytes. Store the lengths in `ends` temporarily;
    // the second loop converts them to offsets.
    for (let i = 0; i < count; i += 1) into.ends[i] = Math.min(this.varint(), this.bytes.length + 1);
    for (let i = 0; i < count; i += 1) {
      into.starts[i] = this.at;
      this.take(into.ends[i] as number);
      into.ends[i] = this.at;
    }
  }
}

/** Decodes the arguments of a command that this node encoded itself. */
export function decodeArgs(body: Uint8Array): CommandArgs {
  const reader = new ForwardedCommandReader(body);
  const args = new DecodedArgs();
  reader.varint();
  reader.args(args);
  return args;
}

export function encodeLeaderResult(reply: ReplyBuffer, tookUs: number): ByteRange {
  const result = reply.takeAll(TIME_BYTES);
  result.words.setUint32(result.end - TIME_BYTES, Math.min(tookUs, MAX_TIME_US), true);
  return result;
}

/** Like `encodeLeaderResult`, for a command that has published messages. */
export function encodeLeaderResultWithPubSub(
  reply: ReplyBuffer,
  tookUs: number,
  messages: readonly PublishedMessage[],
): ByteRange {
  const writer = new ByteWriter();
  writer.raw(reply.bytes.subarray(0, reply.end));
  writer.varint(messages.length);
  for (const { step } of messages) writer.varint(step);
  for (const message of messages) writeMessage(writer, message);
  writer.u32(writer.end - reply.end);
  writer.u32(Math.min(tookUs, MAX_TIME_US) + HAS_MESSAGES * 2 ** 24);
  return ByteRange.of(writer.written);
}

export function hasPubSubMessages({ bytes, start, end }: ByteRange): boolean {
  return end - start > TIME_BYTES + SIZE_BYTES && (bytes[end - 1] as number) >= HAS_MESSAGES;
}

export function replyBytesOfLeaderResult(result: ByteRange): ByteRange {
  const { bytes, words, start, end } = result;
  const messageBytes = hasPubSubMessages(result)
    ? SIZE_BYTES + words.getUint32(end - TIME_BYTES - SIZE_BYTES, true)
    : 0;
  return new ByteRange(bytes, words, start, Math.max(start, end - TIME_BYTES - messageBytes));
}

/** Returns the messages that a forwarded command published. Like the reply, they are assumed to be well-formed. */
export function pubSubMessagesOf(result: ByteRange): PublishedMessage[] {
  if (!hasPubSubMessages(result)) return [];
  const end = result.end - TIME_BYTES - SIZE_BYTES;
  const reader = new ByteReader('the messages of a result', result.bytes, replyBytesOfLeaderResult(result).end, end);
  const steps = Array.from({ length: reader.varint() }, () => reader.varint());
  const { messages } = readMessagesAndSubscriberCounts(result.bytes.subarray(reader.at, end));
  return messages.map((message, at) => ({ ...message, step: steps[at] ?? 0 }));
}

export function leaderExecutionTimeUsOf({ words, start, end }: ByteRange): number {
  return end - start < TIME_BYTES ? 0 : words.getUint32(end - TIME_BYTES, true) & MAX_TIME_US;
}
