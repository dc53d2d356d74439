/**
 * Reads keys with type-specific commands such as LRANGE and HSCAN, for a server that forbids DUMP. The beginnings of
 * all keys in a batch are prefetched concurrently, so that small keys share round trips. The remainder of each large
 * key is then read sequentially.
 */
import { itemAsScore } from '@torc/rdb/encodings/packed-item';
import { entryIdText, parseEntryId, ZERO_ENTRY_ID } from '@torc/rdb/entry-id';
import type { EntryId, HashField, PendingEntry, RdbEvent, RdbKey, StreamEntry } from '@torc/rdb/events';
import { batchesOf } from '@torc/rdb/read/batch';
import { OVERSIZED_STRING_SENTINEL } from '@torc/rdb/read/input';
import { estimateEntriesRead } from '@torc/rdb/read/stream';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { itemsOf, propertyOf, textOfReply } from '../../reply-fields.ts';
import type { CommandArgument } from '../../target/command-buffer.ts';
import { refusedKey } from '../dump-reader.ts';
import type { ServerConnection } from '../server-connection.ts';
import type { RdbEventBatches } from '../source.ts';
import { AdaptiveCount } from './adaptive-count.ts';

/** The commands that the source has, and allows. */
export interface SourceCommands {
  readonly canDump: boolean;
  /** PEXPIRETIME, which came with Redis 7. */
  readonly hasExpiryTimes: boolean;
  readonly hasFieldExpiries: boolean;
}

type Events = AsyncGenerator<RdbEvent, void, void>;

const PAGE = { first: 32, max: 1000, targetBytes: 1024 * 1024 };
/** Prefetching of a key stops once this many bytes have been read. */
const READ_AHEAD_BYTES = 16 * 1024;
/** Attempts to prefetch a key. One can fail if the key changes its type or loses a consumer group meanwhile. */
const MAX_ATTEMPTS = 3;
const NO_KEY = -2;
const MAX_SEQUENCE = (1n << 64n) - 1n;

/** Aborts the reading of one key. `event` reports the key as skipped. */
class KeyFailure extends Error {
  readonly event: RdbEvent;

  constructor(event: RdbEvent) {
    super('a key cannot be read');
    this.event = event;
  }
}

/**
 * Converts a reply to PEXPIRETIME or PTTL into an absolute time, or `undefined` if there is no expiry. `baseMs` is 0
 * for PEXPIRETIME, and the time of the request for PTTL.
 */
export function expiryOf(reply: Reply, baseMs: number): number | undefined | 'missing' {
  if (reply === NO_KEY) return 'missing';
  const isTime = (typeof reply === 'number' || typeof reply === 'bigint') && reply >= 0;
  return isTime ? Math.min(baseMs + Number(reply), Number.MAX_SAFE_INTEGER) : undefined;
}

export async function* readByType(
  connection: ServerConnection,
  commands: SourceCommands,
  db: number,
  names: readonly Uint8Array[],
): RdbEventBatches {
  const started = await Promise.all(
    names.map((name) => readAhead(() => new KeyReader(connection, commands, db, name))),
  );
  for (const { events, rest } of started) {
    yield events;
    try {
      for await (const event of rest ?? []) yield [event];
    } catch (error) {
      if (!(error instanceof KeyFailure)) throw error;
      yield [error.event];
    }
  }
}

async function readAhead(newReader: () => KeyReader): Promise<{ readonly events: RdbEvent[]; readonly rest?: Events }> {
  for (let attempt = 1; ; attempt += 1) {
    const reader = newReader();
    const [rest, events]: [Events, RdbEvent[]] = [reader.events(), []];
    try {
      while (reader.sizeBytes < READ_AHEAD_BYTES) {
        const next = await rest.next();
        if (next.done === true) return { events };
        events.push(next.value);
      }
      return { events, rest };
    } catch (error) {
      if (!(error instanceof KeyFailure)) throw error;
      if (attempt === MAX_ATTEMPTS) return { events: [error.event] };
    }
  }
}

class KeyReader {
  /** The size of the replies so far. */
  sizeBytes = 0;
  readonly #connection: ServerConnection;
  readonly #commands: SourceCommands;
  readonly #page = new AdaptiveCount(PAGE);
  #key: RdbKey;

  constructor(connection: ServerConnection, commands: SourceCommands, db: number, name: Uint8Array) {
    this.#connection = connection;
    this.#commands = commands;
    this.#key = { db, name, expiresAtMs: undefined };
  }

