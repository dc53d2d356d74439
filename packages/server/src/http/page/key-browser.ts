/** Lists keys and reads values one page at a time, with ordinary commands, so that the user's rights apply. */
import { Glob } from '@torc/base/glob';
import { keyLengthThroughHashTag } from '@torc/base/position';
import type { CompiledAclRights } from '@torc/commands/acl/rights';
import type { KeyMetadata, KeyListPage, KeyListQuery, KeyContentsPage, KeyContentsQuery } from '@torc/dashboard/model';
import type { Reply } from '@torc/wire/resp/reply';
import { parseOptionallyQuotedBytes, formatBytesQuotedIfNeeded, printableValue, decodeUtf8 } from '../../bytes-text.ts';
import { HttpError } from '../http-error.ts';
import type { RequestCommandRunner } from '../request-command-runner.ts';

const PAGE_KEYS = 25;
const PAGE_ELEMENTS = 50;
const STRING_BYTES = 16 * 1024;
const ELEMENT_BYTES = 512;
const ENTRY_FIELDS = 32;

/** A search for rare keys doubles its COUNT in each round, and returns its cursor after this many. */
const SCAN_ROUNDS = 8;

/** PTTL's reply for a key that does not exist. */
const MISSING_TTL = -2;

type Run = (...args: (string | Uint8Array)[]) => Promise<Reply>;
type Keys = Pick<KeyListPage, 'cursor'> & { readonly keys: readonly Uint8Array[] };
type Rows = Pick<KeyContentsPage, 'rows' | 'cursor'>;

interface TypeReader {
  readonly lengthCommand: string;
  readonly columns: readonly string[];
  read(run: Run, key: Uint8Array, cursor: string | null, length: number): Promise<Rows>;
}

/** By the names that TYPE returns. */
const READERS: Readonly<Record<string, TypeReader>> = {
  string: { lengthCommand: 'STRLEN', columns: [], read: readString },
  hash: { lengthCommand: 'HLEN', columns: ['Field', 'Value'], read: byCursor('HSCAN', 2) },
  set: { lengthCommand: 'SCARD', columns: ['Member'], read: byCursor('SSCAN', 1) },
  list: { lengthCommand: 'LLEN', columns: ['Index', 'Element'], read: byRank('LRANGE') },
  zset: { lengthCommand: 'ZCARD', columns: ['Rank', 'Member', 'Score'], read: byRank('ZRANGE', 'WITHSCORES') },
  stream: { lengthCommand: 'XLEN', columns: ['ID', 'Fields'], read: readStream },
  'ReJSON-RL': { lengthCommand: 'JSON.DEBUG MEMORY', columns: [], read: readDocument },
};

export async function scanPageOfKeys(
  caller: RequestCommandRunner,
  rights: CompiledAclRights,
  query: KeyListQuery,
  hasIndex: boolean,
): Promise<KeyListPage> {
  const glob = new Glob(patternOf(query));
  const prefix = glob.literalPrefix();
  const isOrdered = hasIndex || keyLengthThroughHashTag(prefix, 0, prefix.length) > 0;
  const mayList = rights.allows('torc.range') && rights.readsPrefix(query.db, prefix);
  // The cursor of a scan is a number.
  const listsInOrder = query.cursor === null ? isOrdered && mayList : !/^\d+$/.test(query.cursor);
  // Another member may have no index.
  const refused = (error: unknown): undefined => {
    if (!(error instanceof HttpError) || query.cursor !== null) throw error;
  };
  const ordered = listsInOrder ? await keysInOrder(caller, query, glob).catch(refused) : undefined;
  const { keys, cursor } = ordered ?? (await scannedKeys(caller, rights, query));
  const facts = await factsOf(caller, rights, query.db, keys);
  return { keys: facts.filter((one) => one.type !== 'none' && one.ttlMs !== MISSING_TTL), cursor };
}

function patternOf({ pattern, isPrefix }: KeyListQuery): Uint8Array {
  const bytes = Buffer.from(parseOptionallyQuotedBytes(pattern));
  if (!isPrefix && pattern !== '') return bytes;
  return Buffer.from(`${bytes.toString('latin1').replaceAll(/[*?[\]\\]/g, '\\$&')}*`, 'latin1');
}

