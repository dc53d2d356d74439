/**
 * Formats stored keys as JSON Lines (`docs/reference/json-lines.md`), in ASCII. A deleted key becomes an empty string
 * with `expiresAtMs` 1, which an import skips. A stream has its entries, but not its consumer groups.
 */
import { latin1Text } from '@torc/base/bytes';
import { isError } from '@torc/base/errors';
import type { Sibling } from '@torc/base/record/record';
import {
  HASH,
  JSON_DOCUMENT,
  LIST,
  PAGED_STRING,
  SET,
  SORTED_SET,
  STRING,
  TYPE_NAMES,
} from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import type { Cursor } from '@torc/collections/tree/cursor';
import { Hash } from '@torc/collections/types/hash';
import { readDocumentText } from '@torc/collections/types/json-document';
import { ELEMENTS_TREE_INDEX } from '@torc/collections/types/list';
import { PagedString } from '@torc/collections/types/paged-string';
import { SetCollection } from '@torc/collections/types/set';
import { SortedSet } from '@torc/collections/types/sorted-set';
import { entryIdAt, Stream } from '@torc/collections/types/stream';
import { EntryReader } from '@torc/collections/types/stream-entry';
import type { EngineKey } from '@torc/storage/key';

export interface KeyVersion {
  readonly key: EngineKey;
  readonly version: Sibling;
  /** The opened collection, if the version is a head. */
  readonly collection?: Collection | undefined;
}

/** Returns one line. If the value needs more than about `maxBytes`, the line only names the key, as `incomplete`. */
export function keyLineOf({ key, version, collection }: KeyVersion, maxBytes: number): string {
  const { type = STRING, tombstone } = version;
  const name = jsonBytesOf(key.bytes.subarray(key.start, key.end));
  const expiresAtMs = tombstone === true ? 1 : version.expiresAtMs;
  const typeName = type === JSON_DOCUMENT ? 'json' : TYPE_NAMES[type];
  const head = asciiJsonOf({ db: key.bucket, key: name, type: typeName, expiresAtMs }).slice(0, -1);
  const value = valueTextOf(version, collection, maxBytes);
  return value === undefined || value.length > maxBytes
    ? `${head},"incomplete":true}\n`
    : `${head},"value":${value}}\n`;
}

function valueTextOf(
  { type, value }: Sibling,
  collection: Collection | undefined,
  maxBytes: number,
): string | undefined {
  if (type === undefined || type === STRING)
    return value.length > maxBytes ? undefined : asciiJsonOf(jsonBytesOf(value));
  if (collection === undefined) return undefined;
  if (type === PAGED_STRING) {
    const string = new PagedString(collection);
    return string.length > maxBytes ? undefined : asciiJsonOf(jsonBytesOf(string.read(0, string.length)));
  }
  if (type === JSON_DOCUMENT) {
    const text = readDocumentText(collection);
    return text.length > maxBytes ? undefined : asciiJsonOf(jsonBytesOf(text));
  }
  const texts: string[] = [];
  let leftBytes = maxBytes;
  for (const element of elementsOf(collection, type)) {
    const text = asciiJsonOf(element);
    leftBytes -= text.length + 1;
    if (leftBytes < 0) return undefined;
    texts.push(text);
  }
  return `[${texts.join()}]`;
}

function elementsOf(collection: Collection, type: number): Iterable<unknown> {
  if (type === LIST) {
    const tree = collection.tree(ELEMENTS_TREE_INDEX);
    const cursor = tree.cursor();
    return walk(cursor, tree.count, () => jsonBytesOf(cursor.value().view()));
  }
  if (type === SET) {
    const { map } = new SetCollection(collection);
    return walk(map.cursor, map.count, () => jsonBytesOf(map.field().view()));
  }
  if (type === SORTED_SET) {
    const set = new SortedSet(collection);
    return walk(set.cursor, set.count, () => {
      const { member, score } = set.current();
      const infinity = score > 0 ? 'inf' : '-inf';
      return { member: jsonBytesOf(member.view()), score: Number.isFinite(score) ? score : infinity };
    });
  }
  if (type === HASH) {
    const hash = new Hash(collection, 0);
    const { map } = hash;
    return walk(map.cursor, map.count, () => {
      const expiresAtMs = hash.expiryOf(map.field()) || undefined;
      return { field: jsonBytesOf(map.field().view()), value: jsonBytesOf(map.value().view()), expiresAtMs };
    });
  }
  const stream = new Stream(collection);
  if (stream.length === 0) return [];
  const cursor = stream.cursorAt(0);
  return walk(cursor, stream.length, () => streamEntryAt(cursor));
}

function* walk(cursor: Cursor, count: number, read: () => unknown): Iterable<unknown> {
  for (let rank = 0; rank < count; rank += 1) {
    if (rank === 0) cursor.seekRank(0);
    else cursor.next();
    yield read();
  }
}

function streamEntryAt(cursor: Cursor): object {
  const id = entryIdAt(cursor).toString();
  const entry = cursor.value().copy();
  const reader = new EntryReader(entry);
  const next = (): unknown => {
    reader.next();
    return jsonBytesOf(entry.bytes.subarray(reader.start, reader.end));
  };
  return { id, fields: Array.from({ length: reader.count / 2 }, () => ({ field: next(), value: next() })) };
}

/** Valid UTF-8 becomes a string, and anything else hexadecimal digits. */
function jsonBytesOf(bytes: Uint8Array): string | { readonly hex: string } {
  const raw = latin1Text(bytes);
  try {
    return decodeURIComponent(raw.replaceAll(/[%\x80-\xff]/g, (byte) => `%${hexOf(byte, 2)}`));
  } catch (error) {
    if (!isError(error) || error.name !== 'URIError') throw error;
    return { hex: raw.replaceAll(/[^]/g, (byte) => hexOf(byte, 2)) };
  }
}

function asciiJsonOf(value: unknown): string {
  return JSON.stringify(value).replaceAll(/[\x7f-\uffff]/g, (unit) => `\\u${hexOf(unit, 4)}`);
}

function hexOf(character: string, digits: number): string {
  return character.charCodeAt(0).toString(16).padStart(digits, '0');
}
