/**
 * Compares the source's keys with the target, a batch at a time. A collection is equal if the target has each of its
 * elements, and no more elements than that. Keys and fields that expire meanwhile are not compared.
 */
import { entryIdText } from '@torc/rdb/entry-id';
import type {
  CollectionItemsEvent,
  CollectionType,
  ConsumerGroupState,
  HashField,
  PendingEntry,
  StreamEntry,
  StreamState,
} from '@torc/rdb/events';
import type { Reply } from '@torc/wire/resp/reply';
import { functionLibraryLabel } from './import-text.ts';
import type { KeyToImport, KeySink, BackpressurePromise } from './key-sink.ts';
import { itemsOf, propertyOf } from './reply-fields.ts';
import type { ImportTally } from './tally.ts';
import type { CommandArgument } from './target/command-buffer.ts';
import { RequestPipeline } from './target/request-pipeline.ts';
import type { ImportTarget } from './target/target.ts';

/** One read, and the test of its reply. */
interface Probe {
  readonly key: KeyToImport;
  /** Describes the difference if the test fails. The test may change it. */
  readonly problem: string;
  readonly matches: (reply: Reply) => boolean;
}

/** A key that the target should have. */
interface ExpectedKey {
  /** The time at which a hash loses its last field, and disappears. Undefined for other types. */
  lastFieldExpiryMs: number | undefined;
}

/** The totals over all consumer groups of a stream. */
interface GroupTotals {
  groups: number;
  consumers: number;
  pending: number;
}

const LENGTH_COMMANDS: Readonly<Record<Exclude<CollectionType, 'json'>, string>> = {
  list: 'LLEN',
  set: 'SCARD',
  zset: 'ZCARD',
  hash: 'HLEN',
  stream: 'XLEN',
};

/** Allows for the clocks of the target, and for Redis 6, which replicates expiries as durations. */
const EXPIRY_TOLERANCE_MS = 1000;
/** The memory of the two byte arrays for an element, the expected one and the reply, apart from their content. */
const ITEM_BYTES = 256;
const NO_EXPIRY = -1;
const NO_KEY = -2;

export class KeyVerifier implements KeySink {
  readonly #target: ImportTarget;
  readonly #tally: ImportTally;
  readonly #pipeline: RequestPipeline<Probe>;
  /** The number of source keys in each database, including keys that differ in the target. */
  readonly keyCounts: Map<number, number> = new Map();
  /** The state of the current collection. */
  #length = 0;
  #firstFieldExpiryMs = Number.POSITIVE_INFINITY;
  /** Undefined until the collection has content. */
  #expected: ExpectedKey | undefined;
  #stream: StreamState | undefined;
  #group: CommandArgument = '';
  #consumer: CommandArgument = '';
  #groupTotals: GroupTotals = { groups: 0, consumers: 0, pending: 0 };
  #chargedBytes = 0;
  #unchargedItems = 0;