  /** Yields nothing if the key is missing. Throws a `KeyFailure`. */
  async *events(): Events {
    const { name } = this.#key;
    const { hasExpiryTimes } = this.#commands;
    const baseMs = hasExpiryTimes ? 0 : Date.now();
    const replies = await Promise.all([
      this.#ask('TYPE', name),
      this.#ask(hasExpiryTimes ? 'PEXPIRETIME' : 'PTTL', name),
    ]);
    const [type, expiresAtMs] = [textOfReply(replies[0]), expiryOf(replies[1], baseMs)];
    if (type === 'none' || expiresAtMs === 'missing') return;
    const key = (this.#key = { ...this.#key, expiresAtMs });
    if (type === 'string') {
      const value = await this.#ask('GET', name);
      if (value !== null) yield { kind: 'string', key, value: value as Uint8Array };
    } else if (type === 'ReJSON-RL') {
      const bytes = (await this.#ask('JSON.GET', name)) as Uint8Array | null;
      if (bytes === null) return;
      yield* [
        { kind: 'begin', key, type: 'json' },
        { kind: 'document', bytes, isCbor: false },
        { kind: 'end' },
      ] as const;
    } else if (type === 'list' || type === 'set' || type === 'zset' || type === 'hash' || type === 'stream') {
      yield { kind: 'begin', key, type };
      yield* type === 'list' ? this.#list() : type === 'stream' ? this.#stream() : this.#scanned(type);
      yield { kind: 'end' };
    } else yield { kind: 'skipped', key, reason: 'unsupported-type', detail: `a value of the type ${type}` };
  }

  async *#list(): Events {
    for (let first = 0, isFull = true; isFull;) {
      const { count } = this.#page;
      const page = await this.#askForPage('LRANGE', this.#key.name, String(first), String(first + count - 1));
      for (const elements of batchesOf(page as Uint8Array[], ({ length }) => length))
        yield { kind: 'elements', elements };
      [first, isFull] = [first + count, page.length === count];
    }
  }

  async *#scanned(type: 'set' | 'zset' | 'hash'): Events {
    const command = { set: 'SSCAN', zset: 'ZSCAN', hash: 'HSCAN' }[type];
    let cursor = '0';
    do {
      const [next, page] = await this.#askForPage(command, this.#key.name, cursor, 'COUNT', String(this.#page.count));
      const items = page as Uint8Array[];
      if (type === 'set') {
        for (const elements of batchesOf(items, ({ length }) => length)) yield { kind: 'elements', elements };
      } else if (type === 'zset') {
        const all = pairsOf(items).map(([member, score]) => ({ member, score: itemAsScore(score) }));
        for (const members of batchesOf(all, ({ member }) => member.length)) yield { kind: 'scores', members };
      } else {
        for (const pairs of batchesOf(pairsOf(items), ([field, value]) => field.length + value.length)) {
          yield { kind: 'fields', fields: await this.#withExpiries(pairs) };
        }
      }
      cursor = textOfReply(next);
    } while (cursor !== '0');
  }

  async #withExpiries(pairs: readonly (readonly [Uint8Array, Uint8Array])[]): Promise<HashField[]> {
    const words = ['HPEXPIRETIME', this.#key.name, 'FIELDS', String(pairs.length), ...pairs.map(([field]) => field)];
    const times = this.#commands.hasFieldExpiries ? itemsOf(await this.#ask(...words)) : [];
    return pairs.map(([field, value], at) => {
      const expiry = expiryOf(times[at] ?? null, 0);
      // A field that has disappeared since HSCAN gets an expiry in the past, so that the import drops it.
      return { field, value, expiresAtMs: expiry === 'missing' ? 1 : expiry };
    });
  }

  async *#stream(): Events {
    const { name } = this.#key;
    const seen = { count: 0, firstId: ZERO_ENTRY_ID };
    for await (const page of this.#ranges((start, count) => ['XRANGE', name, start, '+', 'COUNT', count])) {
      const all = page.map(([id, strings]): StreamEntry => ({ id: idOf(id), strings: strings as Uint8Array[] }));
      if (seen.count === 0) seen.firstId = all[0]?.id ?? ZERO_ENTRY_ID;
      seen.count += all.length;
      for (const entries of batchesOf(all, ({ strings }) => sizeOf(strings))) yield { kind: 'entries', entries };
    }
    // Read the stream's metadata after its entries, so that its last ID is not below that of any entry read.
    const [state, groups] = await Promise.all([this.#ask('XINFO', 'STREAM', name), this.#ask('XINFO', 'GROUPS', name)]);
    const [added, maxDeleted] = [propertyOf(state, 'entries-added'), propertyOf(state, 'max-deleted-entry-id')];
    const [lastId, isEstimated] = [idOf(propertyOf(state, 'last-generated-id')), added === undefined];
    const maxDeletedId = maxDeleted === undefined ? ZERO_ENTRY_ID : idOf(maxDeleted);
    yield {
      kind: 'stream-state',
      lastId,
      maxDeletedId,
      entriesAdded: BigInt(Number(added ?? seen.count)),
      isEstimated,
    };
    for (const group of itemsOf(groups)) {
      const lastDeliveredId = idOf(propertyOf(group, 'last-delivered-id'));
      const read = propertyOf(group, 'entries-read');
      const known = typeof read === 'number' && read >= 0 ? BigInt(read) : undefined;
      const entriesRead = isEstimated ? estimateEntriesRead(lastDeliveredId, { ...seen, lastId }) : known;
      const groupName = propertyOf(group, 'name') as Uint8Array;
      yield { kind: 'group', name: groupName, lastDeliveredId, entriesRead };
      yield* this.#consumers(groupName);
    }
  }

  async *#consumers(group: Uint8Array): Events {
    const { name } = this.#key;
    const nowMs = Date.now();
    const consumers = itemsOf(await this.#ask('XINFO', 'CONSUMERS', name, group));
    for (const consumer of consumers) {
      const seenAtMs = Math.max(0, nowMs - Number(propertyOf(consumer, 'idle')));
      yield { kind: 'consumer', name: propertyOf(consumer, 'name') as Uint8Array, seenAtMs };
    }
    // Query the whole group instead of each consumer, because entries that XNACK has released have no consumer.
    for await (const page of this.#ranges((start, count) => ['XPENDING', name, group, start, '+', count])) {
      const byOwner = new Map<string, PendingEntry[]>();
      const readAtMs = Date.now();
      for (const [id, owner, idleMs, deliveries] of page) {
        const entries = byOwner.getOrInsert(textOfReply(owner), []);
        const deliveredAtMs = Number(idleMs) < 0 ? 0 : Math.max(0, readAtMs - Number(idleMs));
        entries.push({ id: idOf(id), deliveredAtMs, deliveries: BigInt(deliveries as number | bigint) });
      }
      for (const [owner, entries] of byOwner) {
        yield { kind: 'consumer', name: Buffer.from(owner, 'latin1'), seenAtMs: nowMs };
        yield { kind: 'pending', entries };
      }
    }
  }

  /** Yields pages of rows that start with an ID. Redis 5 has no exclusive ranges, so the next ID is computed. */
  async *#ranges(request: (start: string, count: string) => readonly CommandArgument[]): AsyncGenerator<Reply[][]> {
    for (let start = '-'; ;) {
      const { count } = this.#page;
      const page = (await this.#askForPage(...request(start, String(count)))) as Reply[][];
      yield page;
      if (page.length < count) return;
      const { ms, sequence } = idOf(page.at(-1)?.[0]);
      if (ms === MAX_SEQUENCE && sequence === MAX_SEQUENCE) return;
      start = entryIdText(sequence === MAX_SEQUENCE ? { ms: ms + 1n, sequence: 0n } : { ms, sequence: sequence + 1n });
    }
  }

  async #askForPage(...words: readonly CommandArgument[]): Promise<readonly Reply[]> {
    const startBytes = this.sizeBytes;
    const reply = await this.#ask(...words);
    this.#page.observe(this.#page.count, this.sizeBytes - startBytes);
    return itemsOf(reply);
  }

  async #ask(...words: readonly CommandArgument[]): Promise<Reply> {
    const reply = await this.#connection.pipelined(words);
    const key = this.#key;
    if (reply instanceof ErrorReply) throw new KeyFailure(refusedKey(this.#connection, key, reply));
    const sizeBytes = sizeOf(reply);
    if (sizeBytes === Number.POSITIVE_INFINITY) {
      throw new KeyFailure({ kind: 'skipped', key, reason: 'too-large', detail: 'a string of more than 16 MiB' });
    }
    this.sizeBytes += sizeBytes;
    return reply;
  }
}

/** Estimates the memory of a reply. It is infinite if a string was too long to be read. */
function sizeOf(reply: Reply): number {
  if (reply === OVERSIZED_STRING_SENTINEL) return Number.POSITIVE_INFINITY;
  if (reply instanceof Uint8Array) return 16 + reply.length;
  return itemsOf(reply).reduce<number>((sum, item) => sum + sizeOf(item), 16);
}

function idOf(reply: Reply | undefined): EntryId {
  return parseEntryId(textOfReply(reply));
}

function pairsOf(items: readonly Uint8Array[]): (readonly [Uint8Array, Uint8Array])[] {
  return Array.from(
    { length: items.length >>> 1 },
    (_, at) => [items[2 * at], items[2 * at + 1]] as [Uint8Array, Uint8Array],
  );
}
