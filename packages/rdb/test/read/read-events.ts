/** Feeds a file to the reader, and assembles its events in the form in which tests read a server. */
import assert from 'node:assert/strict';
import { latin1Text } from '@torc/base/bytes';
import type {
  ConsumerGroupContents,
  HashContents,
  KeyTypeValueAndExpiry,
  StreamContents,
} from '@torc/testkit/clients/every-type';
import { entryIdText } from '../../src/entry-id.ts';
import type { CollectionType, RdbEvent } from '../../src/events.ts';
import { RdbReader, type RdbReaderOptions } from '../../src/read/rdb-reader.ts';

export function eventsOf(file: Uint8Array, chunkBytes = file.length, options: RdbReaderOptions = {}): RdbEvent[] {
  const reader = new RdbReader(options);
  const events: RdbEvent[] = [];
  for (let at = 0; at < file.length; at += chunkBytes) {
    reader.push(file.subarray(at, at + chunkBytes));
    for (let event = reader.next(); event !== undefined; event = reader.next()) events.push(event);
  }
  reader.finish();
  return events;
}

const text = (bytes: Uint8Array): string => latin1Text(bytes);

const EMPTY: Readonly<Record<CollectionType, () => KeyTypeValueAndExpiry['value']>> = {
  json: () => [],
  list: () => [],
  set: () => new Set(),
  zset: () => new Map(),
  hash: () => new Map(),
  stream: () => ({ entries: [], lastId: '', maxDeletedId: '', entriesAdded: '', groups: new Map() }),
};

export function keyContentsOf(events: readonly RdbEvent[], db = 0): Map<string, KeyTypeValueAndExpiry> {
  const contents = new Map<string, KeyTypeValueAndExpiry>();
  let open: KeyTypeValueAndExpiry['value'] | undefined;
  for (const event of events) {
    if (event.kind === 'string' || event.kind === 'begin') {
      assert.equal(open, undefined, 'the previous key has not ended');
      const value = event.kind === 'string' ? text(event.value) : (open = EMPTY[event.type]());
      const type = event.kind === 'string' ? 'string' : event.type;
      if (event.key.db === db) contents.set(text(event.key.name), { type, expiresAtMs: event.key.expiresAtMs, value });
    } else if (event.kind === 'end' || event.kind === 'skipped') {
      if (event.kind === 'skipped' && event.key.db === db) contents.delete(text(event.key.name));
      open = undefined;
    } else if (open !== undefined) add(open, event);
  }
  return contents;
}

function add(value: KeyTypeValueAndExpiry['value'], event: RdbEvent): void {
  if (event.kind === 'elements') {
    if (value instanceof Set) for (const member of event.elements) value.add(text(member));
    else (value as string[]).push(...event.elements.map(text));
  } else if (event.kind === 'scores') {
    for (const { member, score } of event.members) (value as Map<string, number>).set(text(member), score);
  } else if (event.kind === 'fields') {
    for (const one of event.fields) (value as HashContents).set(text(one.field), [text(one.value), one.expiresAtMs]);
  } else addToStream(value as StreamContents, event);
}

function addToStream(stream: StreamContents, event: RdbEvent): void {
  const { consumers } = ([...(stream.groups?.values() ?? [])].at(-1) ?? {}) as ConsumerGroupContents;
  if (event.kind === 'entries') {
    for (const { id, strings } of event.entries) stream.entries.push([entryIdText(id), strings.map(text)]);
  } else if (event.kind === 'stream-state') {
    stream.lastId = entryIdText(event.lastId);
    stream.maxDeletedId = entryIdText(event.maxDeletedId);
    stream.entriesAdded = String(event.entriesAdded);
  } else if (event.kind === 'group') {
    const lastDeliveredId = entryIdText(event.lastDeliveredId);
    const entriesRead = event.entriesRead?.toString() ?? null;
    stream.groups.set(text(event.name), { lastDeliveredId, entriesRead, consumers: new Map() });
  } else if (event.kind === 'consumer') {
    consumers.set(text(event.name), { seenAtMs: String(event.seenAtMs), pending: [] });
  } else if (event.kind === 'pending') {
    const rows = event.entries.map((one) => [entryIdText(one.id), String(one.deliveredAtMs), String(one.deliveries)]);
    [...consumers.values()].at(-1)?.pending.push(...rows);
  }
}

/** Describes the events that report data which was not read. */
export function describeSkippedData(events: readonly RdbEvent[]): string[] {
  return events.flatMap((event) =>
    event.kind === 'skipped' || event.kind === 'omitted'
      ? [`${event.kind} ${event.key === undefined ? '-' : text(event.key.name)}: ${event.detail}`]
      : [],
  );
}
