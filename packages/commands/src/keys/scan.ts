/** SCAN: returns a page of keys and the cursor of the next page. */
import { assert } from '@torc/base/assert';
import { type EagerSteps, waitFor } from '@torc/base/eager';
import { Glob } from '@torc/base/glob';
import { COLLECTION_PAGE_VALUE_TYPE, TYPE_NAMES, type ValueType } from '@torc/base/record/value-type';
import { copyToSlab } from '@torc/base/slab';
import type { KeyVisitor, KeyWalkOptions, NextScanPageStart } from '@torc/node/store/key-walk';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { KeyFilter } from '../acl/rights.ts';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import { renderError, renderRejectedRequest, type ReplyRenderer } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { scanConsistencyLevelOf } from '../routing/levels.ts';
import { interruptionOfWalk, MAX_RING_POSITION, MAX_WALK_MS } from '../routing/ring-listing.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { clampToSafeInteger } from '../values/int64.ts';
import { isHiddenByOwnWrite, keysCreatedByOwnWrites, SCAN_FAILED_ERROR } from './listing-overlay.ts';
import { prefersNameOrder, readWholePrefix } from './name-pages.ts';
import { positionsMatching } from './pattern-positions.ts';
import { type KeysPage, ScanPageBuilder, type ScanPageOptions } from './scan-page-builder.ts';
import { defineEagerCommandHandlers } from './walk.ts';
import { keyListerForCurrentTransaction, aclReadableKeyFilter, defineWholeDatabaseHandlers } from './whole-database.ts';

interface ScanOptions {
  readonly cursor: number;
  count: number;
  glob: Glob | undefined;
  /** The position of the hash tag with which the pattern begins. */
  tag: number | undefined;
  /** The wanted type. `COLLECTION_PAGE_VALUE_TYPE` stands for an unknown type name, because no key has it. */
  type: ValueType | undefined;
  readonly isVisible: KeyFilter | undefined;
}

export const DEFAULT_KEYS_PER_SCAN_PAGE = 10;

/** A read ends after this many bytes of keys. */
const MAX_READ_BYTES: number = 1024 * 1024;

/** The round trip for a page takes about as long as reading this many keys. */
const PAGE_COST_KEYS = 100;

const END: KeysPage = { cursor: 0, keys: [] };

const INVALID_CURSOR = 'ERR invalid cursor';
const FORGOTTEN_CURSOR = 'ERR the scan cursor has expired, probably because the node restarted: start again';

export const scan: CommandTableRow = {
  name: 'scan',
  flags: ['readonly'],
  tips: ['nondeterministic_output', 'request_policy:special'],
  since: '2.8.0',
  summary: 'Returns a page of the keys in the database, and the cursor for the next page.',
  syntax: 'cursor:integer [MATCH pattern:pattern] [COUNT count:integer] [TYPE type]',
  scansRing: true,
  ...defineEagerCommandHandlers((call) => scanPage(call, false)),
  ...defineWholeDatabaseHandlers(scanInTransaction),
};

export const torcScan: CommandTableRow = {
  ...scan,
  name: 'torc.scan',
  coversDatabase: false,
  scansRing: false,
  tips: ['nondeterministic_output'],
  since: '0.2.0',
  summary: 'Like SCAN, but covers the whole ring even with `--key-scope node`, and fails rather than repeat a key.',
  ...defineEagerCommandHandlers((call) => scanPage(call, true)),
};

/**
 * An exact scan covers the whole ring, and returns no key twice. Its cursors are full ones, because a member of
 * release 0.6 would repeat keys after a relative one.
 */
function* scanPage(call: Call, isExact: boolean): EagerSteps<ReplyRenderer> {
  const asked = parse(call);
  if (typeof asked === 'string') return renderError(asked);
  // No page has a cursor above 2^53. Redis accepts one, so SCAN treats it as the end.
  if (!Number.isSafeInteger(asked.cursor)) return isExact ? renderError(INVALID_CURSOR) : render(END);
  const { db, ringHost } = call;
  const reply = new ScanReply(call, asked, { mayBeShort: !isExact, isLocal: ringHost === undefined });
  const { builder } = reply;
  const ordered = mayUseNameOrder(call, asked, builder)
    ? yield* waitFor(pageOfPrefix(call, asked, builder, isExact))
    : undefined;
  if (ordered !== undefined) return ordered;
  if (ringHost !== undefined) return yield* waitFor(scanRing(call, ringHost, asked, reply, isExact));
  if (isExact && call.server.scanCursors.isForgotten(db, builder.cursor)) return renderError(FORGOTTEN_CURSOR);
  for (;;) {
    const read = new LocalRead(asked);
    const end = yield* waitFor(call.node.keys(db, localRange(call, asked, builder), read.visit));
    const examined = call.session.closing ? Infinity : read.examined;
    const page = builder.add({ cursor: cursorAfter(call, end), keys: read.keys }, examined);
    if (page !== undefined) return reply.endingWith(page);
  }
}

