/** Reads a collection of any size for `torc get`, a page at a time. The pages are not one snapshot. */
import { TorcError } from '@torc/client/api/errors';
import { type JsonTextOrHexBytes, toJsonBytes } from '@torc/server/bytes-text';

type Words = readonly (Uint8Array | string | number)[];

/** Sends a command, and returns its reply in the form of RESP2. */
export type SendCommand = (words: Words) => Promise<unknown>;

/** The parts of an element: a member, a field with its value, a member with its score, or an ID with an entry. */
export type CollectionElement = readonly Uint8Array[];

export type CollectionElementBatches = AsyncGenerator<readonly CollectionElement[]>;

export interface CollectionReader {
  readonly lengthCommand: string;
  /** The name of one element, and of several. */
  readonly nouns: readonly [string, string];
  pages(send: SendCommand, key: Uint8Array): CollectionElementBatches;
  json(element: CollectionElement): unknown;
}

const PAGE_ELEMENTS = 1024;
const MAX_STREAM_ID = '18446744073709551615-18446744073709551615';

/** The readers, by the names that TYPE returns. */
export const COLLECTION_READERS: Readonly<Record<string, CollectionReader>> = {
  hash: {
    lengthCommand: 'HLEN',
    nouns: ['field', 'fields'],
    pages: (send, key) => byCursor(send, 'HSCAN', key, 2),
    json: pairJson,
  },
  list: {
    lengthCommand: 'LLEN',
    nouns: ['element', 'elements'],
    pages: (send, key) => byRank(send, (first, last) => ['LRANGE', key, first, last], 1),
    json: (element) => element.map(toJsonBytes)[0],
  },
  set: {
    lengthCommand: 'SCARD',
    nouns: ['member', 'members'],
    pages: (send, key) => byCursor(send, 'SSCAN', key, 1),
    json: (element) => element.map(toJsonBytes)[0],
  },
  zset: {
    lengthCommand: 'ZCARD',
    nouns: ['member', 'members'],
    pages: (send, key) => byRank(send, (first, last) => ['ZRANGE', key, first, last, 'WITHSCORES'], 2),
    json(element) {
      const [member, score] = element.map(toJsonBytes);
      return { member, score };
    },
  },
  stream: {
    lengthCommand: 'XLEN',
    nouns: ['entry', 'entries'],
    pages: byId,
    json: (element) => ({
      id: element.slice(0, 1).map(toJsonBytes)[0],
      fields: runsOf(element.slice(1), 2).map(pairJson),
    }),
  },
};

function pairJson(pair: CollectionElement): Record<'field' | 'value', JsonTextOrHexBytes | undefined> {
  const [field, value] = pair.map(toJsonBytes);
  return { field, value };
}

async function* byCursor(send: SendCommand, command: string, key: Uint8Array, width: number): CollectionElementBatches {
  const pager = new Pager(send);
  let cursor = '0';
  do {
    const from = cursor;
    const [next, parts] = await pager.read<[Uint8Array, Uint8Array[]]>((count) => [command, key, from, 'COUNT', count]);
    yield runsOf(parts, width);
    cursor = Buffer.from(next).toString();
  } while (cursor !== '0');
}

async function* byRank(
  send: SendCommand,
  command: (first: number, last: number) => Words,
  width: number,
): CollectionElementBatches {
  const pager = new Pager(send);
  for (let done = 0; ;) {
    const first = done;
    const page = runsOf(await pager.read<Uint8Array[]>((count) => command(first, first + count - 1)), width);
    yield page;
    if (page.length < pager.count) return;
    done += page.length;
  }
}

async function* byId(send: SendCommand, key: Uint8Array): CollectionElementBatches {
  const pager = new Pager(send);
  for (let start = '-'; start !== `(${MAX_STREAM_ID}`;) {
    const from = start;
    const entries = await pager.read<[Uint8Array, Uint8Array[]][]>((count) => [
      'XRANGE',
      key,
      from,
      '+',
      'COUNT',
      count,
    ]);
    yield entries.map((entry) => entry.flat());
    const last = entries[pager.count - 1];
    if (last === undefined) return;
    start = `(${Buffer.from(last[0]).toString()}`;
  }
}

/** Once a reply is too long, asks for fewer elements in that page and all later ones. */
class Pager {
  /** The number of elements that the latest page was asked for. */
  count = PAGE_ELEMENTS;
  readonly #send: SendCommand;

  constructor(send: SendCommand) {
    this.#send = send;
  }

  async read<Reply>(command: (count: number) => Words): Promise<Reply> {
    for (;;) {
      try {
        return (await this.#send(command(this.count))) as Reply;
      } catch (error) {
        if (this.count === 1 || !(error instanceof TorcError && error.message.startsWith('ERR the reply ')))
          throw error;
        this.count = Math.ceil(this.count / 4);
      }
    }
  }
}

function runsOf(parts: readonly Uint8Array[], width: number): CollectionElement[] {
  return Array.from({ length: parts.length / width }, (_, at) => parts.slice(at * width, (at + 1) * width));
}
