/** The `cmsgpack` library: MessagePack without the binary and extension types, as in Redis. */
import { MAX_RESULTS, type Arguments, type LibraryMembers } from '../runtime/host-function.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { LuaTable } from '../runtime/table.ts';
import type { Value } from '../runtime/values.ts';
import { decodeFloat, decodeInteger, encodeFloat, encodeInteger } from './binary.ts';
import { entryCountAndMaxIndexIfArray, forEachEntry, rawSet } from './raw-access.ts';
import { StringBuilder } from './string-builder.ts';

export const CMSGPACK_LIBRARY: LibraryMembers = {
  pack,
  unpack: (args, runtime) => unpack(runtime, args.string(0), 0, 0),
  unpack_one: (args, runtime) => unpack(runtime, args.string(0), 1, args.int32(1, 0)),
  unpack_limit: (args, runtime) => unpack(runtime, args.string(0), args.int32(1), args.int32(2, 0)),
};

/** Tables that are nested more deeply are packed as `nil`, which also ends cycles. */
const MAX_PACKED_NESTING = 16;
const VALUE_STEPS = 3;

function pack(args: Arguments, runtime: Runtime): string {
  if (args.count === 0) throw runtime.error("bad argument #0 to 'pack' (MessagePack pack needs input.)");
  const output = new StringBuilder(runtime);
  for (const value of args.values) packValue(runtime, output, value, 0);
  return output.finish();
}

function packValue(runtime: Runtime, output: StringBuilder, value: Value, nesting: number): void {
  runtime.spend(VALUE_STEPS);
  if (typeof value === 'string') {
    const { length } = value;
    output.add(length >= 32 && length < 256 ? tagged(0xd9, length, 1) : header(length, 32, 0xa0, 0xda));
    output.add(value);
  } else if (typeof value === 'number') output.add(packNumber(value));
  else if (typeof value === 'boolean') output.add(value ? '\xc3' : '\xc2');
  else if (value instanceof LuaTable && nesting < MAX_PACKED_NESTING) packTable(runtime, output, value, nesting + 1);
  else output.add('\xc0');
}

function packTable(runtime: Runtime, output: StringBuilder, table: LuaTable, nesting: number): void {
  const shape = entryCountAndMaxIndexIfArray(runtime, table);
  if (shape !== undefined && shape.count === shape.maxIndex) {
    output.add(header(shape.count, 16, 0x90, 0xdc));
    for (let index = 1; index <= shape.count; index += 1) packValue(runtime, output, table.get(index), nesting);
    return;
  }
  let count = 0;
  forEachEntry(runtime, table, () => (count += 1));
  output.add(header(count, 16, 0x80, 0xde));
  forEachEntry(runtime, table, (key, value) => {
    packValue(runtime, output, key, nesting);
    packValue(runtime, output, value, nesting);
  });
}

function packNumber(value: number): string {
  if (!Number.isInteger(value) || value >= 2 ** 63 || value < -(2 ** 63)) {
    return Math.fround(value) === value ? `\xca${encodeFloat(value, 4)}` : `\xcb${encodeFloat(value, 8)}`;
  }
  if (value >= -32 && value < 128) return String.fromCharCode(value & 0xff);
  // The tags for 1, 2, 4 and 8 bytes are consecutive.
  let order = 0;
  while (value < 0 ? value < -(2 ** ((8 << order) - 1)) : value >= 2 ** (8 << order)) order += 1;
  return tagged((value < 0 ? 0xd0 : 0xcc) + order, value, 1 << order);
}

/** Encodes a length: within `fixedTag` if it is below `fixedLimit`, and otherwise in 2 or 4 bytes after a tag. */
function header(length: number, fixedLimit: number, fixedTag: number, tag16: number): string {
  if (length < fixedLimit) return String.fromCharCode(fixedTag + length);
  return length < 0x10000 ? tagged(tag16, length, 2) : tagged(tag16 + 1, length, 4);
}

function tagged(tag: number, value: number, sizeBytes: number): string {
  return String.fromCharCode(tag) + encodeInteger(value, sizeBytes);
}

