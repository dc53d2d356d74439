/** Reads the documents of given keys, a few requests at a time, and derives their rows. */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { JsonError, JsonLimitError } from '@torc/json/limits';
import { minify } from '@torc/json/minify';
import type { Steps } from '@torc/json/steps';
import { quoted, refuse } from '@torc/search/errors';
import type { Document, Location } from '@torc/search/index/document';
import { PENDING_ROW, Row } from '@torc/search/index/row';
import { buildRow, failedRow } from '@torc/search/index/row-builder';
import type { Schema } from '@torc/search/index/schema';
import { MAX_DERIVED_ROW_BYTES } from '@torc/search/limits';
import type { Command } from '../command.ts';
import { groupKeysByHashRange, runOnKeys } from '../routing/key-commands.ts';
import { bulkStringOf } from '../routing/reply-parsing.ts';
import { forEachCoveredPage } from './covered-keys.ts';
import type { SearchRun } from './search-run.ts';
import { decodeDocuments, DOCUMENTS_REPLY_BYTES, type StoredDocument, torcDocuments } from './torc-documents.ts';

/** Together with the size of a reply, these bound the documents in memory. */
const KEYS_PER_REQUEST = 128;
const REQUESTS_AT_ONCE = 8;

export interface IndexedDocument extends StoredDocument {
  readonly name: string;
  readonly row: Row;
}

type DocumentVisitor = (found: IndexedDocument) => void;

export class DocumentReader {
  readonly #run: SearchRun;
  readonly #schema: Schema;
  /** The arguments of TORC.DOCUMENTS that follow the keys. */
  readonly #selection: readonly Uint8Array[];
  /** Requests go one by one on a standalone node, and once a very large document has been seen. */
  #requestsAtOnce: number;

  /** A hash is read whole, or only with the fields of the schema and those at `needed`. */
  constructor(run: SearchRun, schema: Schema, needed: readonly Location[] | 'all' = []) {
    const isWhole = needed === 'all' || schema.source !== 'HASH';
    const locations = isWhole ? [] : [...Array.from(schema.fields.values(), ({ location }) => location), ...needed];
    this.#run = run;
    this.#schema = schema;
    this.#selection = [schema.source, ...new Set(locations.map(({ text }) => text))].map(latin1Bytes);
    this.#requestsAtOnce = run.call.ringHost === undefined ? 1 : REQUESTS_AT_ONCE;
  }

  /** Visits each document under the schema's prefixes once. */
  readAll(visit: DocumentVisitor): Promise<void> {
    return forEachCoveredPage(this.#run, this.#schema, (keys) => this.read(keys, visit));
  }

  /** Visits the documents in no order. It skips a key that is missing, or has another type. */
  async read(keys: readonly Uint8Array[], visit: DocumentVisitor): Promise<void> {
    const run = this.#run;
    const requests = this.#requestsFor(keys);
    while (requests.length > 0) {
      const wave = requests.splice(-this.#requestsAtOnce);
      const replies = await Promise.all(wave.map((request) => this.#ask(request)));
      run.check();
      for (const [at, request] of wave.entries()) {
        const reply = replies[at];
        const readCount = reply === undefined ? 0 : await run.steps(this.#visitAll(request, reply, visit));
        if (readCount < request.length) requests.push(...this.#requestsFor(request.slice(readCount)));
      }
    }
  }

  #requestsFor(keys: readonly Uint8Array[]): Uint8Array[][] {
    const requests: Uint8Array[][] = [];
    for (const group of groupKeysByHashRange(this.#run.call, keys)) {
      for (let at = 0; at < group.length; at += KEYS_PER_REQUEST) requests.push(group.slice(at, at + KEYS_PER_REQUEST));
    }
    return requests;
  }

  #ask(keys: readonly Uint8Array[]): Promise<Uint8Array | undefined> {
    const { call } = this.#run;
    const command = call.server.table.findByText(torcDocuments.name) as Command;
    return runOnKeys(call, command, [command.name, String(keys.length), ...keys, ...this.#selection], keys);
  }

  /** Returns the number of keys that the reply covers. */
  *#visitAll(keys: readonly Uint8Array[], reply: Uint8Array, visit: DocumentVisitor): Steps<number> {
    if (reply.length > 2 * DOCUMENTS_REPLY_BYTES) this.#requestsAtOnce = 1;
    let count = 0;
    for (const stored of decodeDocuments(bulkStringOf(reply) ?? new Uint8Array(0), this.#schema.source)) {
      const key = keys[count];
      if (key === undefined) throw new CodecError('a reply has more documents than keys');
      count += 1;
      if (stored === undefined) continue;
      const name = latin1Text(key);
      const document = this.#schema.source === 'JSONSTRING' ? yield* canonical(name, stored.document) : stored.document;
      const row =
        document === undefined ? failedRow(0) : yield* buildRow(this.#schema, document, MAX_DERIVED_ROW_BYTES);
      if (row === PENDING_ROW) refuse(`the indexed fields of ${quoted(name)} exceed ${MAX_DERIVED_ROW_BYTES} bytes`);
      visit({
        name,
        stamp: stored.stamp,
        document: document ?? stored.document,
        sizeBytes: stored.sizeBytes,
        row: new Row(row),
      });
      yield;
    }
    return count;
  }
}

/** Returns `undefined` for a string that is not JSON. One beyond a limit may be a match, so it fails the search. */
function* canonical(name: string, document: Document): Steps<Document | undefined> {
  try {
    return 'json' in document ? { ...document, json: (yield* minify(document.json)).bytes } : document;
  } catch (error) {
    if (error instanceof JsonLimitError) refuse(`the string ${quoted(name)} cannot be searched: ${error.message}`);
    if (!(error instanceof JsonError)) throw error;
    return undefined;
  }
}
