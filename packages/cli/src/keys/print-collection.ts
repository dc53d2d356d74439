/** Prints a collection for `torc get` while it is being read, so that it need not fit into memory. */
import { once } from 'node:events';
import process from 'node:process';
import { formatBytesQuotedIfNeeded, quoteBytes } from '@torc/server/bytes-text';
import type { CollectionReader, CollectionElementBatches, SendCommand } from './collection-reader.ts';

export interface PrintCollectionOptions {
  readonly key: Uint8Array;
  readonly type: string;
  readonly reader: CollectionReader;
  /** The maximum number of elements to print. */
  readonly limit: number;
  /** The fields that precede the collection's own in the JSON output. Undefined for text. */
  readonly jsonFields: object | undefined;
}

export async function printCollection(send: SendCommand, collection: PrintCollectionOptions): Promise<void> {
  const { key, type, reader, limit, jsonFields } = collection;
  const length = Number(await send([reader.lengthCommand, key]));
  if (jsonFields === undefined) {
    const noun = reader.nouns[length === 1 ? 0 : 1];
    if (process.stdout.isTTY) process.stderr.write(`torc: ${quoteBytes(key)} is a ${type} with ${length} ${noun}\n`);
    for await (const page of limited(reader.pages(send, key), limit)) {
      await write(page.map((element) => `${element.map(formatBytesQuotedIfNeeded).join('\t')}\n`).join(''));
    }
    return;
  }
  const empty = JSON.stringify({ ...jsonFields, type, length, elements: [] }, undefined, 2);
  await write(empty.slice(0, empty.lastIndexOf(']')));
  let separator = '\n    ';
  for await (const page of limited(reader.pages(send, key), limit)) {
    await write(separator + page.map((element) => JSON.stringify(reader.json(element))).join(',\n    '));
    separator = ',\n    ';
  }
  await write('\n  ]\n}\n');
}

/** Yields pages that are not empty, with at most `limit` elements in all. */
async function* limited(pages: CollectionElementBatches, limit: number): CollectionElementBatches {
  let left = limit;
  for await (const page of pages) {
    if (page.length > 0) yield page.slice(0, left);
    left -= page.length;
    if (left <= 0) return;
  }
}

async function write(text: string): Promise<void> {
  if (!process.stdout.write(text)) await once(process.stdout, 'drain');
}
