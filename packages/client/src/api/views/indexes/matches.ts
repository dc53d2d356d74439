/**
 * Runs the query of `find` or `count`, and creates its index if that is missing.
 *
 * A page continues after a position: the sort value and the id of the last match. No two documents have the same
 * position, and an unchanged document keeps its own, so the pages return it exactly once.
 */
import { concatBytes } from '@torc/base/bytes';
import { fallbackOn } from '@torc/base/errors';
import { decodeListingCursor, encodeListingCursor } from '@torc/base/listing-cursor';
import { bufferOf, bytesOf, bytesToMapKey, type NodeBuffer } from '../../bytes.ts';
import { CALL_OPTIONS, type CallOptions } from '../../call.ts';
import { Deadline } from '../../deadline.ts';
import { TorcError } from '../../errors.ts';
import type { Pages } from '../../key-range.ts';
import type { KnownOptions } from '../../options.ts';
import type { ScriptValue } from '../../script-value.ts';
import type { StoreCalls } from '../../store-calls.ts';
import type { Word } from '../backend.ts';
import { bytesIn, listIn, pairsOf } from '../replies.ts';
import type { SkipOptions } from '../skip-invalid.ts';
import { type Declaration, type Field, quotedName, valueOf } from './declaration.ts';
import { aggregateWords, parameter, type Query } from './filter.ts';

/** The options of `JsonView.find`. The timeout applies to each page. */
export interface FindOptions<Name extends string = string> extends CallOptions, SkipOptions {
  /** A declared field other than an array. Values without it come last, even with `reverse`. Default: the id. */
  readonly orderBy?: Name | undefined;
  /** Starts at the highest value. Default: `false`. */
  readonly reverse?: boolean | undefined;
  /** The maximum number of items. Default: all. */
  readonly limit?: number | undefined;
  /** The `cursor` of an earlier `find` with the same prefix and order, to continue it. `null` means none. */
  readonly cursor?: string | null | undefined;
}

export type SortableNames<Fields> = string &
  (unknown extends Fields
    ? string
    : { [Name in keyof Fields]: Fields[Name] extends readonly unknown[] ? never : Name }[keyof Fields]);

export const FIND_OPTIONS: KnownOptions<FindOptions> = {
  orderBy: 'string',
  reverse: 'boolean',
  limit: 'number',
  cursor: 'string',
  onInvalid: 'function',
  ...CALL_OPTIONS,
};

interface Position {
  readonly id: Uint8Array;
  /** The text of the value by which the node sorts, or `undefined` if there is none. */
  readonly sortValue: Uint8Array | undefined;
}

export interface Match extends Position {
  readonly json: NodeBuffer;
}

/** Each page reads the whole view, so pages are large. Published in `docs/reference/limits.md`. */
const PAGE_MATCHES = 10_000;
/** A page that is too large has also read the view, so halving would be slow. */
const PAGE_SHRINK_FACTOR = 8;
/** An index may be dropped between its creation and the query. */
const MAX_CREATIONS = 3;

export class MatchPages implements Pages<Match> {
  isAtEnd = false;
  readonly #calls: StoreCalls;
  readonly #query: Query;
  readonly #options: FindOptions;
  readonly #prefix: Uint8Array;
  readonly #order: Field | undefined;
  readonly #isReverse: boolean;
  /** Ties a cursor to the view and the order, but not to the other fields, so that it outlives a declaration. */
  readonly #scope: Uint8Array;
  #maxCount = PAGE_MATCHES;
  #last: Position | undefined;

