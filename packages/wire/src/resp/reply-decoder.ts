/**
 * An incremental parser for RESP replies, used by clients. It is the counterpart of `decoder.ts`.
 *
 *   reply   := line | bulk | list | map
 *   line    := ("+" | "-" | ":" | "," | "#" | "_" | "(") text CRLF
 *   bulk    := ("$" | "=" | "!") length CRLF bytes CRLF        length -1: null (RESP2)
 *   list    := ("*" | "~" | ">") count CRLF reply*             count -1: null (RESP2)
 *   map     := ("%" | "|") count CRLF (reply reply)*           "|" are attributes, which are discarded
 *
 * 1. The result does not depend on how the input is split, and parsing takes linear time. Incomplete aggregates are
 *    kept on a stack, and an incomplete line or bulk string waits for its end.
 * 2. Memory is never allocated for a declared length in advance. Lists grow as their items arrive, and bulk strings are
 *    copied once complete.
 * 3. Invalid RESP or an exceeded limit throws a `CodecError`, and so does every later call.
 */
import { copyBytes, latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { ErrorReply, MapReply, PushReply, type Reply } from './reply.ts';

export interface ReplyLimits {
  /** Maximum size of one bulk string. */
  readonly bulkBytes: number;
  /** If set, a larger bulk string is no error: it is skipped without being buffered, and decoded as this value. */
  readonly oversizedBulk?: Uint8Array;
  /** Maximum length of one line, excluding its CRLF. */
  readonly lineBytes: number;
  /** Maximum total number of items in all lists and maps of one reply. */
  readonly items: number;
  /** Maximum nesting depth of lists and maps. */
  readonly depth: number;
  /** Maximum encoded size of one reply. */
  readonly replyBytes: number;
}

/** The default limits on a reply. They are documented in `docs/reference/limits.md`. */
export const DEFAULT_REPLY_LIMITS: ReplyLimits = {
  bulkBytes: 17 * 1024 * 1024,
  lineBytes: 64 * 1024,
  items: 1024 * 1024,
  depth: 8,
  replyBytes: 64 * 1024 * 1024,
};

const CR = 0x0d;
const LF = 0x0a;
const FIRST_BYTES = 16 * 1024;
const LONGEST_NUMBER = 40;

/** A list or map that is still waiting for items. */
interface Unfinished {
  readonly kind: string;
  readonly items: Reply[];
  left: number;
}

/**
 * Special return values of `#value`. `INCOMPLETE` means that more input is needed. `BEGUN` means that a list or map has
 * been started, and its items come next.
 */
const INCOMPLETE = Symbol('incomplete');
const BEGUN = Symbol('begun');

/** Returns a copy of a bulk string. */
export type BulkCopier = (bytes: Uint8Array, start: number, end: number) => Uint8Array;

export class ReplyDecoder {
  readonly #limits: ReplyLimits;
  readonly #copy: BulkCopier | undefined;
  #bytes: Uint8Array = new Uint8Array(FIRST_BYTES);
  /** The undecoded input is `#bytes[#at, #end)`. */
  #at = 0;
  #end = 0;
  /** Offset up to which the current line has been searched for its CRLF. */
  #searched = 0;
  /** The bytes of an oversized bulk string that remain to be skipped. */
  #skipBytes = 0;
  #stack: Unfinished[] = [];
  #items = 0;
  #replyBytes = 0;
  #broken: CodecError | undefined;

  constructor(limits: ReplyLimits = DEFAULT_REPLY_LIMITS, copy?: BulkCopier) {
    this.#limits = limits;
    this.#copy = copy;
  }

  /** Number of bytes received that are not part of a completed reply. */
  get unfinishedBytes(): number {
    return this.#end - this.#at + this.#replyBytes;
  }

  /** Appends a copy of the bytes to the input. */
  push(bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    this.#makeRoom(end - start);
    copyBytes(bytes, start, end, this.#bytes, this.#end);
    this.#end += end - start;
  }

  /** Returns the next reply, or `undefined` if it is incomplete. Throws a `CodecError` on invalid input. */
  next(): Reply | undefined {
    if (this.#broken !== undefined) throw this.#broken;
    try {
      return this.#next();
    } catch (error) {
      if (error instanceof CodecError) this.#broken = error;
      throw error;
    }
  }

  /**
   * Replaces `push` and `next` for a stream in which raw bytes may follow a reply. Returns the first reply that ends in
   * `chunk`, and the rest of `chunk`, which the decoder does not keep. Only the start of an incomplete value is copied.
   */
  readFrom(chunk: Uint8Array): { readonly reply: Reply; readonly rest: Uint8Array } | undefined {
    if (this.#broken !== undefined) throw this.#broken;
    const isInPlace = this.#at === this.#end;
    const buffer = this.#bytes;
    if (isInPlace) this.#replaceInput(chunk, chunk.length);
    else this.push(chunk);
    const reply = this.next();
    if (reply === undefined && !isInPlace) return undefined;
    const rest = chunk.subarray(chunk.length - (this.#end - this.#at));
    this.#replaceInput(isInPlace ? buffer : this.#bytes, 0);
    if (reply !== undefined) return { reply, rest };
    this.push(rest);
    return undefined;
  }

  #replaceInput(bytes: Uint8Array, end: number): void {
    this.#bytes = bytes;
    this.#at = 0;
    this.#searched = 0;
    this.#end = end;
  }

  #next(): Reply | undefined {
    for (;;) {
      const from = this.#at;
      let value = this.#value();
      if (value === INCOMPLETE) {
        this.#checkReplyBytes(this.#end - this.#at);
        return undefined;
      }
      this.#replyBytes += this.#at - from;
      this.#checkReplyBytes(0);
      if (value === BEGUN) value = this.#finished();
      while (value !== BEGUN) {
        const top = this.#stack.at(-1);
        if (top === undefined) return this.#whole(value);
        top.items.push(value);
        top.left -= 1;
        value = this.#finished();
      }
    }
  }

  #whole(reply: Reply): Reply {
    this.#items = 0;
    this.#replyBytes = 0;
    return reply;
  }

  /**
   * Pops and returns the innermost list or map if all its items have been parsed. Otherwise returns `BEGUN`, which
   * tells the caller to continue parsing.
   */
  #finished(): Reply | typeof BEGUN {
    const top = this.#stack.at(-1);
    if (top === undefined || top.left > 0) return BEGUN;
    this.#stack.pop();
    if (top.kind === '%') return new MapReply(pairsOf(top.items));
    if (top.kind === '|') return BEGUN;
    return top.kind === '>' ? new PushReply(top.items) : top.items;
  }

  #value(): Reply | typeof INCOMPLETE | typeof BEGUN {
    if (this.#skipBytes > 0) return this.#skip();
    const end = this.#lineEnd();
    if (end < 0) return INCOMPLETE;
    const kind = String.fromCharCode(this.#bytes[this.#at] as number);
    const start = this.#at + 1;
    if ('$=!'.includes(kind)) return this.#bulk(kind, start, end);
    if ('*~>%|'.includes(kind)) return this.#begin(kind, start, end);
    const value = lineValue(kind, latin1Text(this.#bytes, start, end));
    this.#at = end + 2;
    return value;
  }

  /** Returns the offset of the current line's CR, or -1 if the line is incomplete. */
  #lineEnd(): number {
    const bytes = this.#bytes;
    for (let at = Math.max(this.#searched, this.#at); at < this.#end; at += 1) {
      if (bytes[at] === LF)
        throw new CodecError('not RESP: a line feed without its carriage return; lines must end with CRLF');
      if (at - this.#at > this.#limits.lineBytes) throw new CodecError('a reply line exceeds the length limit');
      if (bytes[at] !== CR) continue;
      if (at + 1 === this.#end) {
        this.#searched = at;
        return -1;
      }
      if (bytes[at + 1] !== LF || at === this.#at)
        throw new CodecError('not RESP: a line must have a type byte and end with CRLF');
      return at;
    }
    this.#searched = this.#end;
    return -1;
  }

  #bulk(kind: string, start: number, lineEnd: number): Reply | typeof INCOMPLETE {
    const length = this.#count(start, lineEnd);
    if (length === -1) {
      if (kind !== '$') throw new CodecError('not RESP: only a bulk string ($) may be null');
      this.#at = lineEnd + 2;
      return null;
    }
    const from = lineEnd + 2;
    if (length > this.#limits.bulkBytes) {
      if (this.#limits.oversizedBulk === undefined)
        throw new CodecError(`a reply of ${length} bytes exceeds the size limit`);
      this.#at = from;
      this.#skipBytes = length + 2;
      return this.#skip();
    }
    const to = from + length;
    if (this.#end < to + 2) {
      // The bulk string is incomplete, so its length line will be parsed again when more data arrives. Remember where
      // that line ends, to avoid searching for its CRLF again.
      this.#searched = lineEnd;
      return INCOMPLETE;
    }
    if (this.#bytes[to] !== CR || this.#bytes[to + 1] !== LF)
      throw new CodecError('not RESP: a bulk string does not end with CRLF');
    this.#at = to + 2;
    if (kind === '!') return new ErrorReply(latin1Text(this.#bytes, from, to));
    if (kind === '$') return this.#copy?.(this.#bytes, from, to) ?? this.#bytes.slice(from, to);
    // A verbatim string starts with a three-letter format and a colon.
    if (length < 4 || this.#bytes[from + 3] !== 0x3a)
      throw new CodecError('not RESP: a verbatim string has no format prefix');
    return this.#bytes.slice(from + 4, to);
  }

  #skip(): Reply | typeof INCOMPLETE {
    const count = Math.min(this.#skipBytes, this.#end - this.#at);
    this.#at += count;
    this.#skipBytes -= count;
    return this.#skipBytes > 0 ? INCOMPLETE : (this.#limits.oversizedBulk as Uint8Array);
  }

  #begin(kind: string, start: number, lineEnd: number): Reply | typeof BEGUN {
    const count = this.#count(start, lineEnd);
    this.#at = lineEnd + 2;
    if (count === -1) {
      if (kind !== '*') throw new CodecError('not RESP: only an array (*) may be null');
      return null;
    }
    const left = kind === '%' || kind === '|' ? count * 2 : count;
    this.#items += left;
    if (this.#items > this.#limits.items) throw new CodecError('a reply has too many items');
    if (this.#stack.length === this.#limits.depth) throw new CodecError('a reply is nested too deeply');
    if (kind === '>' && this.#stack.length > 0)
      throw new CodecError('not RESP: a push message inside a reply is not allowed');
    this.#stack.push({ kind, items: [], left });
    return BEGUN;
  }

  /** Parses a length, which is a non-negative decimal or -1. */
  #count(start: number, end: number): number {
    const text = end - start > LONGEST_NUMBER ? '' : latin1Text(this.#bytes, start, end);
    if (!/^(-1|0|[1-9]\d{0,9})$/.test(text)) throw new CodecError('not RESP: invalid length');
    return Number(text);
  }

  #checkReplyBytes(more: number): void {
    if (this.#replyBytes + more > this.#limits.replyBytes) throw new CodecError('a reply exceeds the size limit');
  }

  #makeRoom(length: number): void {
    if (this.#end + length <= this.#bytes.length) return;
    const left = this.#end - this.#at;
    const needed = left + length;
    const into = needed * 2 <= this.#bytes.length ? this.#bytes : new Uint8Array(Math.max(FIRST_BYTES, needed * 2));
    if (into === this.#bytes) into.copyWithin(0, this.#at, this.#end);
    else copyBytes(this.#bytes, this.#at, this.#end, into, 0);
    this.#bytes = into;
    this.#searched = Math.max(0, this.#searched - this.#at);
    this.#at = 0;
    this.#end = left;
  }
}

function lineValue(kind: string, text: string): Reply {
  switch (kind) {
    case '+':
      return text;
    case '-':
      return new ErrorReply(text);
    case ':':
    case '(':
      return integer(text);
    case ',':
      return double(text);
    case '#':
      if (text !== 't' && text !== 'f') throw new CodecError('not RESP: a boolean must be t or f');
      return text === 't';
    case '_':
      if (text !== '') throw new CodecError('not RESP: unexpected data after a null');
      return null;
    default:
      throw new CodecError('not RESP: unknown reply type');
  }
}

function integer(text: string): number | bigint {
  if (!/^[+-]?\d{1,400}$/.test(text)) throw new CodecError('not RESP: invalid integer');
  const number = Number(text);
  return Number.isSafeInteger(number) ? number : BigInt(text.replace(/^\+/, ''));
}

function double(text: string): number {
  if (text === 'inf' || text === '+inf') return Number.POSITIVE_INFINITY;
  if (text === '-inf') return Number.NEGATIVE_INFINITY;
  if (text === 'nan') return Number.NaN;
  if (!/^[+-]?\d{1,400}(\.\d{1,400})?([eE][+-]?\d{1,9})?$/.test(text)) throw new CodecError('not RESP: invalid double');
  return Number(text);
}

function pairsOf(items: readonly Reply[]): readonly (readonly [Reply, Reply])[] {
  const pairs: [Reply, Reply][] = [];
  for (let at = 0; at < items.length; at += 2) pairs.push([items[at] as Reply, items[at + 1] as Reply]);
  return pairs;
}
