/**
 * A client's command as it goes from the node that was asked to the leader of its keys, which may run another version of Torc: so it begins with the number
 * of the format. Numbers are in groups of seven bits, the lowest first.
 *
 *     version u8 | what u8, with 0x80 for RESP3 | ...
 *
 *     a command      database | arguments: how many, the length of each, all of their bytes
 *     a transaction  watched keys: how many, and of each: database | stamp, 0 for none | 1 where it had a value, else 0 | length | its bytes
 *                    commands: how many, and each as above
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { copyBytes } from '@torc/base/bytes';
import { cutBytes } from '@torc/base/slab';
import { EngineKey } from '@torc/storage/key';
import type { CommandArgs } from '../args.ts';
import type { WatchedKey } from '../transaction.ts';

const VERSION = 1;

export const COMMAND = 0;
export const TRANSACTION = 1;

const RESP3 = 0x80;

/** The longest number: 2^53 - 1. */
const NUMBER_BYTES = 8;
const HEAD_BYTES: number = 2 + 2 * NUMBER_BYTES;

/** Arguments of a body, as ranges of its bytes. One object is used again and again. */
export class BodyArgs implements CommandArgs {
  bytes: Uint8Array = new Uint8Array(0);
  starts: Int32Array = new Int32Array(16);
  ends: Int32Array = new Int32Array(16);
  count = 0;
}

/** A command that a node was asked for. `picks`: only these of its arguments. */
export function commandBody(args: CommandArgs, db: number, protocol: 2 | 3, picks?: readonly number[]): Uint8Array {
  const writer = new BodyWriter(HEAD_BYTES + argsBytes(args, picks), COMMAND, protocol);
  writer.varint(db);
  writer.args(args, picks);
  return writer.written;
}

/** A command of a transaction, and where it runs. */
export interface PlacedArgs {
  readonly args: CommandArgs;
  readonly db: number;
  readonly picks?: readonly number[] | undefined;
}

/** What MULTI queued, and what WATCH saw before. */
export function transactionBody(
  watched: readonly WatchedKey[],
  commands: readonly PlacedArgs[],
  protocol: 2 | 3,
): Uint8Array {
  let mostBytes = HEAD_BYTES;
  for (const { key } of watched) mostBytes += key.end - key.start + 4 * NUMBER_BYTES;
  for (const { args, picks } of commands) mostBytes += argsBytes(args, picks) + 2 * NUMBER_BYTES;
  const writer = new BodyWriter(mostBytes, TRANSACTION, protocol);
  writer.varint(watched.length);
  for (const { key, stamp, wasLive } of watched) {
    writer.varint(key.bucket);
    writer.varint(stamp);
    writer.varint(wasLive ? 1 : 0);
    writer.varint(key.end - key.start);
    writer.range(key.bytes, key.start, key.end);
  }
  writer.varint(commands.length);
  for (const { args, db, picks } of commands) {
    writer.varint(db);
    writer.args(args, picks);
  }
  return writer.written;
}

/** At most so many bytes are needed for them. */
function argsBytes(args: CommandArgs, picks: readonly number[] | undefined): number {
  const { starts, ends } = args;
  const count = picks?.length ?? args.count;
  let bytes = count * NUMBER_BYTES;
  for (let i = 0; i < count; i += 1) {
    const arg = picks === undefined ? i : (picks[i] as number);
    bytes += (ends[arg] as number) - (starts[arg] as number);
  }
  return bytes;
}

class BodyWriter extends ByteWriter {
  constructor(mostBytes: number, what: number, protocol: 2 | 3) {
    super(cutBytes(mostBytes));
    this.u8(VERSION);
    this.u8(protocol === 3 ? what | RESP3 : what);
  }

  args(args: CommandArgs, picks: readonly number[] | undefined): void {
    const { bytes, starts, ends } = args;
    const count = picks?.length ?? args.count;
    this.varint(count);
    for (let i = 0; i < count; i += 1) {
      const arg = picks === undefined ? i : (picks[i] as number);
      this.varint((ends[arg] as number) - (starts[arg] as number));
    }
    for (let i = 0; i < count; i += 1) {
      const arg = picks === undefined ? i : (picks[i] as number);
      this.range(bytes, starts[arg] as number, ends[arg] as number);
    }
  }

  range(bytes: Uint8Array, start: number, end: number): void {
    const at = this.grow(end - start);
    copyBytes(bytes, start, end, this.bytes, at);
  }
}

/** Reads a body from its beginning. Throws a `CodecError` where it is none that this version knows. */
export class BodyReader extends ByteReader {
  readonly what: number;
  readonly protocol: 2 | 3;

  constructor(bytes: Uint8Array) {
    super('a forwarded command', bytes);
    if (bytes.length < 2 || this.u8() !== VERSION) throw this.error('a format that is not known here');
    const head = this.u8();
    this.protocol = head >= RESP3 ? 3 : 2;
    this.what = head & ~RESP3;
  }

  watched(): WatchedKey {
    const db = this.varint();
    const stamp = this.varint();
    const wasLive = this.varint() === 1;
    const bytes = this.raw(this.varint()).slice();
    return { key: new EngineKey().aim(db, bytes, 0, bytes.length), stamp, wasLive };
  }

  args(into: BodyArgs): void {
    const count = this.varint();
    this.need(count);
    if (count > into.starts.length) {
      into.starts = new Int32Array(count * 2);
      into.ends = new Int32Array(count * 2);
    }
    into.bytes = this.bytes;
    into.count = count;
    // First as lengths: where the bytes begin is only known behind the last of them.
    for (let i = 0; i < count; i += 1) into.ends[i] = Math.min(this.varint(), this.bytes.length + 1);
    for (let i = 0; i < count; i += 1) {
      into.starts[i] = this.at;
      this.take(into.ends[i] as number);
      into.ends[i] = this.at;
    }
  }
}

/** Arguments that a node makes up itself. */
export function argsFrom(words: readonly Uint8Array[]): CommandArgs {
  const args = new BodyArgs();
  args.bytes = new Uint8Array(Buffer.concat(words));
  args.starts = new Int32Array(words.length);
  args.ends = new Int32Array(words.length);
  let end = 0;
  for (const [i, { length }] of words.entries()) {
    args.starts[i] = end;
    end += length;
    args.ends[i] = end;
  }
  args.count = words.length;
  return args;
}

/** The arguments of a command's body, for the node that made it. */
export function argsOf(body: Uint8Array): CommandArgs {
  const reader = new BodyReader(body);
  const args = new BodyArgs();
  reader.varint();
  reader.args(args);
  return args;
}
