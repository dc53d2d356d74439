/**
 * The model of search: keys in a map, and queries that test every document. It uses no plan and no list of terms, so
 * it is the reference for the indexes. It runs commands given as byte strings, and returns their decoded replies.
 */
import assert from 'node:assert/strict';
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { minify } from '@torc/json/minify';
import { finish, type Steps } from '@torc/json/steps';
import { MapReply, type Reply } from '@torc/wire/resp/reply';
import { ReplyBuffer, type RespProtocol } from '@torc/wire/resp/reply-buffer';
import { ReplyDecoder } from '@torc/wire/resp/reply-decoder';
import { INDEX_EXISTS, noSuchIndex, SearchError, UNKNOWN_INDEX } from '@torc/search/errors';
import type { Document, HashField } from '@torc/search/index/document';
import { buildRow } from '@torc/search/index/row-builder';
import { Row } from '@torc/search/index/row';
import { coversKey, parseSchema, type Schema } from '@torc/search/index/schema';
import { termsOfRow } from '@torc/base/row-terms';
import type { Plan } from '@torc/search/query/plan';
import { plansToCount, type Statistics } from '@torc/search/query/score';
import { parseAggregate } from '@torc/search/requests/aggregate';
import { contentOfHit, type HitContent, writeAggregateReply, writeSearchReply } from '@torc/search/requests/replies';
import { parseSearch } from '@torc/search/requests/search';
import { mergePartials, type PartialResult, PartitionScan, type Results } from '@torc/search/results/execution';
import type { Pipeline } from '@torc/search/results/pipeline';
import { NAME_SLOT, readRecord, type ResultRecord, writeRecord } from '@torc/search/results/record';

/** Strings are byte strings, and a RESP3 map is an object. */
export type Answer = null | number | string | Answer[] | { [name: string]: Answer };

interface Key {
  readonly name: string;
  readonly stamp: number;
  readonly document: Document;
}

interface IndexedKey extends Key {
  readonly row: Row;
  readonly terms: ReadonlySet<string>;
}

export class SearchModel {
  protocol: RespProtocol = 2;
  /** The number of scans among which a query's keys are divided. No answer may depend on it. */
  partitionCount = 1;
  /** The number of documents that scans have asked for. */
  readCount = 0;
  readonly #keys = new Map<string, Key>();
  readonly #schemas = new Map<string, Schema>();
  /** A cache, which every write empties. */
  readonly #indexed = new Map<Schema, IndexedKey[]>();
  #stamp = 0;

