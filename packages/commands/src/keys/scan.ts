/** SCAN: returns a page of keys and the cursor of the next page. */
import { assert } from '@torc/base/assert';
import { Glob } from '@torc/base/glob';
import { COLLECTION_PAGE_VALUE_TYPE, TYPE_NAMES, type ValueType } from '@torc/base/record/value-type';
import type { KeyVisitor, KeyWalkOptions, NextScanPageStart } from '@torc/node/store/key-walk';
import type { RingPositionRange } from '@torc/wire/peer/listing-messages';
import type { KeyFilter } from '../acl/rights.ts';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { TorcLimitError } from '../errors.ts';
import { renderError, renderRejectedRequest, type ReplyRenderer } from '../render.ts';
import type { RingAccess } from '../ring-access.ts';
import { scanConsistencyLevelOf } from '../routing/levels.ts';
import type { TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { clampToSafeInteger } from '../values/int64.ts';
import { isHiddenByOwnWrite, keysCreatedByOwnWrites, SCAN_FAILED_ERROR } from './listing-overlay.ts';
import { prefersNameOrder, readWholePrefix } from './name-pages.ts';
import { positionsMatching } from './pattern-positions.ts';
import { type KeysPage, ScanPageBuilder } from './scan-page-builder.ts';
import { defineAsyncCommandHandlers } from './walk.ts';
import { keyListerForCurrentTransaction, aclReadableKeyFilter, defineWholeDatabaseHandlers } from './whole-database.ts';

interface ScanOptions {
  readonly cursor: number;
  count: number;
  glob: Glob | undefined;
  positions: RingPositionRange;
  /** The wanted type. `COLLECTION_PAGE_VALUE_TYPE` stands for an unknown type name, because no key has it. */
  type: ValueType | undefined;
  readonly isVisible: KeyFilter | undefined;
}

export const DEFAULT_KEYS_PER_SCAN_PAGE = 10;

/** The maximum number of live keys that one page examines. COUNT is only a hint, so larger values are clamped. */
export const MAX_KEYS_PER_SCAN_PAGE = 10_000;

/** A page ends after this many bytes of keys. */
const MAX_BYTES: number = 1024 * 1024;

const END: KeysPage = { cursor: 0, keys: [] };

const FORGOTTEN_CURSOR = 'ERR the scan cursor has expired, probably because the node restarted: start again';

export const scan: CommandTableRow = {
  name: 'scan',
  flags: ['readonly'],
  tips: ['nondeterministic_output', 'request_policy:special'],
  since: '2.8.0',
  summary: 'Returns a page of the keys in the database, and the cursor for the next page.',
  syntax: 'cursor:integer [MATCH pattern:pattern] [COUNT count:integer] [TYPE type]',
  scansRing: true,
  ...defineAsyncCommandHandlers((call) => scanPage(call, false)),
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
  ...defineAsyncCommandHandlers((call) => scanPage(call, true)),
};

/**
 * An exact scan covers the whole ring, and returns no key twice. Its cursors are full ones, because an older member
 * would repeat keys after a short one.
 */
async function scanPage(call: Call, isExact: boolean): Promise<ReplyRenderer> {
  const asked = parse(call);
  if (typeof asked === 'string') return renderError(asked);
  // SCAN never returns a cursor above 2^53. Treat such a cursor as the end of the scan.
  if (!Number.isSafeInteger(asked.cursor)) return render(END);
  const whole = mayReturnWholePrefix(call, asked) ? await wholePrefixReply(call, asked, isExact) : undefined;
  if (whole !== undefined) return whole;
  const builder = new ScanPageBuilder(asked.cursor, asked.count, !isExact, asked.positions.from);
  const { db, ringHost } = call;
  if (ringHost !== undefined) return scanRing(call, ringHost, asked, builder, isExact);
  if (isExact && call.server.scanCursors.isForgotten(db, builder.cursor)) return renderError(FORGOTTEN_CURSOR);
  let page: KeysPage | undefined;
  while (page === undefined) {
    const keys: Uint8Array[] = [];
    const end = await call.node.keys(db, localRange(call, asked, builder), collector(asked, keys));
    page = builder.add({ cursor: cursorAfter(call, end), keys });
  }
  return render(page);
}

/** A script must also see its own writes, and often cannot take more keys at once than it has asked for. */
function mayReturnWholePrefix(call: Call, { cursor, glob }: ScanOptions): boolean {
  if (cursor !== 0 || glob === undefined || call.origin.crossSlot !== undefined) return false;
  return prefersNameOrder(call, glob.literalPrefix());
}

async function wholePrefixReply(call: Call, asked: ScanOptions, isExact: boolean): Promise<ReplyRenderer | undefined> {
  const prefix = (asked.glob as Glob).literalPrefix();
  const scope = isExact ? undefined : call.ringHost?.scanScope?.of(call.db);
  const keys = await readWholePrefix(call, { prefix, type: asked.type, isWanted: scope });
  if (keys === undefined || 'outcome' in keys) return keys && renderRejectedRequest(keys);
  return render({ cursor: 0, keys: keys.filter((key) => isWanted(asked, key, 0, key.length)) });
}

async function scanRing(
  call: Call,
  { ring, scanScope }: RingAccess,
  asked: ScanOptions,
  builder: ScanPageBuilder,
  isExact: boolean,
): Promise<ReplyRenderer> {
  const {
    positions: { to },
    type,
  } = asked;
  const isForScript = call.origin.crossSlot !== undefined;
  const scope = isExact || isForScript ? undefined : scanScope?.of(call.db);
  const request = { bucket: call.db, level: scanConsistencyLevelOf(call), to, isWanted: scope, type, isExact };
  let page: KeysPage | undefined;
  while (page === undefined) {
    const scanned = await ring.scan({ ...request, cursor: builder.cursor, count: builder.count });
    if (scanned.outcome === 'rejected') {
      if (isForScript && scanned.code !== 'bad-cursor') throw new TorcLimitError(SCAN_FAILED_ERROR);
      return renderRejectedRequest(scanned);
    }
    page = builder.add(scanned);
  }
  const stored = page.keys.filter((key) => !isHiddenByOwnWrite(call, key, type));
  const created = page.cursor === 0 ? keysCreatedByOwnWrites(call, type) : [];
  const keys = [...stored, ...created].filter((key) => isWanted(asked, key, 0, key.length));
  return render({ cursor: page.cursor, keys });
}

function render({ cursor, keys }: KeysPage): ReplyRenderer {
  return (reply) => reply.value([String(cursor), [...keys]]);
}

function isWanted({ glob, isVisible }: ScanOptions, bytes: Uint8Array, start: number, end: number): boolean {
  return (glob === undefined || glob.matches(bytes, start, end)) && isVisible?.(bytes, start, end) !== false;
}

function* scanInTransaction(call: Call): TimeSlicedSteps {
  const { reply } = call;
  const asked = parse(call);
  if (typeof asked === 'string') return reply.error(asked);
  const builder = new ScanPageBuilder(asked.cursor, asked.count, true, asked.positions.from);
  let page = Number.isSafeInteger(asked.cursor) ? undefined : END;
  while (page === undefined) {
    const keys: Uint8Array[] = [];
    const end = yield* keyListerForCurrentTransaction(call).list(
      localRange(call, asked, builder),
      collector(asked, keys),
    );
    page = builder.add({ cursor: cursorAfter(call, end), keys });
  }
  render(page)(reply);
}

function localRange(
  { db, server }: Call,
  { positions }: ScanOptions,
  { cursor, count }: ScanPageBuilder,
): KeyWalkOptions {
  const start = server.scanCursors.start(db, cursor);
  assert(start !== undefined, 'a cursor below 2^53 has a position');
  // The cursor of a scan with another pattern may lie beyond the positions of this one.
  return { from: start.position, to: Math.max(positions.to, start.position), afterKey: start.behind, maxKeys: count };
}

/** Returns a visitor that adds copies of the wanted keys to `keys`. */
function collector(asked: ScanOptions, keys: Uint8Array[]): KeyVisitor {
  let foundBytes = 0;
  return ({ bytes, start, end }, type) => {
    if ((asked.type ?? type) !== type || !isWanted(asked, bytes, start, end)) return false;
    keys.push(bytes.slice(start, end));
    foundBytes += end - start;
    return foundBytes >= MAX_BYTES;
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
  if (cursor === undefined) return 'ERR invalid cursor';
  const asked: ScanOptions = {
    cursor,
    count: DEFAULT_KEYS_PER_SCAN_PAGE,
    glob: undefined,
    positions: positionsMatching(undefined),
    type: undefined,
    isVisible: aclReadableKeyFilter(call),
  };
  for (let at = 2; at < args.count; at += 2) {
    if (at + 1 >= args.count) return SYNTAX_ERROR;
    if (call.isWord(at, 'count')) {
      const count = call.int64(at + 1);
      if (count === undefined) return NOT_AN_INTEGER;
      if (count < 1) return SYNTAX_ERROR;
      asked.count = Math.min(MAX_KEYS_PER_SCAN_PAGE, clampToSafeInteger(count));
    } else if (call.isWord(at, 'match')) {
      const glob = new Glob(args.bytes.slice(args.starts[at + 1], args.ends[at + 1]));
      asked.glob = glob.isAll ? undefined : glob;
      asked.positions = positionsMatching(glob);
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
  const text = call.text(arg);
  if (!/^[+-]?\d{1,20}$/.test(text)) return undefined;
  const cursor = BigInt(text.replace('+', ''));
  return cursor >= 1n << 64n || cursor <= -(1n << 64n) ? undefined : Number(BigInt.asUintN(64, cursor));
}