/** A script must also see its own writes. */
function mayUseNameOrder(call: Call, { cursor, glob, tag }: ScanOptions, builder: ScanPageBuilder): boolean {
  if (glob === undefined || call.origin.crossSlot !== undefined) return false;
  if (cursor === 0) return prefersNameOrder(call, glob.literalPrefix());
  const hasIndex = tag === undefined && builder.isAtGroup && call.node.engine.parts.keyIndex.has(call.db);
  return hasIndex && prefersNameOrder(call, glob.literalPrefix());
}

/**
 * Resolves to `undefined` if a scan is needed, or is cheaper. A cursor is a position, so each page reads the whole
 * prefix. All pages of P keys then cost P * P / COUNT, and those of a scan `PAGE_COST_KEYS` and COUNT each.
 */
async function pageOfPrefix(
  call: Call,
  asked: ScanOptions,
  builder: ScanPageBuilder,
  isExact: boolean,
): Promise<ReplyRenderer | undefined> {
  const { count, glob, tag, type } = asked;
  const breakEven = tag === undefined ? Math.sqrt(call.node.engine.keyCount(call.db) * (count + PAGE_COST_KEYS)) : 0;
  const isInScope = isExact ? undefined : call.ringHost?.scanScope?.of(call.db);
  const listing = { prefix: (glob as Glob).literalPrefix(), type, isWanted: isInScope };
  const all = await readWholePrefix(call, listing, Math.ceil(Math.max(count, PAGE_COST_KEYS, breakEven)));
  if (all === undefined || 'outcome' in all) return all && renderRejectedRequest(all);
  const keys = all.filter((key) => isWanted(asked, key, 0, key.length));
  if (tag !== undefined) return keys.length <= count ? render({ cursor: 0, keys }) : undefined;
  const page = builder.takeFrom(keys);
  return page && render(page);
}

async function scanRing(
  call: Call,
  { ring, scanScope }: RingAccess,
  asked: ScanOptions,
  reply: ScanReply,
  isExact: boolean,
): Promise<ReplyRenderer> {
  const { builder } = reply;
  const { tag: to, type } = asked;
  const isForScript = call.origin.crossSlot !== undefined;
  const scope = isExact || isForScript ? undefined : scanScope?.of(call.db);
  const request = { bucket: call.db, level: scanConsistencyLevelOf(call), to, isWanted: scope, type, isExact };
  const isListed = (key: Uint8Array): boolean => isWanted(asked, key, 0, key.length);
  for (const endMs = ring.monotonicMs() + MAX_WALK_MS; ;) {
    const scanned = await ring.scan({ ...request, cursor: builder.cursor, count: builder.count });
    if (scanned.outcome === 'rejected') {
      if (isForScript && scanned.code !== 'bad-cursor') throw new TorcLimitError(SCAN_FAILED_ERROR);
      return renderRejectedRequest(scanned);
    }
    const keys = scanned.keys.filter((key) => isListed(key) && !isHiddenByOwnWrite(call, key, type));
    const mustEnd = scanned.failure !== undefined || interruptionOfWalk(call, ring, endMs) !== undefined;
    const page = builder.add({ cursor: scanned.cursor, keys }, mustEnd ? Infinity : scanned.keys.length);
    if (page === undefined) continue;
    const created = page.cursor === 0 ? keysCreatedByOwnWrites(call, type).filter(isListed) : [];
    return reply.endingWith({ cursor: page.cursor, keys: page.keys.concat(created) });
  }
}

/** The keys of all reads but the last are encoded as they are found, so that the last turn only copies bytes. */
class ScanReply {
  readonly builder: ScanPageBuilder;
  readonly #maxKeys: number;
  #roomBytes: number;
  #encoded: ReplyBuffer | undefined;
  #count = 0;

