/**
 * The keys and values of the latency and size benchmarks. A value is half random bytes and half padding, so it
 * compresses to half its size. It is a function of its key, so every reply can be checked.
 *
 * Commands are encoded once, and only their key and random bytes are overwritten, which allocates nothing.
 */
import { randomBytes } from 'node:crypto';
import type { NumberedEntries } from '@torc/testkit/backlogged-store';
import { keyNameOf } from './load-connection.ts';

const FIRST_KEY = Buffer.from(keyNameOf(0));
const KEY_BYTES = FIRST_KEY.length;
/** Key numbers are below 2^31, so the digits before the last ten are always zero. */
const KEY_DIGITS = 10;
const POOL_BITS = 24;
const ZERO = 0x30;
const SET_HEAD = `*3\r\n$3\r\nSET\r\n$${KEY_BYTES}\r\n${keyNameOf(0)}`;
const GET_HEAD = `*2\r\n$3\r\nGET\r\n$${KEY_BYTES}\r\n${keyNameOf(0)}`;

export class Dataset implements NumberedEntries {
  readonly keys: number;
  readonly keyBytes: number = KEY_BYTES;
  readonly valueBytes: number;
  /** An encoded SET for `patchSet` to complete. */
  readonly setTemplate: string;
  /** An encoded GET for `patchGet` to complete. */
  readonly getTemplate: string = `${GET_HEAD}\r\n`;
  readonly #pool: Buffer;
  readonly #expectedReply: Buffer;
  /** Length of the line that precedes a value. */
  readonly #headerBytes: number;

  constructor(keys: number, valueBytes: number) {
    const header = `$${valueBytes}\r\n`;
    const bulk = `${header}${'a'.repeat(valueBytes)}\r\n`;
    this.keys = keys;
    this.valueBytes = valueBytes;
    this.setTemplate = `${SET_HEAD}\r\n${bulk}`;
    this.#pool = randomBytes(2 ** POOL_BITS + valueBytes);
    this.#expectedReply = Buffer.from(bulk);
    this.#headerBytes = header.length;
  }

  /** The size of one key and its value. */
  get entryBytes(): number {
    return KEY_BYTES + this.valueBytes;
  }

  /** Turns the copy of `setTemplate` at `offset` into the SET of `key`. */
  patchSet(target: Buffer, offset: number, key: number): void {
    writeDigits(target, offset + SET_HEAD.length, key);
    this.writeValue(target, offset + SET_HEAD.length + 2 + this.#headerBytes, key);
  }

  /** Turns a copy of `getTemplate` into the GET of `key`. */
  patchGet(target: Buffer, key: number): void {
    writeDigits(target, GET_HEAD.length, key);
  }

  /** Returns whether the first `length` bytes are the correct reply to a GET of `key`. */
  isReplyTo(key: number, bytes: Buffer, length: number): boolean {
    this.writeValue(this.#expectedReply, this.#headerBytes, key);
    return this.#expectedReply.compare(bytes, 0, length) === 0;
  }

  writeKey(target: Buffer, offset: number, key: number): void {
    target.set(FIRST_KEY, offset);
    writeDigits(target, offset + KEY_BYTES, key);
  }

  /** Writes the random half of a value. */
  writeValue(target: Buffer, offset: number, key: number): void {
    // Fibonacci hashing puts consecutive keys far apart in the pool, so the values in one block share no bytes.
    const start = Math.imul(key, 0x9e3779b1) >>> (32 - POOL_BITS);
    this.#pool.copy(target, offset, start, start + (this.valueBytes >> 1));
  }
}

function writeDigits(target: Buffer, end: number, key: number): void {
  for (let at = end - 1, rest = key; at >= end - KEY_DIGITS; at -= 1, rest = (rest / 10) | 0) {
    target[at] = ZERO + (rest % 10);
  }
}
