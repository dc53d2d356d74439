/**
 * Converts the values of a view to and from JSON text.
 *
 * 1. A value is refused unless a read would return an equal one. The exceptions are harmless: a property that is
 *    `undefined` is omitted, and -0 becomes 0.
 * 2. With a schema, every read returns the output that the schema gave when the value was written, except for fields
 *    that it computes at each read (`stored-form.ts`).
 * 3. An update rewrites only the parts that its function has changed (`update-merge.ts`).
 * 4. `decode` and `encode` are synchronous, unless the schema or the option `encode` is not.
 */
import { types } from 'node:util';
import { bufferOf, utf8TextOf } from '../../bytes.ts';
import { TorcError } from '../../errors.ts';
import { checkOptions, type KnownOptions } from '../../options.ts';
import { invalidAt, InvalidValue, type Place } from './invalid-value.ts';
import { exactTextOf, findDamage, type FoundDate, parseExactly } from './json-text.ts';
import { complete, pathOf, runEncode, type SchemaRuns, validate, validateText, whenReady } from './schema-runs.ts';
import type { SchemaIssue, StandardSchema } from './standard-schema.ts';
import { readsBack, requireInverse, type StoredForm, storedFormOf } from './stored-form.ts';
import { UpdateMerge } from './update-merge.ts';
import { copyTree, differencesOf, type Path, withoutProperties } from './value-tree.ts';

/** The options of `Store.json`, `Store.hash` and `Store.list`. */
export interface ViewOptions<T, Input = T> {
  /** Validates each value that is written or read, and determines its type. */
  readonly schema?: StandardSchema<Input, T>;
  /** Makes `update` delete the stored properties that the schema strips, as `put` does. Default: `false`. */
  readonly stripOnUpdate?: boolean;
}

/** The options of a view whose schema converts the stored JSON. Its reads and its writes both have the type `T`. */
export interface EncodedViewOptions<T, Stored = unknown> extends ViewOptions<T, Stored> {
  /** The inverse of the schema: converts a value to the JSON to store. It must not modify its argument. */
  readonly encode: (value: T) => Stored | Promise<Stored>;
}

const VIEW_OPTIONS: KnownOptions<EncodedViewOptions<unknown>> = {
  schema: 'other',
  encode: 'function',
  stripOnUpdate: 'boolean',
};

const ADVICE = {
  date: 'a Date is stored as a string: use a number, or a schema that restores it, such as z.coerce.date()',
  unstableEncode: 'encode gives another result each time, so an update would change this part',
};

/** The JSON of a value, as a tree that may have dates and as text, and the schema's result for it. */
interface Prepared {
  readonly value: unknown;
  readonly text: string;
  readonly output?: unknown;
}

/** The operations that a view needs of a `JsonCodec`. */
export type Codec<T, Input> = Pick<JsonCodec<T, Input>, 'decode' | 'encode' | 'update'>;

export class JsonCodec<T, Input> {
  readonly #schema: StandardSchema | undefined;
  readonly #encode: ((value: never) => unknown) | undefined;
  readonly #stripsOnUpdate: boolean;

