/**
 * Field codecs for peer messages. Each defines its size, writer and reader together.
 *
 * Writing an out-of-range number is a bug in the sender and throws an `InvariantError`. A length over its limit depends
 * on data and throws a `CodecError`, as does any invalid input. Lengths are checked before they are used.
 */
import { assert } from '@torc/base/assert';
import type { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { asciiBytes, printableText } from '@torc/base/bytes';
import { PEER_LIMITS, type PeerLimitName, requireLengthWithinPeerLimit } from './limits.ts';

export interface FieldCodec<T> {
  /** Returns the exact number of bytes that `write` produces. */
  readonly bytes: (value: T) => number;
  readonly write: (writer: ByteWriter, value: T) => void;
  readonly read: (reader: ByteReader) => T;
}

function unsigned(type: 'u8' | 'u16' | 'u32' | 'u53', bytes: number): FieldCodec<number> {
  const limit = 2 ** (8 * bytes);
  return {
    bytes: () => bytes,
    write(writer, value) {
      assert(Number.isSafeInteger(value) && value >= 0 && value < limit, 'a numeric message field is out of range');
      writer[type](value);
    },
    read: (reader) => reader[type](),
  };
}

const u8 = unsigned('u8', 1);
export const u16: FieldCodec<number> = unsigned('u16', 2);
export const u32: FieldCodec<number> = unsigned('u32', 4);
export const u53: FieldCodec<number> = unsigned('u53', 8);

export function boundedCountField(count: FieldCodec<number>, limit: PeerLimitName): FieldCodec<number> {
  return {
    bytes: count.bytes,
    write: (writer, value) => count.write(writer, requireLengthWithinPeerLimit(limit, value)),
    read: (reader) => requireLengthWithinPeerLimit(limit, count.read(reader)),
  };
}

/** Wraps a field with a condition that is checked on both writing and reading. */
export function validatedField<T>(field: FieldCodec<T>, holds: (value: T) => boolean, problem: string): FieldCodec<T> {
  return {
    bytes: field.bytes,
    write(writer, value) {
      assert(holds(value), problem);
      field.write(writer, value);
    },
    read(reader) {
      const value = field.read(reader);
      if (!holds(value)) throw reader.error(problem);
      return value;
    },
  };
}

/** Returns the codec of a one-byte enumeration. A value is encoded as its index in `choices` plus `first`. */
export function oneOf<T>(choices: readonly T[], what: string, first = 1): FieldCodec<T> {
  return {
    bytes: () => 1,
    write(writer, value) {
      assert(choices.includes(value), 'a message field has a value that cannot be encoded');
      writer.u8(choices.indexOf(value) + first);
    },
    read: (reader) => reader.choice(choices, what, first),
  };
}

export const booleanField: FieldCodec<boolean> = oneOf([false, true], 'flags', 0);

/** A u32 length, then the bytes. Reading returns a view, not a copy. */
export function blob(limit: PeerLimitName): FieldCodec<Uint8Array> {
  return {
    bytes: (value) => 4 + value.length,
    write(writer, value) {
      writer.u32(requireLengthWithinPeerLimit(limit, value.length));
      writer.raw(value);
    },
    read: (reader) => reader.raw(requireLengthWithinPeerLimit(limit, reader.u32())),
  };
}

/**
 * A length, then printable ASCII. The writer truncates the text at the limit and replaces other characters with `?`.
 */
function printable(length: FieldCodec<number>, limit: PeerLimitName): FieldCodec<string> {
  return {
    bytes: (value) => length.bytes(0) + Math.min(value.length, PEER_LIMITS[limit]),
    write(writer, value) {
      const bytes = asciiBytes(value.slice(0, PEER_LIMITS[limit]).replaceAll(/[^ -~]/g, '?'));
      length.write(writer, bytes.length);
      writer.raw(bytes);
    },
    read(reader) {
      const bytes = reader.raw(requireLengthWithinPeerLimit(limit, length.read(reader)));
      if (bytes.some((byte) => byte < 0x20 || byte > 0x7e))
        throw reader.error('a text field of a peer message is not printable ASCII');
      return printableText(bytes);
    },
  };
}

export const text: FieldCodec<string> = printable(u16, 'textBytes');

/**
 * The codec of a short ASCII identifier for programs to interpret. An invalid one is an error, whereas the `text` codec
 * would truncate or alter it.
 */
export const asciiIdentifier: FieldCodec<string> = validatedField(
  printable(u8, 'codeBytes'),
  (value) => value.length <= PEER_LIMITS.codeBytes && /^[ -~]+$/.test(value),
  'in a peer message, a code is empty, too long or not printable ASCII',
);

/** Returns the codec of an optional field: a presence flag, followed by the value if it is present. */
export function optional<T>(field: FieldCodec<T>): FieldCodec<T | undefined> {
  return {
    bytes: (value) => 1 + (value === undefined ? 0 : field.bytes(value)),
    write(writer, value) {
      booleanField.write(writer, value !== undefined);
      if (value !== undefined) field.write(writer, value);
    },
    read: (reader) => (booleanField.read(reader) ? field.read(reader) : undefined),
  };
}

/** An optional last field without a flag, so that a message without it keeps the layout of an earlier protocol. */
export function trailing<T>(field: FieldCodec<T>): FieldCodec<T | undefined> {
  return {
    bytes: (value) => (value === undefined ? 0 : field.bytes(value)),
    write: (writer, value) => (value === undefined ? undefined : field.write(writer, value)),
    read: (reader) => (reader.isDone ? undefined : field.read(reader)),
  };
}

/** A u16 count, then the items. */
export function list<T>(item: FieldCodec<T>, limit: PeerLimitName): FieldCodec<readonly T[]> {
  return {
    bytes: (items) => items.reduce((sum, one) => sum + item.bytes(one), 2),
    write(writer, items) {
      writer.u16(requireLengthWithinPeerLimit(limit, items.length));
      for (const one of items) item.write(writer, one);
    },
    read: (reader) =>
      Array.from({ length: requireLengthWithinPeerLimit(limit, reader.u16()) }, () => item.read(reader)),
  };
}

/** A sequence of fields in the listed order. Absent optional fields are omitted from the decoded object. */
export function struct<T>(fields: NoInfer<{ readonly [K in keyof Required<T>]: FieldCodec<T[K]> }>): FieldCodec<T> {
  const entries = (Object.keys(fields) as (keyof T)[]).map((name) => ({ name, field: fields[name] }));
  return {
    bytes(value) {
      let sum = 0;
      for (const { name, field } of entries) sum += field.bytes(value[name]);
      return sum;
    },
    write(writer, value) {
      for (const { name, field } of entries) field.write(writer, value[name]);
    },
    read(reader) {
      const result = {} as T;
      for (const { name, field } of entries) {
        const value = field.read(reader);
        if (value !== undefined) result[name] = value;
      }
      return result;
    },
  };
}
