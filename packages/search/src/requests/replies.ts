/**
 * Writes the replies of `FT.SEARCH` and `FT.AGGREGATE`, yielding after each result. In RESP2 a reply is a flat array
 * after a count. In RESP3 it is a map, and so is each result.
 */
import type { Steps } from '@torc/json/steps';
import { formatNumber } from '@torc/lua/numbers/format';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { contentOf, type Document, firstItemAt, textOf } from '../index/document.ts';
import type { Results } from '../results/execution.ts';
import { MemoryLimit, NAME_SLOT, type ResultRecord, SCORE_SLOT } from '../results/record.ts';
import { type Value, valueText } from '../values.ts';
import type { AggregateRequest } from './aggregate.ts';
import type { SearchRequest } from './search.ts';

/** The properties of a hit, by name. */
export type HitContent = ReadonlyMap<string, Value>;

/** `contentFor` returns a winner's `contentOfHit`. It is called only if the request has columns. */
export function* writeSearchReply(
  reply: ReplyBuffer,
  request: SearchRequest,
  { count, records }: Results,
  contentFor: (record: ResultRecord) => HitContent,
): Steps {
  const { columns, withScores, withSortKeys, sortSlot, hasTextSortKey } = request;
  const partCount = 1 + Number(withScores) + Number(withSortKeys) + Number(columns !== undefined);
  yield* writeResults(reply, count, records, partCount, (record) => {
    const name = record[NAME_SLOT] as string;
    label(reply, 'id');
    reply.byteString(name);
    if (withScores) {
      label(reply, 'score');
      const score = record[SCORE_SLOT] as number;
      reply.double(Number.isFinite(score) ? `${score}` : valueText(score));
    }
    if (withSortKeys) {
      label(reply, 'sortkey');
      writeValue(reply, sortKeyText(sortSlot === undefined ? undefined : record[sortSlot], hasTextSortKey));
    }
    if (columns !== undefined) writeProperties(reply, contentFor(record));
  });
}

export function* writeAggregateReply(
  reply: ReplyBuffer,
  request: AggregateRequest,
  { count, records }: Results,
): Steps {
  const { properties, slotCount } = request.pipeline;
  // In RESP2, Redis sends the count when it has found the first result of a stream.
  const shownCount = request.isStreamed && reply.protocol === 2 ? Math.min(count, 1) : count;
  yield* writeResults(reply, shownCount, records, 1, (record) => {
    const content = new Map<string, Value>(properties.entries().map(([name, slot]) => [name, record[slot]]));
    for (let at = slotCount; at < record.length; at += 2) content.getOrInsert(record[at] as string, record[at + 1]);
    writeProperties(reply, content);
  });
}

/** `write` writes the `partCount` parts of one result. */
function* writeResults(
  reply: ReplyBuffer,
  count: number,
  records: readonly ResultRecord[],
  partCount: number,
  write: (record: ResultRecord) => void,
): Steps {
  if (reply.protocol === 2) {
    reply.array(1 + records.length * partCount);
    reply.integer(count);
    for (const record of records) yield write(record);
    return;
  }
  reply.map(5);
  writeEmptyList(reply, 'attributes');
  reply.status('format');
  reply.status('STRING');
  reply.status('results');
  reply.array(records.length);
  for (const record of records) {
    reply.map(partCount + 1);
    write(record);
    writeEmptyList(reply, 'values');
    yield;
  }
  reply.status('total_results');
  reply.integer(count);
  writeEmptyList(reply, 'warning');
}

/** Throws a `JsonLimitError` if a path selects or scans too much. */
export function contentOfHit(
  { columns, returnsAll }: SearchRequest,
  record: ResultRecord,
  document: Document,
): HitContent {
  const content = new Map<string, Value>();
  const memory = new MemoryLimit();
  for (const column of columns ?? []) {
    const value = 'slot' in column ? record[column.slot] : textOf(firstItemAt(document, column.location));
    memory.add([value]);
    content.set(column.name, value);
  }
  if (returnsAll) for (const [name, value] of contentOf(document)) content.set(name, content.get(name) ?? value);
  return content;
}

function sortKeyText(value: Value, isText: boolean): Value {
  if (typeof value === 'number') return isText ? `$${value}` : `#${formatNumber(value, 17)}`;
  return typeof value === 'string' ? `$${value}` : null;
}

function writeProperties(reply: ReplyBuffer, properties: ReadonlyMap<string, Value>): void {
  const present = [...properties].filter(([, value]) => value !== undefined);
  label(reply, 'extra_attributes');
  reply.map(present.length);
  for (const [name, value] of present) {
    reply.byteString(name);
    writeValue(reply, value);
  }
}

function writeValue(reply: ReplyBuffer, value: Value): void {
  if (value === null || value === undefined) reply.null();
  else reply.byteString(valueText(value));
}

function label(reply: ReplyBuffer, name: string): void {
  if (reply.protocol === 3) reply.status(name);
}

function writeEmptyList(reply: ReplyBuffer, name: string): void {
  reply.status(name);
  reply.array(0);
}
