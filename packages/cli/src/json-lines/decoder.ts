/** Reads JSON Lines, in the format of `docs/reference/json-lines.md`, into the events that an RDB file would give. */
import { CodecError } from '@torc/base/errors';
import { compareEntryIds, ZERO_ENTRY_ID } from '@torc/rdb/entry-id';
import type {
  CollectionType,
  CollectionItemsEvent,
  EntryId,
  PendingEntry,
  RdbEvent,
  RdbKey,
  StreamEntry,
} from '@torc/rdb/events';
import { batchesOf } from '@torc/rdb/read/batch';
import { LineSplitter } from './lines.ts';
import {
  parseJsonArray,
  parseJsonBytes,
  parseJsonBigint,
  parseJsonStreamEntryId,
  parseJsonExpiry,
  parseJsonBoolean,
  invalidValueError,
  isObject,
  type JsonObject,
  parseJsonObject,
  parseJsonScore,
  parseJsonNonNegativeInteger,
} from './values.ts';

const TYPES = ['string', 'list', 'set', 'zset', 'hash', 'stream', 'json', 'library'] as const;
const STRING_PROPERTIES = ['db', 'key', 'type', 'value', 'expiresAtMs'];
const COLLECTION_PROPERTIES = [...STRING_PROPERTIES, 'more', 'incomplete'];
const STREAM_PROPERTIES = [...COLLECTION_PROPERTIES, 'state', 'group', 'consumer', 'pending'];
/** The end-of-file marker that some editors append. */
const CTRL_Z = '\u001A';

/** The parts of a stream, in the order in which they must first appear. */
const STAGE = { entries: 0, state: 1, group: 2, consumer: 3 } as const;

/** A collection whose last line has not been read yet. */
interface OpenKey {
  readonly key: RdbKey;
  readonly type: CollectionType;
  stage: number;
  lastId: EntryId;
  entryCount: bigint;
}

export class JsonLinesDecoder {
  readonly #lines: LineSplitter;
  #open: OpenKey | undefined;

  /** `start` has the first two bytes of the input, which must also be pushed. */
  constructor(start: Uint8Array) {
    this.#lines = new LineSplitter(start);
  }

  /** `undefined` ends the input. Throws a `CodecError` with the line and the cause. */
  *push(chunk: Uint8Array | undefined): Generator<RdbEvent> {
    try {
      for (const line of this.#lines.push(chunk)) {
        // `trim` also removes a byte-order mark.
        const text = line.trim();
        if (text !== '' && text !== CTRL_Z) yield* this.#record(parsed(text));
      }
      if (chunk === undefined && this.#open !== undefined) {
        throw new CodecError('the file is truncated: its last record has "more": true');
      }
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      throw new CodecError(`line ${this.#lines.lineNumber}: ${error.message}`);
    }
  }

  *#record(record: JsonObject): Generator<RdbEvent> {
    const type = TYPES.find((name) => name === (record['type'] ?? 'string'));
    if (type === undefined) throw invalidValueError(record['type'], '"type"', `one of ${TYPES.join(', ')}`);
    if (this.#open !== undefined && (type !== this.#open.type || !isSameKey(keyOf(record), this.#open.key))) {
      throw new CodecError('the previous record has "more": true, but this one has another key or type');
    }
    if (this.#open !== undefined && ![undefined, this.#open.key.expiresAtMs].includes(keyOf(record).expiresAtMs)) {
      throw new CodecError('"expiresAtMs" differs from that of the first record of this key');
    }
    if (type === 'library') {
      yield {
        kind: 'library',
        code: parseJsonBytes(parseJsonObject(record, 'a library', ['type', 'value'])['value'], '"value"'),
      };
    } else if (type === 'string' && record['incomplete'] === true) {
      parseJsonObject(record, 'the record', [...STRING_PROPERTIES, 'incomplete']);
      yield { kind: 'skipped', key: keyOf(record), reason: 'too-large', detail: 'a value whose export is incomplete' };
    } else if (type === 'string') {
      parseJsonObject(record, 'the record', STRING_PROPERTIES);
      yield { kind: 'string', key: keyOf(record), value: parseJsonBytes(record['value'], 'the "value" of a string') };
    } else yield* this.#collection(record, type);
  }

  *#collection(record: JsonObject, type: CollectionType): Generator<RdbEvent> {
    parseJsonObject(record, 'the record', type === 'stream' ? STREAM_PROPERTIES : COLLECTION_PROPERTIES);
    const isLast = !parseJsonBoolean(record['more'], '"more"');
    if (type === 'json' && !isLast) throw new CodecError('a JSON document cannot continue on another line');
    const open = this.#open ?? { key: keyOf(record), type, stage: 0, lastId: ZERO_ENTRY_ID, entryCount: 0n };
    if (this.#open === undefined) yield { kind: 'begin', key: open.key, type };
    this.#open = isLast ? undefined : open;
    if (parseJsonBoolean(record['incomplete'], '"incomplete"')) {
      this.#open = undefined;
      const detail = 'a value whose export is incomplete';
      yield { kind: 'skipped', key: open.key, reason: 'too-large', detail };
      return;
    }
    if (type === 'stream') yield* streamContent(record, open, isLast);
    else yield* plainContent(record['value'], type);
    if (isLast) yield { kind: 'end' };
  }
}