  constructor(target: ImportTarget, tally: ImportTally) {
    this.#target = target;
    this.#tally = tally;
    this.#pipeline = new RequestPipeline(target, {
      settle(probe, reply, [error]) {
        const { key, matches } = probe;
        if ((error === undefined && matches(reply)) || hasPassed(key.expiresAtMs)) return;
        const cause = error?.code === 'WRONGTYPE' ? `the target's key is not a ${key.type}` : error?.text;
        tally.fail(key, `differs: ${cause ?? probe.problem}`);
      },
    });
  }

  openDatabase(db: number): Promise<void> {
    return this.#target.open(db);
  }

  async library(code: Uint8Array): Promise<void> {
    if (await this.#target.hasLibrary(code)) return;
    this.#tally.libraries -= 1;
    this.#tally.report(undefined, `the library ${functionLibraryLabel(code)} differs, or the target lacks it`);
  }

  string(key: KeyToImport, value: Uint8Array): BackpressurePromise {
    this.#reset();
    this.#expectKey(key);
    this.#probe(key, 'the value', ['GET', key.name], (reply) => isEqual(reply, value));
    return this.end(key);
  }

  begin(): BackpressurePromise {
    this.#reset();
    return undefined;
  }

  #reset(): void {
    this.#length = 0;
    this.#firstFieldExpiryMs = Number.POSITIVE_INFINITY;
    this.#chargedBytes = 0;
    this.#expected = undefined;
    this.#groupTotals = { groups: 0, consumers: 0, pending: 0 };
  }

  content(key: KeyToImport, event: CollectionItemsEvent): BackpressurePromise {
    const { name } = key;
    // A collection without content is not imported, so only its first content shows that the target must have it.
    this.#expected ??= this.#expectKey(key);
    this.#unchargedItems = itemCountOf(event);
    if (event.kind === 'elements') this.#elements(key, event.elements);
    else if (event.kind === 'fields') this.#fields(key, event.fields, this.#expected);
    else if (event.kind === 'entries') this.#entries(key, event.entries);
    else if (event.kind === 'pending') for (const entry of event.entries) this.#pending(key, entry);
    else if (event.kind === 'document') {
      this.#probe(key, 'the document', ['JSON.GET', name], (reply) => isEqual(reply, event.bytes));
    } else if (event.kind === 'consumer') {
      this.#consumer = event.name;
      this.#groupTotals.consumers += 1;
    } else if (event.kind === 'scores') {
      const { members } = event;
      this.#length += members.length;
      this.#probe(key, 'a member or its score', ['ZMSCORE', name, ...members.map(({ member }) => member)], (reply) =>
        members.every(({ score }, at) => scoreOf(itemsOf(reply)[at]) === score),
      );
    } else if (event.kind === 'stream-state') this.#streamState(key, event);
    else this.#groupState(key, event);
    return this.#pipeline.pace();
  }

  end(key: KeyToImport): BackpressurePromise {
    if (key.type !== 'string' && key.type !== 'json') {
      const [length, expiryMs] = [this.#length, this.#firstFieldExpiryMs];
      const matches = (reply: Reply): boolean => reply === length || (Number(reply) < length && hasPassed(expiryMs));
      this.#probe(key, 'the number of elements', [LENGTH_COMMANDS[key.type], key.name], matches);
    }
    if (key.type === 'stream') this.#expectNoOtherGroups(key, this.#groupTotals);
    return this.#pipeline.pace();
  }

  abort(): BackpressurePromise {
    return this.#pipeline.pace();
  }

  drain(): Promise<void> {
    return this.#pipeline.drain();
  }

  /** Checks the key's existence and expiry in the target with a single command. */
  #expectKey(key: KeyToImport): ExpectedKey {
    const expected: ExpectedKey = { lastFieldExpiryMs: undefined };
    this.keyCounts.set(key.db, (this.keyCounts.get(key.db) ?? 0) + 1);
    const probe = {
      key,
      problem: 'the expiry',
      matches(reply: Reply): boolean {
        if (reply !== NO_KEY) return isSameExpiry(reply, key.expiresAtMs);
        probe.problem = 'the target lacks the key';
        return hasPassed(expected.lastFieldExpiryMs);
      },
    };
    this.#pipeline.open(probe, key.db, key.name).command('PEXPIRETIME', key.name);
    this.#pipeline.close();
    return expected;
  }

  #elements(key: KeyToImport, elements: readonly Uint8Array[]): void {
    const first = this.#length;
    this.#length += elements.length;
    if (key.type === 'list') {
      const words = ['LRANGE', key.name, String(first), String(this.#length - 1)];
      this.#probe(key, 'an element', words, (reply) => isEqual(reply, elements));
    } else {
      const words = ['SMISMEMBER', key.name, ...elements];
      this.#probe(key, 'a member', words, (reply) => itemsOf(reply).every((isMember) => isMember === 1));
    }
  }

  #fields(key: KeyToImport, fields: readonly HashField[], expected: ExpectedKey): void {
    this.#length += fields.length;
    for (const { expiresAtMs = Number.POSITIVE_INFINITY } of fields) {
      this.#firstFieldExpiryMs = Math.min(this.#firstFieldExpiryMs, expiresAtMs);
      expected.lastFieldExpiryMs = Math.max(expected.lastFieldExpiryMs ?? 0, expiresAtMs);
    }
    const names = fields.map(({ field }) => field);
    const each = (test: (field: HashField, item: Reply | undefined) => boolean) => (reply: Reply) =>
      fields.every((field, at) => test(field, itemsOf(reply)[at]) || hasPassed(field.expiresAtMs));
    const hasValues = each(({ value }, item) => isEqual(item, value));
    const hasExpiries = each(({ expiresAtMs }, item) => isSameExpiry(item, expiresAtMs));
    this.#probe(key, 'a field or its value', ['HMGET', key.name, ...names], hasValues);
    const words = ['HPEXPIRETIME', key.name, 'FIELDS', String(names.length), ...names];
    this.#probe(key, "a field's expiry", words, hasExpiries);
  }

  #entries(key: KeyToImport, entries: readonly StreamEntry[]): void {
    this.#length += entries.length;
    const expected = entries.map(({ id, strings }) => [entryIdText(id), strings] as const);
    const words = ['XRANGE', key.name, expected[0]?.[0] ?? '-', '+', 'COUNT', String(entries.length)];
    this.#probe(key, 'an entry', words, (reply) => isEqual(reply, expected));
  }

  #streamState(key: KeyToImport, state: StreamState): void {
    this.#stream = state;
    const matches = (reply: Reply): boolean =>
      isEqual(propertyOf(reply, 'last-generated-id'), entryIdText(state.lastId)) &&
      (state.isEstimated === true || Number(propertyOf(reply, 'entries-added')) === Number(state.entriesAdded));
    this.#probe(key, 'the last ID, or the number of added entries', ['XINFO', 'STREAM', key.name], matches);
  }

  #groupState(key: KeyToImport, state: ConsumerGroupState): void {
    const stream = this.#stream;
    this.#group = state.name;
    this.#groupTotals.groups += 1;
    const isThisGroup = (group: Reply): boolean =>
      isEqual(propertyOf(group, 'name'), state.name) &&
      isEqual(propertyOf(group, 'last-delivered-id'), entryIdText(state.lastDeliveredId)) &&
      (stream === undefined || hasSameLag(group, state, stream));
    const matches = (reply: Reply): boolean => itemsOf(reply).some(isThisGroup);
    this.#probe(key, 'a consumer group, or its lag', ['XINFO', 'GROUPS', key.name], matches);
  }

  #pending(key: KeyToImport, { id, deliveries }: PendingEntry): void {
    this.#groupTotals.pending += 1;
    const words = ['XPENDING', key.name, this.#group, entryIdText(id), entryIdText(id), '1', this.#consumer];
    const matches = (reply: Reply): boolean => Number(itemsOf(itemsOf(reply)[0])[3]) === Number(deliveries);
    this.#probe(key, 'a pending entry', words, matches);
  }

  /** The target may have fewer consumers, because Redis does not replicate every consumer that has read nothing. */
  #expectNoOtherGroups(key: KeyToImport, totals: GroupTotals): void {
    const matches = (reply: Reply): boolean => {
      const groups = itemsOf(reply);
      const sumOf = (name: string): number =>
        groups.reduce<number>((sum, group) => sum + Number(propertyOf(group, name)), 0);
      return (
        groups.length <= totals.groups && sumOf('consumers') <= totals.consumers && sumOf('pending') <= totals.pending
      );
    };
    this.#probe(
      key,
      'the target has more groups, consumers or pending entries',
      ['XINFO', 'GROUPS', key.name],
      matches,
    );
  }

  #probe(
    key: KeyToImport,
    problem: string,
    [name = '', ...args]: readonly CommandArgument[],
    matches: Probe['matches'],
  ): void {
    this.#pipeline.open({ key, problem, matches }, key.db, key.name).command(name, ...args);
    // The content that was read since the last probe stays in memory until this one is answered.
    this.#pipeline.close(key.sizeBytes - this.#chargedBytes + ITEM_BYTES * this.#unchargedItems);
    this.#unchargedItems = 0;
    this.#chargedBytes = key.sizeBytes;
  }
}

