/**
 * Reads canonical JSON text, which `minify` produces, without building values from it. A value is a span of the bytes.
 * `JSON.parse` would reorder numeric names, round 64-bit integers, and turn `1.0` into `1`.
 */
import { equalBytes, latin1Text } from '@torc/base/bytes';
import { BACKSLASH, CLOSE_ARRAY, CLOSE_OBJECT, COLON, COMMA, OPEN_ARRAY, OPEN_OBJECT, QUOTE } from './characters.ts';
import { JsonLimitError, MAX_SCANNED_BYTES } from './limits.ts';
import { type JsonNumber, parseNumber } from './numbers.ts';
import { STEP_BYTES, type Steps } from './steps.ts';
import { unquote } from './strings.ts';

/** `number` is a double. These are the names that `JSON.TYPE` returns. */
export type Kind = 'object' | 'array' | 'string' | 'integer' | 'number' | 'boolean' | 'null';

/** The location of a value. */
export interface Span {
  readonly start: number;
  readonly end: number;
  /** The start of the quoted name if the value is a member of an object, and otherwise equal to `start`. */
  readonly nameStart: number;
  /** The number of arrays and objects around the value. */
  readonly depth: number;
}

/** The cost of visiting a value, in scanned bytes. */
const VISIT_BYTES = 32;

export class JsonText {
  readonly bytes: Uint8Array;
  readonly root: Span;
  #scannedBytes = 0;
  #pauseAtBytes = STEP_BYTES;

  /** All work on one instance counts towards `MAX_SCANNED_BYTES`, so create one for each command. */
  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
    this.root = { start: 0, end: bytes.length, nameStart: 0, depth: 0 };
  }

  kindOf({ start, end }: Span): Kind {
    const { bytes } = this;
    const first = bytes[start];
    if (first === OPEN_OBJECT) return 'object';
    if (first === OPEN_ARRAY) return 'array';
    if (first === QUOTE) return 'string';
    if (first === 0x74 || first === 0x66) return 'boolean';
    if (first === 0x6e) return 'null';
    for (let at = start; at < end; at += 1) if (bytes[at] === 0x2e || bytes[at] === 0x65) return 'number';
    return 'integer';
  }

  isContainer({ start }: Span): boolean {
    return this.bytes[start] === OPEN_OBJECT || this.bytes[start] === OPEN_ARRAY;
  }

  /** The value's JSON text, as a view. */
  bytesOf({ start, end }: Span): Uint8Array {
    return this.bytes.subarray(start, end);
  }

  isTrue({ start }: Span): boolean {
    return this.bytes[start] === 0x74;
  }

  numberOf({ start, end }: Span): JsonNumber {
    return parseNumber(latin1Text(this.bytes, start, end));
  }

  /** The UTF-8 bytes of a string. */
  *stringOf(span: Span): Steps<Uint8Array> {
    if (this.spend(span.end - span.start)) yield;
    return yield* unquote(this.bytesOf(span));
  }

  /** The name of a member as a JSON string, with its quotes. */
  quotedNameOf({ nameStart, start }: Span): Uint8Array {
    return this.bytes.subarray(nameStart, start - 1);
  }

  /** The quoted name of a member with one character per byte, as a key for maps. */
  keyOf({ nameStart, start }: Span): string {
    return latin1Text(this.bytes, nameStart, start - 1);
  }

  /** Counts work, and returns whether the caller should yield now. */
  spend(bytes: number = VISIT_BYTES): boolean {
    this.#scannedBytes += bytes;
    if (this.#scannedBytes < this.#pauseAtBytes) return false;
    if (this.#scannedBytes > MAX_SCANNED_BYTES) {
      throw new JsonLimitError(`the path scans more than ${MAX_SCANNED_BYTES} bytes: use fewer descents and filters`);
    }
    this.#pauseAtBytes = this.#scannedBytes + STEP_BYTES;
    return true;
  }

  /**
   * Iterates over the elements of an array or the members of an object. Other values have no children. An `undefined`
   * between them means that the caller should yield.
   */
  *children(parent: Span): Generator<Span | undefined, void, void> {
    if (!this.isContainer(parent)) return;
    const last = parent.end - 1;
    const scanner = new ChildScanner();
    for (scanner.at = parent.start + 1; scanner.at < last; scanner.at += 1) {
      const nameStart = scanner.at;
      scanner.valueStart = nameStart;
      for (let isComplete = false; !isComplete;) {
        const from = scanner.at;
        isComplete = scanner.findComma(this.bytes, Math.min(last, from + STEP_BYTES)) || scanner.at >= last;
        if (this.spend(scanner.at - from + VISIT_BYTES)) yield undefined;
      }
      yield { start: scanner.valueStart, end: scanner.at, nameStart, depth: parent.depth + 1 };
    }
  }

  *childCount(parent: Span): Steps<number> {
    let count = 0;
    for (const child of this.children(parent)) {
      if (child === undefined) yield;
      else count += 1;
    }
    return count;
  }

  *element(array: Span, index: number): Steps<Span | undefined> {
    let remaining = index;
    for (const child of this.children(array)) {
      if (child === undefined) yield;
      else if (remaining-- === 0) return child;
    }
    return undefined;
  }

  /** `quotedName` is a canonical JSON string. */
  *member(object: Span, quotedName: Uint8Array): Steps<Span | undefined> {
    if (this.bytes[object.start] !== OPEN_OBJECT) return undefined;
    for (const child of this.children(object)) {
      if (child === undefined) yield;
      else if (equalBytes(this.bytes, child.nameStart, child.start - 1, quotedName, 0, quotedName.length)) return child;
    }
    return undefined;
  }

  /** The members of an object in their order, by `keyOf`. A repeated name has its last value. */
  *membersByName(object: Span): Steps<Map<string, Span>> {
    const members = new Map<string, Span>();
    for (const child of this.children(object)) {
      if (child === undefined) yield;
      else members.set(this.keyOf(child), child);
    }
    return members;
  }
}

/** Finds the end of one child. It can stop at any byte, so that a large child does not delay a pause. */
class ChildScanner {
  at = 0;
  valueStart = 0;
  #depth = 0;
  #isInString = false;

  /** Advances to the comma after the child and returns true, or to `limit`. */
  findComma(bytes: Uint8Array, limit: number): boolean {
    let { at } = this;
    let depth = this.#depth;
    let isInString = this.#isInString;
    for (; at < limit; at += 1) {
      const byte = bytes[at];
      if (isInString) {
        if (byte === QUOTE) isInString = false;
        else if (byte === BACKSLASH) at += 1;
      } else if (byte === QUOTE) isInString = true;
      else if (byte === OPEN_ARRAY || byte === OPEN_OBJECT) depth += 1;
      else if (byte === CLOSE_ARRAY || byte === CLOSE_OBJECT) depth -= 1;
      else if (depth === 0 && byte === COMMA) break;
      else if (depth === 0 && byte === COLON) this.valueStart = at + 1;
    }
    this.at = at;
    this.#depth = depth;
    this.#isInString = isInString;
    return at < limit;
  }
}
