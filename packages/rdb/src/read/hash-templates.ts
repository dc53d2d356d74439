/**
 * Parses the hashes of Redis 8.10 that store only their values, and take their fields from a *template*. A file lists
 * its templates before the keys, which refer to them by ID. A DUMP payload carries its own.
 *
 *     template record = ID | count field*
 *     own template    = 0 | listpack of fields  or  1 | count field*
 *     hash            = own template | value*  or  ID | value*
 *     packed hash     = [own template] | listpack of the ID and the values
 */
import { CodecError } from '@torc/base/errors';
import { listpackItems } from '../encodings/listpack.ts';
import { itemAsBytes, itemAsInteger, nextItem } from '../encodings/packed-item.ts';
import type { CollectionParser } from './batch.ts';
import { fieldBatch, packedItems } from './collections.ts';
import { OVERSIZED_STRING_SENTINEL, type RdbInput, type ResumableParser } from './input.ts';
import { skipStrings } from './unsupported-values.ts';

const FIELDS_IN_LISTPACK = 0;
const FIELDS_AS_STRINGS = 1;

const MAX_TEMPLATE_BYTES: number = 16 * 1024 * 1024;
const MAX_TOTAL_BYTES: number = 128 * 1024 * 1024;
/** The estimated memory overhead per field. */
const FIELD_BYTES = 100;

class Template {
  fieldCount = 0;
  sizeBytes = 0;
  /** `undefined` if the template is too large. */
  fields: Uint8Array[] | undefined = [];

  add(field: Uint8Array): void {
    this.fieldCount += 1;
    this.sizeBytes += field.length + FIELD_BYTES;
    if (field === OVERSIZED_STRING_SENTINEL || this.sizeBytes > MAX_TEMPLATE_BYTES) this.fields = undefined;
    // Copy the field, because a view would keep the whole input chunk in memory.
    this.fields?.push(field.slice());
  }
}

/** The templates of one file. */
export class HashTemplates {
  readonly #byId = new Map<number, Template>();
  #sizeBytes = 0;

  *read(input: RdbInput): ResumableParser<void> {
    const id = yield* input.length();
    const template = yield* templateOfStrings(input);
    if (this.#byId.has(id)) throw new CodecError(`the hash template ${id} occurs twice`);
    this.#byId.set(id, template);
    this.#sizeBytes += FIELD_BYTES + (template.fields === undefined ? 0 : template.sizeBytes);
    if (this.#sizeBytes > MAX_TOTAL_BYTES) {
      throw new CodecError('the hash templates of the file exceed 128 MiB: import from the server with --scan');
    }
  }

  *readHash(input: RdbInput): CollectionParser {
    yield* readValues(input, this.#find(yield* input.length()));
  }

  readPackedHash(input: RdbInput): CollectionParser {
    return readPackedValues(input, (id) => this.#find(id));
  }

  #find(id: number): Template {
    const template = this.#byId.get(id);
    if (template === undefined) throw new CodecError(`a hash refers to the unknown template ${id}`);
    return template;
  }
}

export function* readHashWithOwnTemplate(input: RdbInput): CollectionParser {
  yield* readValues(input, yield* ownTemplate(input));
}

export function* readPackedHashWithOwnTemplate(input: RdbInput): CollectionParser {
  const template = yield* ownTemplate(input);
  yield* readPackedValues(input, () => template);
}

function* ownTemplate(input: RdbInput): ResumableParser<Template> {
  const layout = yield* input.length();
  if (layout === FIELDS_AS_STRINGS) return yield* templateOfStrings(input);
  if (layout !== FIELDS_IN_LISTPACK) throw new CodecError(`a hash template has the unknown layout ${layout}`);
  const template = new Template();
  for (const item of yield* packedItems(input, listpackItems)) {
    template.add(itemAsBytes(item));
    // Stop early: a compressed listpack can have millions of fields, and this loop never yields.
    if (template.fields === undefined) throw new CodecError('a hash template is too large');
  }
  if (template.fieldCount === 0) throw new CodecError('a hash template is empty or too large');
  return template;
}

function* templateOfStrings(input: RdbInput): ResumableParser<Template> {
  const template = new Template();
  for (let left = yield* input.length(); left > 0; left -= 1) template.add(yield* input.string());
  if (template.fieldCount === 0) throw new CodecError('a hash template is empty');
  return template;
}

function* readValues(input: RdbInput, template: Template): CollectionParser {
  const fields = fieldsOf(input, template);
  if (fields === undefined) return yield* skipStrings(input, template.fieldCount);
  const batch = fieldBatch();
  for (const field of fields) {
    const value = input.tryString() ?? (yield* input.string());
    if (batch.add({ field, value, expiresAtMs: undefined }, field.length + value.length)) yield* batch.flush();
  }
  yield* batch.flush();
}

function* readPackedValues(input: RdbInput, templateOf: (id: number) => Template): CollectionParser {
  const items = yield* packedItems(input, listpackItems);
  if (input.excess !== undefined) return;
  const fields = fieldsOf(input, templateOf(Number(itemAsInteger(nextItem(items)))));
  if (fields === undefined) return;
  const batch = fieldBatch();
  for (const field of fields) {
    const value = itemAsBytes(nextItem(items));
    if (batch.add({ field, value, expiresAtMs: undefined }, field.length + value.length)) yield* batch.flush();
  }
  if (!items.next().done) throw new CodecError('a hash has more values than its template has fields');
  yield* batch.flush();
}

function fieldsOf(input: RdbInput, { fields, fieldCount }: Template): readonly Uint8Array[] | undefined {
  if (fields === undefined) input.excess ??= `an oversized template of ${fieldCount} fields`;
  return fields;
}