/**
 * Compares a group's `entries-read` with the target. If the source has no counters, their estimates exclude trimmed
 * entries, so only the lag is compared, and only if both sides know it.
 */
function hasSameLag(group: Reply, { entriesRead }: ConsumerGroupState, stream: StreamState): boolean {
  const [read, lag] = [propertyOf(group, 'entries-read'), propertyOf(group, 'lag')];
  if (entriesRead === undefined) return read === null || stream.isEstimated === true;
  if (stream.isEstimated === true) return lag === null || Number(lag) === Number(stream.entriesAdded - entriesRead);
  // Torc caps `entries-read` at the number of entries added.
  return read !== null && Number(read) === Math.min(Number(entriesRead), Number(stream.entriesAdded));
}

function itemCountOf(event: CollectionItemsEvent): number {
  switch (event.kind) {
    case 'elements':
      return event.elements.length;
    case 'document':
      return 1;
    case 'fields':
      return 2 * event.fields.length;
    case 'scores':
      return 2 * event.members.length;
    case 'entries':
      return event.entries.reduce((sum, { strings }) => sum + 2 + strings.length, 0);
    default:
      return 0;
  }
}

type Expected = CommandArgument | readonly Expected[];

function isEqual(reply: Reply | undefined, expected: Expected): boolean {
  if (typeof expected === 'string') return isEqual(reply, Buffer.from(expected));
  if (expected instanceof Uint8Array) return reply instanceof Uint8Array && Buffer.compare(reply, expected) === 0;
  const items = itemsOf(reply);
  return items.length === expected.length && expected.every((item, at) => isEqual(items[at], item));
}

function scoreOf(reply: Reply | undefined): number {
  return reply instanceof Uint8Array ? Number(Buffer.from(reply).toString().replace('inf', 'Infinity')) : Number.NaN;
}

function isSameExpiry(reply: Reply | undefined, expiresAtMs: number | undefined): boolean {
  return expiresAtMs === undefined ? reply === NO_EXPIRY : Math.abs(Number(reply) - expiresAtMs) <= EXPIRY_TOLERANCE_MS;
}

function hasPassed(expiresAtMs: number | undefined): boolean {
  return expiresAtMs !== undefined && expiresAtMs <= Date.now() + EXPIRY_TOLERANCE_MS;
}
