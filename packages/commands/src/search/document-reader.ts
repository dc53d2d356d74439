/** Reads the documents of given keys, a few requests at a time, and derives their rows. */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { Steps } from '@torc/json/steps';
import type { Document, Location } from '@torc/search/index/document';
import type { Row } from '@torc/search/index/row';
import { deriveRowForQuery } from '@torc/search/index/row-builder';
import type { Schema } from '@torc/search/index/schema';
import type { Command } from '../command.ts';
import { groupKeysByHashRange, runOnKeys } from '../routing/key-commands.ts';
import { bulkStringOf } from '../routing/reply-parsing.ts';
import type { SearchRun } from './search-run.ts';
import { decodeDocuments, DOCUMENTS_REPLY_BYTES, torcDocuments } from './torc-documents.ts';

/** Together with the size of a reply, these bound the documents in memory. */
const KEYS_PER_REQUEST = 128;
const REQUESTS_AT_ONCE = 8;

interface IndexedDocument {
  readonly name: string;
  readonly document: Document;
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
      visit({ name, ...(yield* deriveRowForQuery(this.#schema, name, stored)) });
      yield;
    }
    return count;
  }
}