  constructor({ node, keyspace, session }: Call, { cursor, count, tag }: ScanOptions, options: ScanPageOptions) {
    this.builder = new ScanPageBuilder(cursor, count, { ...options, tag, accept: (keys) => this.#accept(keys) });
    this.#maxKeys = node.limits.listedKeys;
    // The reply of a transaction or script may have to fit into a message between nodes.
    this.#roomBytes = node.limits.listedKeyBytes / (keyspace.isAtomic || session.isScript ? 2 : 1);
  }

  endingWith(page: KeysPage): ReplyRenderer {
    const encoded = this.#encoded;
    if (encoded === undefined) return render(page);
    for (const key of page.keys) encoded.bulk(key, 0, key.length);
    const whole = new ReplyBuffer();
    whole.array(2);
    whole.text(String(page.cursor));
    whole.array(this.#count + page.keys.length);
    whole.append(encoded);
    return (reply) => {
      reply.reserveValues(whole.end);
      reply.append(whole);
    };
  }

  #accept(keys: readonly Uint8Array[]): boolean {
    for (const key of keys) this.#roomBytes -= key.length;
    if (this.#roomBytes <= 0 || this.#count + keys.length >= this.#maxKeys) return false;
    for (const key of keys) (this.#encoded ??= new ReplyBuffer()).bulk(key, 0, key.length);
    this.#count += keys.length;
    return true;
  }
}

function render({ cursor, keys }: KeysPage): ReplyRenderer {
  return (reply) => {
    reply.array(2);
    reply.text(String(cursor));
    reply.array(keys.length);
    for (const key of keys) reply.bulk(key, 0, key.length);
  };
}

function isWanted({ glob, isVisible }: ScanOptions, bytes: Uint8Array, start: number, end: number): boolean {
  return (glob === undefined || glob.matches(bytes, start, end)) && isVisible?.(bytes, start, end) !== false;
}

function* scanInTransaction(call: Call): TimeSlicedSteps {
  const asked = parse(call);
  if (typeof asked === 'string') return call.reply.error(asked);
  if (!Number.isSafeInteger(asked.cursor)) return render(END)(call.reply);
  const reply = new ScanReply(call, asked, { mayBeShort: true, isLocal: true });
  for (const { builder } = reply; ; yield) {
    const read = new LocalRead(asked);
    const end = yield* keyListerForCurrentTransaction(call).list(localRange(call, asked, builder), read.visit);
    const page = builder.add({ cursor: cursorAfter(call, end), keys: read.keys }, read.examined);
    if (page !== undefined) return reply.endingWith(page)(call.reply);
  }
}

function localRange(
  { db, server }: Call,
  { tag = MAX_RING_POSITION }: ScanOptions,
  { cursor, count }: ScanPageBuilder,
): KeyWalkOptions {
  const start = server.scanCursors.start(db, cursor);
  assert(start !== undefined, 'a cursor below 2^53 has a position');
  // The cursor of a scan with another pattern may lie beyond the positions of this one.
  return { from: start.position, to: Math.max(tag, start.position), afterKey: start.behind, maxKeys: count };
}

/** Collects copies of the wanted keys of one read. */
class LocalRead {
  readonly keys: Uint8Array[] = [];
  examined = 0;
  readonly #asked: ScanOptions;
  #bytes = 0;

  constructor(asked: ScanOptions) {
    this.#asked = asked;
  }

  readonly visit: KeyVisitor = ({ bytes, start, end }, type) => {
    this.examined += 1;
    if ((this.#asked.type ?? type) !== type || !isWanted(this.#asked, bytes, start, end)) return false;
    this.keys.push(copyToSlab(bytes, start, end));
    return (this.#bytes += end - start) >= MAX_READ_BYTES;
  };
}

function cursorAfter({ db, server: { scanCursors } }: Call, end: NextScanPageStart): number {
  if (end === undefined) return 0;
  return 'place' in end ? scanCursors.atPlace(db, end.place) : scanCursors.atPosition(end.nextPosition);
}

/** Parses the arguments. A string result is an error reply. */
function parse(call: Call): ScanOptions | string {
  const { args } = call;
  const cursor = parseCursorArg(call, 1);
  if (cursor === undefined) return INVALID_CURSOR;
  const asked: ScanOptions = {
    cursor,
    count: DEFAULT_KEYS_PER_SCAN_PAGE,
    glob: undefined,
    tag: undefined,
    type: undefined,
    isVisible: aclReadableKeyFilter(call),
  };
  for (let at = 2; at < args.count; at += 2) {
    if (at + 1 >= args.count) return SYNTAX_ERROR;
    if (call.isWord(at, 'count')) {
      const count = call.int64(at + 1);
      if (count === undefined) return NOT_AN_INTEGER;
      if (count < 1) return SYNTAX_ERROR;
      asked.count = clampToSafeInteger(count);
    } else if (call.isWord(at, 'match')) {
      const glob = new Glob(args.bytes.slice(args.starts[at + 1], args.ends[at + 1]));
      asked.glob = glob.isAll ? undefined : glob;
      const { from, to } = positionsMatching(glob);
      asked.tag = from === to ? from : undefined;
    } else if (call.isWord(at, 'type')) {
      asked.type = valueTypeArg(call, at + 1) ?? COLLECTION_PAGE_VALUE_TYPE;
    } else return SYNTAX_ERROR;
  }
  return asked;
}

export function valueTypeArg(call: Call, arg: number): ValueType | undefined {
  const type = TYPE_NAMES.findIndex((name) => call.isWord(arg, name));
  return type < 0 ? undefined : (type as ValueType);
}

/** As in Redis, any 64-bit number is accepted. */
export function parseCursorArg(call: Call, arg: number): number | undefined {
  const usual = call.int64(arg);
  if (typeof usual === 'number' && usual >= 0) return usual;
  const text = call.text(arg);
  if (!/^[+-]?\d{1,20}$/.test(text)) return undefined;
  const cursor = BigInt(text.replace('+', ''));
  return cursor >= 1n << 64n || cursor <= -(1n << 64n) ? undefined : Number(BigInt.asUintN(64, cursor));
}
