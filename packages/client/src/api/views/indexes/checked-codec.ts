/** Refuses to write a value that the queries of its view would fail on, or would see differently from a read. */
import { isDeepStrictEqual } from 'node:util';
import { bufferOf } from '../../bytes.ts';
import { InvalidValue } from '../codec/invalid-value.ts';
import type { Codec } from '../codec/json-codec.ts';
import { whenReady } from '../codec/schema-runs.ts';
import type { SchemaIssue } from '../codec/standard-schema.ts';
import { type Declaration, type Field, FIELD_TYPES, valueOf } from './declaration.ts';

/** The limits of a document that a node can search. Published in `docs/reference/limits.md`. */
const MAX_DEPTH = 128;
const MAX_BYTES = 16 * 1024 * 1024;

export function checkedCodec<T, Input>(codec: Codec<T, Input>, { fields }: Declaration): Codec<T, Input> {
  const checked = (bytes: Uint8Array, key: string): Uint8Array | Promise<Uint8Array> =>
    whenReady(codec.decode(bytes, key), (read) => {
      const stored: unknown = JSON.parse(bufferOf(bytes).toString());
      const obstacle = bytes.length > MAX_BYTES ? `it exceeds ${MAX_BYTES} bytes` : obstacleIn(stored, 0);
      if (obstacle !== undefined) throw new InvalidValue(key, [{ message: `${obstacle}, so it cannot be indexed` }]);
      const issues = fields.flatMap((field) => issueOf(field, valueOf(field, stored), valueOf(field, read)) ?? []);
      if (issues.length > 0) throw new InvalidValue(key, issues);
      return bytes;
    });
  return {
    decode: (bytes, key) => codec.decode(bytes, key),
    encode(value, key) {
      const bytes = whenReady(codec.encode(value, key), (encoded) => checked(encoded, key));
      // The call may fail for another reason before it awaits this.
      if (bytes instanceof Promise) bytes.catch(() => {});
      return bytes;
    },
    async update(old, key, change) {
      const bytes = await codec.update(old, key, change);
      return bytes && checked(bytes, key);
    },
  };
}

function issueOf({ path, type }: Field, stored: unknown, read: unknown): SchemaIssue | undefined {
  if (read !== undefined && !FIELD_TYPES[type].has(read))
    return { path, message: `its index needs ${FIELD_TYPES[type].text}` };
  if (isDeepStrictEqual(stored, read === undefined ? undefined : JSON.parse(JSON.stringify(read)))) return undefined;
  return { path, message: 'an indexed field must be stored as it is read, but the schema converts or supplies it' };
}

/** `depth` is the number of arrays and objects around the value. */
function obstacleIn(value: unknown, depth: number): string | undefined {
  if (typeof value === 'string') return value.isWellFormed() ? undefined : 'it contains an unpaired surrogate';
  if (typeof value !== 'object' || value === null) return undefined;
  if (depth === MAX_DEPTH) return `it is nested deeper than ${MAX_DEPTH} levels`;
  for (const part of Array.isArray(value) ? value : Object.entries(value).flat()) {
    const obstacle = obstacleIn(part, depth + 1);
    if (obstacle !== undefined) return obstacle;
  }
  return undefined;
}
