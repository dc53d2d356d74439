/**
 * Writes delta-encoded lists of items. A header byte precedes every eight fields, with one presence bit for each. A
 * field that equals the previous item's is omitted, so hundreds of partitions with the same term take a byte or two
 * each. Every method has a counterpart in `MessageItemReader`, which must be called in the same order.
 */
import { CodecError } from '@torc/base/errors';
import { ByteWriter } from '@torc/base/byte-writer';
import { type PackedLogEntries, PACKED_INDEX_BYTES_PER_ENTRY } from './entries.ts';
import { REPLICATION_LIMITS as LIMITS } from './limits.ts';
import { ZERO_POSITION, type LogPosition } from '../position.ts';
import { compareTerms, NO_TERM, type Term } from '../term.ts';

export type WriteMessageItem<T> = (writer: MessageItemWriter, item: T, before: T | undefined) => void;

/** Minimum size of a field that is returned as a separate part instead of being copied. */
const LONG_FIELD_BYTES: number = 64 * 1024;

/** An encoded message: `body`, followed by any `moreParts`. */
export interface MessageParts {
  readonly body: Uint8Array;
  readonly moreParts: readonly Uint8Array[] | undefined;
}

export class MessageItemWriter extends ByteWriter {
  /** Offset of the byte that holds the presence bits of the current group of eight fields. */
  #head = 0;
  #bit = 1;
  #items = 0;
  /** Each long field, with the offset in this writer's buffer at which it belongs. */
  #longFields: { readonly at: number; readonly bytes: Uint8Array }[] | undefined;
  #longFieldBytes = 0;
  readonly #room = this.bytes;

  /** Prepares for the next message, and drops the references to long fields and to a grown buffer. */
  reset(): void {
    this.bytes = this.#room;
    this.end = 0;
    this.#items = 0;
    this.#longFields = undefined;
    this.#longFieldBytes = 0;
  }

  get sizeBytes(): number {
    return this.end + this.#longFieldBytes;
  }

  /** Returns the message. Unlike `written`, it includes the long fields. */
  parts(): MessageParts {
    const fields = this.#longFields;
    if (fields === undefined) return { body: this.written, moreParts: undefined };
    const moreParts = fields.flatMap(({ at, bytes }, n) => [
      bytes,
      this.bytes.subarray(at, fields[n + 1]?.at ?? this.end),
    ]);
    return { body: this.bytes.subarray(0, fields[0]?.at), moreParts };
  }

  /** Starts a new item. */
  head(): void {
    this.#head = this.end;
    this.#bit = 1;
    this.u8(0);
  }

  /** Writes a list of items. An empty list takes only its presence bit. */
  list<T>(items: readonly T[], write: WriteMessageItem<T>): void {
    if (!this.flag(items.length > 0)) return;
    this.#count(items.length);
    const head = this.#head;
    const bit = this.#bit;
    let before: T | undefined;
    for (const item of items) {
      this.head();
      write(this, item, before);
      before = item;
    }
    this.#head = head;
    this.#bit = bit;
  }

  entries({ index, changes }: PackedLogEntries): void {
    if (!this.flag(index.length > 0)) return;
    this.#count(index.length / PACKED_INDEX_BYTES_PER_ENTRY);
    this.raw(index);
    this.#field(changes);
  }

  #count(count: number): void {
    this.#items += count;
    if (this.#items > LIMITS.items) throw new CodecError(`too many items in a replication message: ${this.#items}`);
    this.varint(count);
  }

  /** Writes one presence bit in the current header byte, and returns `isSet`. */
  flag(isSet: boolean): boolean {
    if (this.#bit > 0x80) this.head();
    if (isSet) this.bytes[this.#head] = (this.bytes[this.#head] as number) | this.#bit;
    this.#bit *= 2;
    return isSet;
  }

  number(value: number, before = 0): void {
    if (this.flag(value !== before)) this.varint(value);
  }

  /** Writes a partition number. It is omitted if it is the previous item's plus one. */
  partition(partition: number, before = -1): void {
    this.number(partition, before + 1);
  }

  durationMs(value: number, before = 0): void {
    if (this.flag(value !== before)) this.f64(value);
  }

  oneOf<T>(choices: readonly T[], value: T, before: T | undefined = choices[0]): void {
    if (this.flag(value !== before)) this.u8(choices.indexOf(value));
  }

  term(term: Term = NO_TERM, before: Term = NO_TERM): void {
    if (!this.flag(compareTerms(term, before) !== 0)) return;
    this.varint(term.placement);
    this.varint(term.count);
    this.varint(term.node);
  }

  /**
   * Writes a log position as two fields, its term and its log index, so that either can be omitted if it equals the
   * previous item's. Partitions in one replication stream share their log indexes, but each has its own term.
   */
  position({ term, number }: LogPosition, before: LogPosition = ZERO_POSITION): void {
    this.term(term, before.term);
    this.number(number, before.number);
  }

  /** Writes a byte string. It is omitted only if empty, not if it equals the previous item's. */
  blob(bytes: Uint8Array): void {
    if (!this.flag(bytes.length > 0)) return;
    this.varint(bytes.length);
    this.#field(bytes);
  }

  #field(bytes: Uint8Array): void {
    if (bytes.length < LONG_FIELD_BYTES) return this.raw(bytes);
    (this.#longFields ??= []).push({ at: this.end, bytes });
    this.#longFieldBytes += bytes.length;
  }
}