  /** Throws `invalid` for an order without an index, and for the cursor of another listing. */
  constructor(calls: StoreCalls, query: Query, options: FindOptions) {
    const [{ declaration }, { orderBy, cursor }] = [query, options];
    this.#calls = calls;
    this.#query = query;
    this.#options = options;
    this.#prefix = bytesOf('prefix', declaration.prefix);
    this.#order = typeof orderBy === 'string' ? declaration.field(orderBy, 'orderBy') : undefined;
    if (this.#order?.type === 'string[]')
      throw new TorcError('invalid', `the field ${quotedName(this.#order.name)} in orderBy is an array`);
    this.#isReverse = options.reverse === true;
    this.#scope = Buffer.from(JSON.stringify([declaration.prefix, this.#order?.name, this.#order?.type]));
    this.#last = typeof cursor === 'string' ? this.#positionOf(cursor) : undefined;
  }

  /** Returns an empty page if `wanted` matches are too large for one reply. The next page is then smaller. */
  async nextPage(wanted: number): Promise<readonly Match[]> {
    const count = Math.min(wanted, this.#maxCount);
    let reply: readonly ScriptValue[];
    try {
      reply = await aggregate(this.#calls, this.#query.declaration, this.#words(count), this.#options);
    } catch (error) {
      if (count === 1 || !(hasText(error, 'the results exceed') || hasText(error, 'the reply exceeds'))) throw error;
      this.#maxCount = Math.ceil(count / PAGE_SHRINK_FACTOR);
      return [];
    }
    const matches = reply.slice(1).map((row) => this.#matchIn(row));
    this.isAtEnd = matches.length < count;
    this.#last = matches.at(-1) ?? this.#last;
    return matches;
  }

  cursorAfter({ id, sortValue }: Match): string {
    const parts = [id, ...(sortValue === undefined ? [] : [sortValue])].map(bytesToMapKey);
    const position = concatBytes([this.#scope, Buffer.from(JSON.stringify(parts), 'latin1')]);
    return Buffer.from(encodeListingCursor(position, this.#scope, this.#isReverse)).toString('base64url');
  }

  #positionOf(cursor: string): Position {
    const position = decodeListingCursor(Buffer.from(cursor, 'base64url'), this.#scope, this.#isReverse);
    const text = position === undefined ? '' : bytesToMapKey(position.subarray(this.#scope.length));
    const parts = fallbackOn([SyntaxError], undefined, (): unknown => JSON.parse(text));
    const isValid = Array.isArray(parts) && parts.every((part) => typeof part === 'string');
    const [id, sortValue] = isValid ? parts.map((part) => Buffer.from(part, 'latin1')) : [];
    if (id !== undefined) return { id, sortValue };
    throw new TorcError('invalid', 'the cursor is damaged, or comes from a listing with another prefix or order');
  }

  #words(count: number): Word[] {
    const query = { ...this.#query, tests: [...this.#query.tests], parameters: [...this.#query.parameters] };
    if (this.#last !== undefined) query.tests.push(this.#testAfter(query, this.#last));
    const sorted = [...(this.#order === undefined ? [] : [`@${this.#order.alias}`]), '@__key'];
    const order = sorted.flatMap((property) => [property, this.#isReverse ? 'DESC' : 'ASC']);
    return [
      ...aggregateWords(query),
      'LOAD',
      '*',
      'SORTBY',
      String(order.length),
      ...order,
      'LIMIT',
      '0',
      String(count),
    ];
  }

  #testAfter(query: Query, { id, sortValue }: Position): string {
    const follows = this.#isReverse ? '<' : '>';
    const keyFollows = `@__key ${follows} ${parameter(query, concatBytes([this.#prefix, id]))}`;
    if (this.#order === undefined) return keyFollows;
    const property = `@${this.#order.alias}`;
    if (sortValue === undefined) return `!exists(${property}) && ${keyFollows}`;
    const value = parameter(query, sortValue);
    return `!exists(${property}) || ${property} ${follows} ${value} || ${property} == ${value} && ${keyFollows}`;
  }

  #matchIn(row: ScriptValue): Match {
    const properties = new Map(pairsOf(listIn(row)));
    const [key, json] = [bytesIn(properties.get('__key')), bytesIn(properties.get('$'))];
    const match = { id: (key as Uint8Array).subarray(this.#prefix.length), json: bufferOf(json as Uint8Array) };
    const order = this.#order;
    const shown = bytesIn((order && properties.get(order.alias)) ?? null);
    if (shown === undefined || order?.type !== 'number') return { ...match, sortValue: shown };
    // A reply rounds numbers to 12 digits.
    const exact = valueOf(order, JSON.parse(match.json.toString())) as number;
    return { ...match, sortValue: Buffer.from(String(exact)) };
  }
}

export async function countMatches(calls: StoreCalls, query: Query, options: CallOptions): Promise<number> {
  const [count] = await aggregate(calls, query.declaration, [...aggregateWords(query), 'LIMIT', '0', '0'], options);
  return Number(count);
}

/** Returns the number of matches, followed by the rows. */
async function aggregate(
  calls: StoreCalls,
  { indexName, definition }: Declaration,
  words: readonly Word[],
  options: CallOptions,
): Promise<readonly ScriptValue[]> {
  const deadline = new Deadline(calls, { ...options, timeoutMs: options.timeoutMs ?? calls.timeoutMs });
  for (let creationCount = 0; ;) {
    const step = deadline.callOptions();
    try {
      // The node's own limit ends a search that this call has given up.
      const limit = ['TIMEOUT', String(Math.ceil(step.timeoutMs as number))];
      return listIn(await calls.sendToAnyNode([...words, ...limit], step, true));
    } catch (error) {
      // The node has waited for the build before this reply. The deadline ends the repetitions.
      if (hasText(error, 'the index is being built')) continue;
      if (creationCount === MAX_CREATIONS || !hasText(error, 'no such index')) throw error;
      creationCount += 1;
    }
    try {
      await calls.sendToAnyNode(['FT.CREATE', indexName, ...definition], deadline.callOptions(), true);
    } catch (error) {
      // Another call may have been first. After an unknown outcome, the next query shows whether the index exists.
      const isUnknown = error instanceof TorcError && error.code === 'unknown';
      if (!isUnknown && !hasText(error, 'Index already exists')) throw error;
    }
  }
}

function hasText(error: unknown, text: string): boolean {
  return error instanceof TorcError && error.message.includes(text);
}