  /** Throws a `SearchError` instead of returning an error reply. */
  run(...[command = '', name = '', ...args]: readonly string[]): Answer {
    switch (command.toUpperCase()) {
      case 'HSET':
        return this.#write(name, hashOf(args, this.#keys.get(name)?.document));
      case 'JSON.SET':
        assert.equal(args[0], '$', 'the model only replaces whole documents');
        return this.#write(name, jsonOf(args[1] ?? ''));
      case 'FT.CREATE':
        if (this.#schemas.has(name)) throw new SearchError(INDEX_EXISTS);
        this.#schemas.set(name, parseSchema(args));
        return 'OK';
      case 'FT.DROPINDEX':
        if (!this.#schemas.delete(name)) throw new SearchError(UNKNOWN_INDEX);
        return 'OK';
      case 'FT.SEARCH': {
        const request = parseSearch(this.schemaOf(name), args);
        const contentFor = (record: ResultRecord): HitContent =>
          contentOfHit(request, record, (this.#keys.get(record[NAME_SLOT] as string) as Key).document);
        return this.#answer((reply) => writeSearchReply(reply, request, this.#results(request.pipeline), contentFor));
      }
      case 'FT.AGGREGATE': {
        const request = parseAggregate(this.schemaOf(name), args);
        return this.#answer((reply) => writeAggregateReply(reply, request, this.#results(request.pipeline)));
      }
      default:
        return assert.fail(`the model lacks ${command}`);
    }
  }

  schemaOf(index: string): Schema {
    const schema = this.#schemas.get(index);
    if (schema === undefined) throw new SearchError(noSuchIndex(index));
    return schema;
  }

  /** Each call has new rows, because a `Row` counts the work on it towards the limit of one query. */
  keysOf(schema: Schema): IndexedKey[] {
    const keys = this.#indexed.getOrInsertComputed(schema, () =>
      [...this.#keys.values()]
        .filter(({ name, document }) => coversKey(schema, name) && 'fields' in document === (schema.source === 'HASH'))
        .map((key) => {
          const bytes = finish(buildRow(schema, key.document, Number.POSITIVE_INFINITY));
          return { ...key, row: new Row(bytes), terms: termsOfRow(bytes) };
        }),
    );
    return keys.map((key) => ({ ...key, row: new Row(key.row.bytes) }));
  }

  /** Scans each partition, and passes its records through their encoding. */
  scan(pipeline: Pipeline, spareCount = 0): PartialResult[] {
    const keys = this.keysOf(pipeline.schema);
    const options = { spareCount, ...(pipeline.scorer && { statistics: statisticsOf(pipeline, keys) }) };
    return Array.from({ length: this.partitionCount }, (_, partition) => {
      const scan = new PartitionScan(pipeline, options);
      for (const { name, stamp, row, document } of keys) {
        if (stamp % this.partitionCount !== partition || scan.offer(name, stamp, row)) continue;
        this.readCount += 1;
        assert.ok(scan.offer(name, stamp, row, document));
      }
      const { count, records } = scan.finish();
      const received = Array.from(records, (record) => {
        const writer = new ByteWriter();
        writeRecord(writer, record);
        return readRecord(new ByteReader('record', writer.written));
      });
      return { count, records: received };
    });
  }

  #results(pipeline: Pipeline): Results {
    return finish(mergePartials(pipeline, this.scan(pipeline)));
  }

  #write(name: string, document: Document): Answer {
    this.#stamp += 1;
    this.#keys.set(name, { name, stamp: this.#stamp, document });
    this.#indexed.clear();
    return 'OK';
  }

  #answer(write: (reply: ReplyBuffer) => Steps): Answer {
    const reply = new ReplyBuffer();
    reply.protocol = this.protocol;
    finish(write(reply));
    const decoder = new ReplyDecoder();
    decoder.push(reply.bytes, 0, reply.end);
    const answer = answerOf(decoder.next());
    assert.equal(decoder.unfinishedBytes, 0, 'the reply has trailing bytes');
    return answer;
  }
}

export function hashOf(pairs: readonly string[], before?: Document): Document {
  const fields = new Map<string, HashField>(before !== undefined && 'fields' in before ? before.fields.entries() : []);
  for (let at = 0; at < pairs.length; at += 2) {
    fields.set(pairs[at] as string, { value: latin1Bytes(pairs[at + 1] as string), expiresAtMs: 0 });
  }
  return { fields, expiresAtMs: 0 };
}

export function jsonOf(text: string): Document {
  return { json: finish(minify(latin1Bytes(text))).bytes, expiresAtMs: 0 };
}

/** Whether a plan proposes a row that has these terms. */
export function proposes(plan: Plan, terms: ReadonlySet<string>): boolean {
  if (plan.kind === 'terms') {
    return terms.values().some((term) => term >= plan.from && term < plan.to && (plan.accepts?.(term) ?? true));
  }
  return plan.children[plan.kind === 'union' ? 'some' : 'every']((child) => proposes(child, terms));
}

function statisticsOf({ query }: Pipeline, keys: readonly IndexedKey[]): Statistics {
  return {
    rowCount: keys.filter(({ row }) => !row.hasFailed).length,
    totalLength: keys.reduce((sum, { row }) => sum + row.length, 0),
    candidateCounts: plansToCount(query.filter).map((plan) => keys.filter(({ terms }) => proposes(plan, terms)).length),
  };
}

function answerOf(reply: Reply | undefined): Answer {
  if (reply instanceof Uint8Array) return latin1Text(reply);
  if (reply instanceof MapReply) {
    return Object.fromEntries(reply.pairs.map(([name, value]) => [answerOf(name) as string, answerOf(value)]));
  }
  if (Array.isArray(reply)) return (reply as Reply[]).map(answerOf);
  assert.ok(reply === null || typeof reply === 'string' || typeof reply === 'number', 'the reply is incomplete');
  return reply;
}