/**
 * Returns all values if `limit` and `offset` are 0. Otherwise it returns the offset at which to continue, or -1 at the
 * end, followed by at most `limit` values.
 */
function unpack(runtime: Runtime, data: string, limit: number, offset: number): Value[] {
  if (offset < 0 || limit < 0) {
    throw runtime.error(`Invalid request to unpack with offset of ${offset} and limit of ${data.length}.`);
  }
  if (offset > data.length) throw runtime.error(`Start offset ${offset} greater than input length ${data.length}.`);
  const unpacksAll = limit === 0 && offset === 0;
  const reader = new Unpacker(runtime, data, offset);
  const values: Value[] = [];
  while (reader.offset < data.length && (unpacksAll || values.length < limit)) {
    if (values.length >= MAX_RESULTS) throw runtime.error('stack overflow (too many return values at once)');
    values.push(reader.value(0));
  }
  return unpacksAll ? values : [reader.offset === data.length ? -1 : reader.offset, ...values];
}

class Unpacker {
  offset: number;
  readonly #runtime: Runtime;
  readonly #data: string;

  constructor(runtime: Runtime, data: string, offset: number) {
    this.#runtime = runtime;
    this.#data = data;
    this.offset = offset;
  }

  value(nesting: number): Value {
    this.#runtime.spend(VALUE_STEPS);
    this.#runtime.checkStack(2 * nesting);
    const tag = this.#data.charCodeAt(this.#skip(1));
    if (tag < 0x80) return tag;
    if (tag < 0x90) return this.#map(tag - 0x80, nesting);
    if (tag < 0xa0) return this.#array(tag - 0x90, nesting);
    if (tag < 0xc0) return this.#runtime.counted(this.#take(tag - 0xa0));
    if (tag >= 0xe0) return tag - 0x100;
    if (tag === 0xc0) return undefined;
    if (tag === 0xc2 || tag === 0xc3) return tag === 0xc3;
    if (tag === 0xca || tag === 0xcb) return decodeFloat(this.#take(4 << (tag - 0xca)));
    if (tag >= 0xcc && tag <= 0xce) return this.#unsigned(1 << (tag - 0xcc));
    // Redis reads an unsigned 64-bit integer as a signed one.
    if (tag >= 0xcf && tag <= 0xd3) return decodeInteger(this.#take(1 << (tag & 3)), true);
    if (tag >= 0xd9 && tag <= 0xdb) return this.#runtime.counted(this.#take(this.#unsigned(1 << (tag - 0xd9))));
    if (tag === 0xdc || tag === 0xdd) return this.#array(this.#unsigned(2 << (tag - 0xdc)), nesting);
    if (tag === 0xde || tag === 0xdf) return this.#map(this.#unsigned(2 << (tag - 0xde)), nesting);
    throw this.#runtime.error('Bad data format in input.');
  }

  #array(length: number, nesting: number): LuaTable {
    const table = this.#runtime.newTable();
    for (let index = 1; index <= length; index += 1) this.#runtime.store(table, index, this.value(nesting + 1));
    return table;
  }

  #map(length: number, nesting: number): LuaTable {
    const table = this.#runtime.newTable();
    for (let count = 0; count < length; count += 1) {
      rawSet(this.#runtime, table, this.value(nesting + 1), this.value(nesting + 1));
    }
    return table;
  }

  #unsigned(sizeBytes: number): number {
    let value = 0;
    for (let at = this.#skip(sizeBytes); at < this.offset; at += 1) value = value * 256 + this.#data.charCodeAt(at);
    return value;
  }

  #take(sizeBytes: number): string {
    return this.#data.slice(this.#skip(sizeBytes), this.offset);
  }

  /** Consumes bytes, and returns the offset of the first. */
  #skip(sizeBytes: number): number {
    const start = this.offset;
    if (start + sizeBytes > this.#data.length) throw this.#runtime.error('Missing bytes in input.');
    this.offset += sizeBytes;
    return start;
  }
}