async function keysInOrder(
  caller: RequestCommandRunner,
  { db, type, cursor }: KeyListQuery,
  glob: Glob,
): Promise<Keys> {
  const keys: Uint8Array[] = [];
  let next: Uint8Array | null = parseOptionallyQuotedBytes(cursor ?? '-');
  for (let round = 0; round < SCAN_ROUNDS && keys.length < PAGE_KEYS && next !== null; round += 1) {
    const filter = type === null ? [] : ['TYPE', type];
    const options = ['MIN', next, 'COUNT', String(PAGE_KEYS * 2 ** round), ...filter, 'NOWAIT'];
    const reply = await caller.run(['TORC.RANGE', glob.literalPrefix(), ...options], { db });
    const [after, found] = reply as [Uint8Array | null, Uint8Array[]];
    keys.push(...found.filter((key) => glob.isAll || glob.matches(key, 0, key.length)));
    next = after;
  }
  return { keys, cursor: next && formatBytesQuotedIfNeeded(next) };
}

async function scannedKeys(
  caller: RequestCommandRunner,
  rights: CompiledAclRights,
  query: KeyListQuery,
): Promise<Keys> {
  const { db, type, cursor } = query;
  // Unlike SCAN, TORC.SCAN covers the whole ring with any `--key-scope`.
  const command = rights.allows('torc.scan') ? 'TORC.SCAN' : 'SCAN';
  const filter = ['MATCH', patternOf(query), ...(type === null ? [] : ['TYPE', type])];
  const keys: Uint8Array[] = [];
  let next = cursor ?? '0';
  for (let round = 0; round < SCAN_ROUNDS && keys.length < PAGE_KEYS; round += 1) {
    const reply = await caller.run([command, next, 'COUNT', String(PAGE_KEYS * 2 ** round), ...filter], { db });
    const [after, found] = reply as [Uint8Array, Uint8Array[]];
    keys.push(...found);
    next = formatBytesQuotedIfNeeded(after);
    if (next === '0') break;
  }
  return { keys: keys.sort((a, b) => Buffer.compare(a, b)), cursor: next === '0' ? null : next };
}

export async function readPageOfKeyValue(
  caller: RequestCommandRunner,
  rights: CompiledAclRights,
  { db, key: name, cursor }: KeyContentsQuery,
): Promise<KeyContentsPage> {
  const key = parseOptionallyQuotedBytes(name);
  const run: Run = (...args) => caller.run(args, { db });
  const type = (await run('TYPE', key)) as string;
  const [facts] = (await factsOf(caller, rights, db, [key])) as [KeyMetadata];
  const reader = READERS[type];
  if (reader === undefined || facts.ttlMs === MISSING_TTL) {
    return { ...facts, type: 'none', length: 0, columns: [], rows: [], cursor: null };
  }
  const length = Number(await run(...reader.lengthCommand.split(' '), key));
  // A cursor names its type, because the key may have been replaced since the previous page.
  const position = cursor?.startsWith(`${type} `) === true ? cursor.slice(type.length + 1) : null;
  const { rows, cursor: next } = await reader.read(run, key, position, length);
  return { ...facts, type, length, columns: reader.columns, rows, cursor: next && `${type} ${next}` };
}

async function factsOf(
  caller: RequestCommandRunner,
  rights: CompiledAclRights,
  db: number,
  keys: readonly Uint8Array[],
): Promise<KeyMetadata[]> {
  // Skip what the user may not run, because each denial would add an entry to the ACL log.
  const ask = (name: string): Promise<Reply[]> | Reply[] =>
    rights.allows(name)
      ? caller.pipeline(
          keys.map((key) => [...name.split('|'), key]),
          { db },
        )
      : [];
  const [types, ttls, sizes] = [await ask('type'), await ask('pttl'), await ask('memory|usage')];
  const numberOf = (reply: Reply | undefined): number | null =>
    typeof reply === 'number' || typeof reply === 'bigint' ? Number(reply) : null;
  return keys.map((key, at) => {
    const type = types[at];
    return {
      key: formatBytesQuotedIfNeeded(key),
      type: typeof type === 'string' ? type : null,
      ttlMs: numberOf(ttls[at]),
      sizeBytes: numberOf(sizes[at]),
    };
  });
}

