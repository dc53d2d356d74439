/**
 * Validates JSON (RFC 8259, in UTF-8) and rewrites it as *canonical text*, which is what Redis would return for it:
 *
 * 1. There is no white space between tokens.
 * 2. Strings escape only the quote, the backslash and control characters.
 * 3. Numbers are written as `formatNumber` does.
 * 4. The names of an object are distinct. A repeated name keeps its first position and its last value.
 *
 * Two strings, or two numbers of one kind, are therefore equal if their bytes are. The rest of the package relies on
 * it.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { latin1Text, writeLatin1 } from '@torc/base/bytes';
import { BACKSLASH, CLOSE_ARRAY, CLOSE_OBJECT, COLON, COMMA, OPEN_ARRAY, OPEN_OBJECT, QUOTE } from './characters.ts';
import { checkDepth, checkDocumentBytes, JsonError, JsonLimitError, MAX_NUMBER_BYTES } from './limits.ts';
import { formatNumber, parseNumber } from './numbers.ts';
import { STEP_BYTES, type Steps } from './steps.ts';
import { escapeBytes, escapedCodePoint, utf8SequenceBytes, writeCharacter } from './strings.ts';
import { JsonText, type Span } from './text.ts';

export interface Minified {
  /** Canonical text, in a buffer of its own. */
  readonly bytes: Uint8Array;
  /** The deepest nesting of arrays and objects: 0 for a scalar. */
  readonly depth: number;
}

/** Throws a `JsonError` if the input is not one JSON value, or exceeds a limit. */
export function* minify(input: Uint8Array): Steps<Minified> {
  const minifier = new Minifier(input);
  while (!minifier.advance()) yield;
  const { bytes, maxDepth: depth } = minifier;
  if (!minifier.mayRepeatNames) return { bytes, depth };
  const text = new JsonText(bytes);
  const distinct = new ByteWriter(bytes.length);
  yield* writeWithDistinctNames(text, text.root, distinct);
  return { bytes: distinct.written, depth };
}

/** The next token. A `first-` state also accepts the end of the container, and an `in-` state continues a string. */
type State = 'value' | 'first-value' | 'name' | 'first-name' | 'colon' | 'separator' | 'in-string' | 'in-name';

const LITERALS = new Map(['true', 'false', 'null'].map((word) => [word.charCodeAt(0), word]));
const [MINUS, PLUS, POINT, ZERO, LETTER_E] = [0x2d, 0x2b, 0x2e, 0x30, 0x65];

/** A longer name is hashed by its end only. */
const HASHED_NAME_BYTES = 256;

/** Bounds the time of a step in which every token is a number that must be converted. */
const MAX_TOKENS_PER_STEP = 256;

class Minifier {
  maxDepth = 0;
  /** Whether two names in one object had the same hash. */
  mayRepeatNames = false;
  readonly #input: Uint8Array;
  #at = 0;
  /** Always has room for the rest of the input. Only a number can grow. */
  #output: Uint8Array;
  #end = 0;
  #state: State = 'value';
  /** The open containers: the hashes of an object's names, or `undefined` for an array. */
  readonly #open: (Set<number> | undefined)[] = [];
  #nameStart = 0;

  constructor(input: Uint8Array) {
    this.#input = input;
    this.#output = new Uint8Array(input.length);
  }

  get bytes(): Uint8Array {
    return this.#end === this.#output.length ? this.#output : this.#output.subarray(0, this.#end);
  }

