/**
 * Writes keys as JSON Lines, in the format of `docs/reference/json-lines.md`. Each batch of a collection becomes one
 * line, so that neither the writer nor a reader has to hold a large key.
 */
import { finish } from '@torc/json/steps';
import { entryIdText } from '@torc/rdb/entry-id';
import type { CollectionItemsEvent, HashField, RdbEvent, RdbKey, StreamEntry } from '@torc/rdb/events';
import { canonicalTextOf } from '@torc/rdb/json-document';
import { type JsonTextOrHexBytes, toJsonBytes } from '@torc/server/bytes-text';

const LONG_VALUE_BYTES = 1024 * 1024;

export class JsonLinesEncoder {
  /** The properties that all lines of the current collection share. */
  #head: object | undefined;
  /** The latest batch. It is held back until the next event shows whether it is the last one. */
  #held: object | undefined;

  /** Returns the text for an event: nothing, or one line with its newline. */
  encode(event: RdbEvent): string {
    switch (event.kind) {
      case 'header':
      case 'aux':
      case 'omitted':
        return '';
      case 'library':
        return lineOf({ type: 'library', value: valueOf(event.code) });
      case 'string':
        return lineOf({ ...headOf(event.key, 'string'), value: valueOf(event.value) });
      case 'begin':
        this.#head = headOf(event.key, event.type);
        return '';
      case 'end':
        return this.#lastLine(this.#held ?? { value: [] });
      case 'skipped':
        return this.#head === undefined ? '' : this.#lastLine({ incomplete: true });
      default: {
        const previous = this.#held;
        this.#held = contentOf(event);
        return previous === undefined ? '' : lineOf({ ...this.#head, ...previous, more: true });
      }
    }
  }

  #lastLine(content: object): string {
    const line = lineOf({ ...this.#head, ...content });
    this.#head = undefined;
    this.#held = undefined;
    return line;
  }
}

function lineOf(record: object): string {
  return `${JSON.stringify(record)}\n`;
}

function headOf({ db, name, expiresAtMs }: RdbKey, type: string): object {
  return { db, key: toJsonBytes(name), type, expiresAtMs };
}

function contentOf(event: CollectionItemsEvent): object {
  switch (event.kind) {
    case 'elements':
      return { value: event.elements.map(valueOf) };
    case 'document':
      return { value: toJsonBytes(finish(canonicalTextOf(event))) };
    case 'fields':
      return { value: event.fields.map(fieldOf) };
    case 'scores':
      return { value: event.members.map(({ member, score }) => ({ member: valueOf(member), score: scoreOf(score) })) };
    case 'entries':
      return { value: event.entries.map(entryOf) };
    case 'stream-state': {
      const [lastId, maxDeletedId] = [event.lastId, event.maxDeletedId].map(entryIdText);
      return { state: { lastId, maxDeletedId, entriesAdded: counterOf(event.entriesAdded) } };
    }
    case 'group': {
      const entriesRead = event.entriesRead === undefined ? undefined : counterOf(event.entriesRead);
      return { group: { name: valueOf(event.name), lastDeliveredId: entryIdText(event.lastDeliveredId), entriesRead } };
    }
    case 'consumer':
      return { consumer: { name: valueOf(event.name), seenAtMs: event.seenAtMs } };
    case 'pending':
      return {
        pending: event.entries.map((one) => ({
          id: entryIdText(one.id),
          deliveredAtMs: one.deliveredAtMs,
          deliveries: counterOf(one.deliveries),
        })),
      };
  }
}

function entryOf({ id, strings }: StreamEntry): object {
  // An entry cannot be split over lines, so its strings count together.
  const isLong = strings.reduce((sum, { length }) => sum + length, 0) > LONG_VALUE_BYTES;
  const texts = strings.map(isLong ? compactValueOf : toJsonBytes);
  const fields = Array.from({ length: texts.length / 2 }, (_, at) => ({
    field: texts[2 * at],
    value: texts[2 * at + 1],
  }));
  return { id: entryIdText(id), fields };
}

function fieldOf({ field, value, expiresAtMs }: HashField): object {
  return { field: valueOf(field), value: valueOf(value), expiresAtMs };
}

function valueOf(bytes: Uint8Array): JsonTextOrHexBytes {
  return bytes.length > LONG_VALUE_BYTES ? compactValueOf(bytes) : toJsonBytes(bytes);
}

/** Takes at most two characters for each byte. As text, a large bitmap would exceed the reader's limit on a line. */
function compactValueOf(bytes: Uint8Array): JsonTextOrHexBytes {
  return bytes.some(hasLongEscape) ? { hex: Buffer.from(bytes).toString('hex') } : toJsonBytes(bytes);
}

/** JSON needs six characters for each control character other than `\b`, `\t`, `\n`, `\f` and `\r`. */
function hasLongEscape(byte: number): boolean {
  return byte < 0x08 || byte === 0x0b || (byte > 0x0d && byte < 0x20);
}

function scoreOf(score: number): number | string {
  if (Number.isFinite(score)) return score;
  return score > 0 ? 'inf' : '-inf';
}

/** A counter beyond 2^53 is written as a string, because most JSON parsers would round it. */
function counterOf(count: bigint): number | string {
  return count <= Number.MAX_SAFE_INTEGER ? Number(count) : String(count);
}