async function readString(run: Run, key: Uint8Array, _: string | null, length: number): Promise<Rows> {
  const head = (await run('GETRANGE', key, '0', String(STRING_BYTES - 1))) as Uint8Array;
  return { rows: [[shortened(head, length, printableValue)]], cursor: null };
}

async function readDocument(run: Run, key: Uint8Array): Promise<Rows> {
  const text = (await run('JSON.GET', key)) as Uint8Array | null;
  const rows = text === null ? [] : [[shortened(text.subarray(0, STRING_BYTES), text.length, printableValue)]];
  return { rows, cursor: null };
}

function byCursor(command: string, width: number): TypeReader['read'] {
  return async (run, key, cursor) => {
    const reply = await run(command, key, cursor ?? '0', 'COUNT', String(PAGE_ELEMENTS));
    const [after, parts] = reply as [Uint8Array, Uint8Array[]];
    const next = formatBytesQuotedIfNeeded(after);
    return { rows: rowsOf(parts, width), cursor: next === '0' ? null : next };
  };
}

/** Each of `options` adds a column to the reply. */
function byRank(command: string, ...options: string[]): TypeReader['read'] {
  return async (run, key, cursor, length) => {
    const first = Number(cursor ?? 0);
    const end = first + PAGE_ELEMENTS;
    const parts = (await run(command, key, String(first), String(end - 1), ...options)) as Uint8Array[];
    const rows = rowsOf(parts, 1 + options.length).map((row, at) => [String(first + at), ...row]);
    return { rows, cursor: end < length ? String(end) : null };
  };
}

async function readStream(run: Run, key: Uint8Array, cursor: string | null): Promise<Rows> {
  // One more entry is read, whose ID is the next cursor.
  const reply = await run('XRANGE', key, cursor ?? '-', '+', 'COUNT', String(PAGE_ELEMENTS + 1));
  const rows = (reply as [Uint8Array, Uint8Array[]][]).map(([id, parts]) => {
    const fields = rowsOf(parts.slice(0, 2 * ENTRY_FIELDS), 2).map((pair) => pair.join(': '));
    return [formatBytesQuotedIfNeeded(id), [...fields, ...(parts.length > 2 * ENTRY_FIELDS ? ['…'] : [])].join('\n')];
  });
  return { rows: rows.slice(0, PAGE_ELEMENTS), cursor: rows[PAGE_ELEMENTS]?.[0] ?? null };
}

function rowsOf(parts: readonly Uint8Array[], width: number): string[][] {
  const cells = parts.map((part) => shortened(part.subarray(0, ELEMENT_BYTES), part.length, elementText));
  return Array.from({ length: cells.length / width }, (_, at) => cells.slice(at * width, (at + 1) * width));
}

/** A line end in an element is shown as an escape, except in JSON, where it has no meaning. */
function elementText(bytes: Uint8Array): string {
  const mayBeJson = /^\s*[{[]/.test(decodeUtf8(bytes) ?? '');
  return mayBeJson ? printableValue(bytes) : formatBytesQuotedIfNeeded(bytes);
}

/** Formats the first bytes of a value of `length` bytes. Text is not cut in the middle of a character. */
function shortened(head: Uint8Array, length: number, format: (bytes: Uint8Array) => string): string {
  if (head.length >= length) return format(head);
  const text = [0, 1, 2, 3].map((cut) => decodeUtf8(head.subarray(0, head.length - cut))).find(Boolean);
  // Half a CRLF or half a joined emoji would count as a control character.
  const shown = text === undefined ? head : Buffer.from(text.replace(/[\r\p{Cf}]{1,8}$/u, ''));
  return `${format(shown)}… (${(length - shown.length).toLocaleString('en')} more bytes)`;
}