function parsed(text: string): JsonObject {
  if (text.startsWith('[')) {
    throw new CodecError("expected one JSON object on each line; jq -c '.[]' converts an array to that form");
  }
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
    // The parser's message quotes the input, which may have control characters.
    const cause = error.message.replaceAll(/[\p{Cc}\p{Cf}]/gu, '?');
    throw new CodecError(`invalid JSON (${cause}): expected an RDB file, or one JSON object on each line`);
  }
  if (isObject(value)) return value;
  throw new CodecError('expected one JSON object on each line');
}

function keyOf(record: JsonObject): RdbKey {
  const db = parseJsonNonNegativeInteger(record['db'] ?? 0, '"db"');
  return { db, name: parseJsonBytes(record['key'], '"key"'), expiresAtMs: parseJsonExpiry(record['expiresAtMs']) };
}

function isSameKey(a: RdbKey, b: RdbKey): boolean {
  return a.db === b.db && Buffer.compare(a.name, b.name) === 0;
}

/**
 * Converts lazily, because the byte arrays for all elements of a long line would take far more memory than its text.
 */
function* plainContent(value: unknown, type: CollectionType): Generator<CollectionItemsEvent> {
  if (type === 'json') {
    yield { kind: 'document', bytes: parseJsonBytes(value, 'the text of a JSON document'), isCbor: false };
  } else if (type === 'hash') {
    const all = Iterator.from(pairsOf(value, 'field', 'value', 'expiresAtMs')).map((pair) => ({
      field: parseJsonBytes(pair['field'], 'a field'),
      value: parseJsonBytes(pair['value'], "a field's value"),
      expiresAtMs: parseJsonExpiry(pair['expiresAtMs']),
    }));
    for (const fields of batchesOf(all, (one) => one.field.length + one.value.length)) yield { kind: 'fields', fields };
  } else if (type === 'zset') {
    const all = Iterator.from(pairsOf(value, 'member', 'score')).map((pair) => ({
      member: parseJsonBytes(pair['member'], 'a member'),
      score: parseJsonScore(pair['score']),
    }));
    for (const members of batchesOf(all, ({ member }) => member.length)) yield { kind: 'scores', members };
  } else {
    const all = Iterator.from(parseJsonArray(value, '"value"')).map((element) => parseJsonBytes(element, 'an element'));
    for (const elements of batchesOf(all, ({ length }) => length)) yield { kind: 'elements', elements };
  }
}

/** Accepts an array of objects with the given properties, or one object that maps the first to the second. */
function pairsOf(value: unknown, first: string, second: string, ...optional: string[]): readonly JsonObject[] {
  if (isObject(value)) return Object.entries(value).map(([name, item]) => ({ [first]: name, [second]: item }));
  const properties = [first, second, ...optional];
  return parseJsonArray(value, `the list of ${first}s`).map((item) => parseJsonObject(item, `a ${first}`, properties));
}