  /** Does one step of the work. Returns true once the input is complete. */
  advance(): boolean {
    const input = this.#input;
    const limit = Math.min(input.length, this.#at + STEP_BYTES);
    for (let tokens = 0; this.#at < limit && tokens < MAX_TOKENS_PER_STEP; tokens += 1) {
      const byte = input[this.#at] as number;
      if (this.#state === 'in-string' || this.#state === 'in-name') this.#continueString(limit);
      else if (byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09) this.#at += 1;
      else this.#token(byte);
    }
    checkDocumentBytes(this.#end);
    if (this.#at < input.length) return false;
    if (this.#state !== 'separator' || this.#open.length > 0) this.#fail('the text ends too early');
    return true;
  }

  #token(byte: number): void {
    const state = this.#state;
    if (state === 'separator') return this.#separator(byte);
    if (state === 'colon') return byte === COLON ? this.#copy(byte, 'value') : this.#fail("expected ':'");
    if (byte === CLOSE_ARRAY && state === 'first-value') return this.#close(byte);
    if (byte === CLOSE_OBJECT && state === 'first-name') return this.#close(byte);
    if (state === 'value' || state === 'first-value') return this.#value(byte);
    if (byte !== QUOTE) this.#fail('expected a name in double quotes');
    this.#nameStart = this.#end;
    this.#copy(byte, 'in-name');
  }

  #separator(byte: number): void {
    if (this.#open.length === 0) this.#fail('expected the end of the text');
    const isObject = this.#open.at(-1) !== undefined;
    if (byte === COMMA) this.#copy(byte, isObject ? 'name' : 'value');
    else if (byte === (isObject ? CLOSE_OBJECT : CLOSE_ARRAY)) this.#close(byte);
    else this.#fail(`expected ',' or '${isObject ? '}' : ']'}'`);
  }

  #value(byte: number): void {
    if (byte === QUOTE) return this.#copy(byte, 'in-string');
    if (byte === MINUS || isDigit(byte)) return this.#number();
    if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) {
      this.maxDepth = Math.max(this.maxDepth, this.#open.push(byte === OPEN_OBJECT ? new Set() : undefined));
      checkDepth(this.maxDepth);
      return this.#copy(byte, byte === OPEN_OBJECT ? 'first-name' : 'first-value');
    }
    const word = LITERALS.get(byte) ?? this.#fail('expected a value');
    for (let i = 0; i < word.length; i += 1) {
      if (this.#input[this.#at] !== word.charCodeAt(i)) this.#fail(`expected '${word}'`);
      this.#copy(word.charCodeAt(i), 'separator');
    }
  }

  #close(byte: number): void {
    this.#open.pop();
    this.#copy(byte, 'separator');
  }

  #copy(byte: number, next: State): void {
    this.#output[this.#end++] = byte;
    this.#at += 1;
    this.#state = next;
  }

  /** Copies plain ASCII, and then handles the one character that ended the run. */
  #continueString(limit: number): void {
    const input = this.#input;
    const output = this.#output;
    let at = this.#at;
    let end = this.#end;
    let byte = 0;
    for (; at < limit; at += 1) {
      byte = input[at] as number;
      if (byte === QUOTE || byte === BACKSLASH || byte < 0x20 || byte >= 0x80) break;
      output[end++] = byte;
    }
    this.#at = at;
    this.#end = end;
    if (at === limit) return;
    if (byte === QUOTE) {
      if (this.#state === 'in-name') this.#noteName();
      this.#copy(byte, this.#state === 'in-name' ? 'colon' : 'separator');
    } else if (byte === BACKSLASH) {
      const codePoint = escapedCodePoint(input, at);
      if (codePoint < 0) this.#fail('invalid escape, or half of a surrogate pair');
      this.#end = writeCharacter(output, end, codePoint);
      this.#at += escapeBytes(input, at, codePoint);
    } else {
      const length = utf8SequenceBytes(input, at);
      if (length === 0) this.#fail(byte < 0x20 ? 'a control character must be escaped' : 'invalid UTF-8');
      for (let i = 0; i < length; i += 1) this.#copy(input[at + i] as number, this.#state);
    }
  }

  #noteName(): void {
    const output = this.#output;
    let hash = 0;
    for (let at = Math.max(this.#nameStart, this.#end - HASHED_NAME_BYTES); at < this.#end; at += 1) {
      hash = Math.imul(hash ^ (output[at] as number), 0x01000193);
    }
    const hashes = this.#open.at(-1) as Set<number>;
    const { size } = hashes;
    if (hashes.add(hash).size === size) this.mayRepeatNames = true;
  }

  #number(): void {
    const input = this.#input;
    const start = this.#at;
    if (input[start] === MINUS) this.#at += 1;
    const integerStart = this.#at;
    const isBelowOne = input[integerStart] === ZERO;
    if (isBelowOne) this.#at += 1;
    else this.#digits(start);
    const point = this.#at;
    if (input[point] === POINT) {
      this.#at += 1;
      this.#digits(start);
    }
    const fractionEnd = this.#at;
    if (((input[fractionEnd] ?? 0) | 0x20) === LETTER_E) {
      this.#at += input[fractionEnd + 1] === MINUS || input[fractionEnd + 1] === PLUS ? 2 : 1;
      this.#digits(start);
    }
    this.#state = 'separator';
    // A double keeps 15 digits exactly, so most short numbers are canonical as they are.
    const isShort = this.#at === fractionEnd && fractionEnd - integerStart <= 15;
    const mayChange =
      point === fractionEnd
        ? isBelowOne && integerStart > start
        : input[fractionEnd - 1] === ZERO || (isBelowOne && input[point + 1] === ZERO);
    if (!isShort || mayChange) return this.#rewriteNumber(start);
    for (let at = start; at < fractionEnd; at += 1) this.#output[this.#end++] = input[at] as number;
  }

  #digits(numberStart: number): void {
    const input = this.#input;
    const limit = Math.min(input.length, numberStart + MAX_NUMBER_BYTES + 1);
    let at = this.#at;
    while (at < limit && isDigit(input[at] as number)) at += 1;
    if (at - numberStart > MAX_NUMBER_BYTES) {
      throw new JsonLimitError(`a JSON number may have at most ${MAX_NUMBER_BYTES} characters`);
    }
    if (at === this.#at) this.#fail('expected a digit');
    this.#at = at;
  }

  #rewriteNumber(start: number): void {
    const value = parseNumber(latin1Text(this.#input, start, this.#at));
    if (value === Infinity || value === -Infinity) this.#fail('the number is out of range');
    const text = formatNumber(value);
    const neededBytes = this.#end + text.length + this.#input.length - this.#at;
    if (neededBytes > this.#output.length) {
      const larger = new Uint8Array(Math.ceil(neededBytes * 1.5));
      larger.set(this.bytes);
      this.#output = larger;
    }
    this.#end = writeLatin1(this.#output, this.#end, text);
  }

  #fail(reason: string): never {
    throw new JsonError(`invalid JSON at byte ${this.#at}: ${reason}`);
  }
}

function* writeWithDistinctNames(text: JsonText, value: Span, output: ByteWriter): Steps {
  if (!text.isContainer(value)) return output.raw(text.bytesOf(value));
  const isObject = text.kindOf(value) === 'object';
  const children = isObject ? (yield* text.membersByName(value)).values() : text.children(value);
  output.u8(isObject ? OPEN_OBJECT : OPEN_ARRAY);
  const firstStart = output.end;
  for (const child of children) {
    if (child === undefined || text.spend()) yield;
    if (child === undefined) continue;
    if (output.end > firstStart) output.u8(COMMA);
    output.raw(text.bytes.subarray(child.nameStart, child.start));
    yield* writeWithDistinctNames(text, child, output);
  }
  output.u8(isObject ? CLOSE_OBJECT : CLOSE_ARRAY);
}

function isDigit(byte: number): boolean {
  return byte >= ZERO && byte <= 0x39;
}