  constructor(options: ViewOptions<T, unknown> & Partial<EncodedViewOptions<T>>) {
    if ('~standard' in Object(options)) throw new TorcError('invalid', 'pass the schema as an option: { schema }');
    checkOptions('a view', options, VIEW_OPTIONS);
    const { schema, encode } = options;
    if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function') {
      throw new TorcError('invalid', 'the option schema must be a Standard Schema, such as one of Zod or Valibot');
    }
    this.#schema = schema;
    this.#encode = encode ?? undefined;
    this.#stripsOnUpdate = options.stripOnUpdate === true;
  }

  /** Parses and validates a stored value. `key`, and the `field` of a hash, are used for errors. */
  decode(bytes: Uint8Array, key: string, field?: string): T | Promise<T> {
    const place = { key, field };
    const text = utf8TextOf(bytes);
    if (text === undefined) throw invalidAt(place, [{ message: 'it is not UTF-8' }], bufferOf(bytes).toString());
    let parsed: unknown;
    try {
      parsed = JSON.parse(text);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw invalidAt(place, [{ message: 'it is not JSON' }], text);
    }
    if (this.#schema === undefined) return parsed as T;
    return whenReady(validate(this.#schema, parsed), (result) => {
      if (result.issues !== undefined) throw invalidAt(place, result.issues, text);
      return result.value as T;
    });
  }

  /** Validates and serializes a value. Later changes of `value` have no effect. */
  encode(value: Input, key: string, field?: string): Uint8Array | Promise<Uint8Array> {
    const given = this.#encode === undefined ? value : copyTree(value);
    const bytes = whenReady(complete(this.#prepare(given, { key, field })), ({ text }) => Buffer.from(text));
    // The call may fail for another reason before it awaits this.
    if (bytes instanceof Promise) bytes.catch(() => {});
    return bytes;
  }

  /** Passes a stored value to `change`, and serializes the result. Returns `undefined` if `change` does. */
  async update(
    old: Uint8Array | undefined,
    key: string,
    change: (value?: T) => unknown,
  ): Promise<Uint8Array | undefined> {
    const [seen, text] = [old && (await this.decode(old, key)), old && bufferOf(old).toString()];
    const place = { key };
    if (text === undefined || (this.#encode === undefined && isStoredAs(seen, text))) {
      const given = await change(seen);
      return given === undefined ? undefined : this.encode(given as Input, key);
    }
    let start: StoredForm;
    try {
      start = await complete(this.#formOfStored(text, seen, place));
    } catch (error) {
      // The value cannot be written back, which matters only if the function wants to write.
      if (!(error instanceof InvalidValue) || (await change(seen)) !== undefined) throw error;
      return undefined;
    }
    const [stored, keepsHidden] = [parseExactly(text), !this.#stripsOnUpdate];
    const merge = new UpdateMerge({ stored, seen: copyTree(seen), before: start.value, place, keepsHidden });
    const given = await merge.track(seen, change);
    return given === undefined ? undefined : complete(this.#merged(merge, given, start.omitted, place));
  }

  /** Returns the form in which `put` would store a value that was read from `text`. */
  *#formOfStored(text: string, seen: unknown, place: Place): SchemaRuns<StoredForm> {
    const schema = this.#schema;
    if (schema && !this.#encode) return yield* storedFormOf({ schema, text, output: copyTree(seen) }, place);
    const value = copyTree(yield* this.#encoded(seen, place));
    // An update finds its changes by comparing results of `encode`, so those must be repeatable.
    const [difference] = differencesOf(value, copyTree(yield* this.#encoded(seen, place)));
    if (difference !== undefined) throw invalidAt(place, [{ message: ADVICE.unstableEncode, path: difference.path }]);
    return { value, omitted: [] };
  }

  *#merged(merge: UpdateMerge, given: unknown, computed: readonly Path[], place: Place): SchemaRuns<Uint8Array> {
    const schema = this.#schema;
    // A strict object rejects the computed properties that the function has returned with the rest.
    const isRejected = schema && computed.length > 0 && (yield validate(schema, copyTree(given))).issues !== undefined;
    const { value, text, output } = yield* this.#prepare(
      isRejected ? withoutProperties(given, computed) : given,
      place,
    );
    return Buffer.from(exactTextOf(yield* merge.mergedWith(given, value, schema && { schema, text, output })));
  }

  *#encoded(value: unknown, place: Place): SchemaRuns<unknown> {
    if (this.#encode === undefined) return value;
    const result = yield runEncode(this.#encode, value);
    if (result.issues !== undefined) throw invalidAt(place, result.issues);
    return result.value;
  }

  *#prepare(given: unknown, place: Place): SchemaRuns<Prepared> {
    const [schema, value] = [this.#schema, yield* this.#encoded(given, place)];
    const dates = datesOfValid(value, place);
    const text = JSON.stringify(value);
    const result = schema ? yield validateText(schema, text) : { value: undefined };
    if (result.issues !== undefined) throw invalidAt(place, Array.from(result.issues, withDateAdvice(dates)));
    const lost = lostDate(dates, result.value);
    if (lost !== undefined) throw invalidAt(place, [{ message: ADVICE.date, path: lost }]);
    if (schema === undefined || isStoredAs(result.value, text)) return { value, text, output: result.value };

    const run = { schema, text, output: copyTree(result.value) };
    const prepared = (form: unknown): Prepared => ({ value: form, text: JSON.stringify(form), output: run.output });
    if (this.#encode === undefined) return prepared((yield* storedFormOf(run, place)).value);
    if (readsBack(run, copyTree(given))) return prepared(value);
    const encoded = yield* this.#encoded(result.value, place);
    datesOfValid(encoded, place);
    yield* requireInverse(run, encoded, place);
    return prepared(encoded);
  }
}

/** Whether `text` is exactly the JSON of `value`. */
function isStoredAs(value: unknown, text: string): boolean {
  return findDamage(value) === undefined && JSON.stringify(value) === text;
}

/** Returns the dates in a value. Throws if JSON would damage any other part. */
function datesOfValid(value: unknown, place: Place): FoundDate[] {
  const dates: FoundDate[] = [];
  const damage = findDamage(value, dates);
  if (damage !== undefined) throw invalidAt(place, [damage]);
  return dates;
}

/** Returns the path of the first of the dates that `restored` does not have. It may be an instance of a class. */
function lostDate(dates: readonly FoundDate[], restored: unknown): Path | undefined {
  return dates.find(([path, timeMs]) => {
    const part = path.reduce((parent, name) => (parent as Record<string, unknown> | undefined)?.[name], restored);
    return !types.isDate(part) || part.getTime() !== timeMs;
  })?.[0];
}

/** A schema that expects a `Date` complains of a string, which would puzzle a caller who has passed a `Date`. */
function withDateAdvice(dates: readonly FoundDate[]): (issue: SchemaIssue) => SchemaIssue {
  const paths = new Set(dates.map(([path]) => path.join()));
  return (issue) => (paths.has(pathOf(issue).join()) ? { message: ADVICE.date, path: issue.path } : issue);
}