function* streamContent(record: JsonObject, open: OpenKey, isLast: boolean): Generator<CollectionItemsEvent> {
  const { value, state, group, consumer, pending } = record;
  if (value !== undefined) {
    if (open.stage !== STAGE.entries) throw new CodecError('the entries of a stream must precede its state and groups');
    // The entries are converted lazily, as in `plainContent`.
    const all = Iterator.from(parseJsonArray(value, '"value"')).map((entry) => entryOf(entry, open));
    const sizeOf = ({ strings }: StreamEntry): number => strings.reduce((sum, { length }) => sum + length, 0);
    for (const entries of batchesOf(all, sizeOf)) yield { kind: 'entries', entries };
  }
  if (open.stage === STAGE.entries && (state !== undefined || group !== undefined || isLast)) {
    open.stage = STAGE.state;
    yield stateOf(state, open);
  } else if (state !== undefined) throw new CodecError('a stream has only one "state", which precedes its groups');
  if (group !== undefined) {
    const { name, lastDeliveredId, entriesRead } = parseJsonObject(group, '"group"', GROUP_PROPERTIES);
    open.stage = STAGE.group;
    yield {
      kind: 'group',
      name: parseJsonBytes(name, "a group's name"),
      lastDeliveredId: parseJsonStreamEntryId(lastDeliveredId, '"lastDeliveredId"'),
      entriesRead: entriesRead === undefined ? undefined : parseJsonBigint(entriesRead, '"entriesRead"'),
    };
  }
  if (consumer !== undefined) {
    if (open.stage < STAGE.group) throw new CodecError('a "consumer" must follow its "group"');
    const { name, seenAtMs = 0 } = parseJsonObject(consumer, '"consumer"', ['name', 'seenAtMs']);
    open.stage = STAGE.consumer;
    yield {
      kind: 'consumer',
      name: parseJsonBytes(name, "a consumer's name"),
      seenAtMs: parseJsonNonNegativeInteger(seenAtMs, '"seenAtMs"'),
    };
  }
  if (pending !== undefined) {
    if (open.stage < STAGE.consumer) throw new CodecError('"pending" must follow its "consumer"');
    for (const entries of batchesOf(Iterator.from(parseJsonArray(pending, '"pending"')).map(pendingOf), () => 0)) {
      yield { kind: 'pending', entries };
    }
  }
}

const GROUP_PROPERTIES = ['name', 'lastDeliveredId', 'entriesRead'];

function entryOf(value: unknown, open: OpenKey): StreamEntry {
  const entry = parseJsonObject(value, 'a stream entry', ['id', 'fields']);
  const id = parseJsonStreamEntryId(entry['id'], '"id"');
  if (compareEntryIds(id, open.lastId) <= 0) throw new CodecError('the IDs of a stream must be above 0-0, and ascend');
  open.lastId = id;
  open.entryCount += 1n;
  const strings = pairsOf(entry['fields'], 'field', 'value').flatMap((pair) => [
    parseJsonBytes(pair['field'], 'a field'),
    parseJsonBytes(pair['value'], "a field's value"),
  ]);
  if (strings.length === 0) throw new CodecError('a stream entry needs at least one field');
  return { id, strings };
}

function stateOf(value: unknown, { lastId, entryCount }: OpenKey): CollectionItemsEvent {
  if (value === undefined)
    return { kind: 'stream-state', lastId, maxDeletedId: ZERO_ENTRY_ID, entriesAdded: entryCount };
  const state = parseJsonObject(value, '"state"', ['lastId', 'maxDeletedId', 'entriesAdded']);
  return {
    kind: 'stream-state',
    lastId: parseJsonStreamEntryId(state['lastId'], '"lastId"'),
    maxDeletedId: parseJsonStreamEntryId(state['maxDeletedId'], '"maxDeletedId"'),
    entriesAdded: parseJsonBigint(state['entriesAdded'], '"entriesAdded"'),
  };
}

function pendingOf(value: unknown): PendingEntry {
  const { id, deliveredAtMs, deliveries } = parseJsonObject(value, 'a pending entry', [
    'id',
    'deliveredAtMs',
    'deliveries',
  ]);
  return {
    id: parseJsonStreamEntryId(id, '"id"'),
    deliveredAtMs: parseJsonNonNegativeInteger(deliveredAtMs, '"deliveredAtMs"'),
    deliveries: parseJsonBigint(deliveries, '"deliveries"'),
  };
}
