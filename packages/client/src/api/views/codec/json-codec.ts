/**
 * Converts the values of a view to and from JSON text.
 *
 * 1. A value is refused unless a read would return an equal one. The exceptions are harmless: a property that is
 *    `undefined` is omitted, and -0 becomes 0.
 * 2. With a schema, every read returns the output that the schema gave when the value was written (`stored-form.ts`).
 * 3. An update rewrites only the parts that its function has changed (`value-update.ts`).
 * 4. `decode` and `encode` are synchronous, unless the schema or the option `encode` is not.
 */
import { types } from 'node:util';
import { bufferOf, utf8TextOf } from '../../bytes.ts';
import { TorcError } from '../../errors.ts';
import { type KnownOptions, warnOfIgnoredOptions } from '../../options.ts';
import { warnOnce } from '../../warnings.ts';
import { invalidAt, type Place } from './invalid-value.ts';
import { exactTextOf, findDamage, type FoundDate, parseExactly } from './json-text.ts';
import { complete, pathOf, runEncode, type SchemaRuns, validate, validateText, whenReady } from './schema-runs.ts';
import type { SchemaIssue, SchemaResult, StandardSchema } from './standard-schema.ts';
import { storedFormOf } from './stored-form.ts';
import { UpdateMerge } from './update-merge.ts';
import {
  areSameAt,
  copyTree,
  type Difference,
  differencesOf,
  isAddition,
  isSameTree,
  type Path,
} from './value-tree.ts';
import { serializeUpdate, type ValueUpdate } from './value-update.ts';

/** The options of `Store.json`, `Store.hash` and `Store.list`. */
export interface ViewOptions<T, Input = T> {
  /** Validates each value that is written or read, and determines its type. */
  readonly schema?: StandardSchema<Input, T>;
}

/** The options of a view whose schema converts the stored JSON. Its reads and its writes both have the type `T`. */
export interface EncodedViewOptions<T, Stored = unknown> extends ViewOptions<T, Stored> {
  /** The inverse of the schema: converts a value to the JSON to store. It must not modify its argument. */
  readonly encode: (value: T) => Stored | Promise<Stored>;
}

const VIEW_OPTIONS: KnownOptions<EncodedViewOptions<unknown>> = { schema: 'other', encode: 'other' };

/** Limit on the warnings about one schema, whose paths may contain the keys of a record. */
const MAX_WARNINGS_PER_SCHEMA = 4;
const MAX_PATHS_SHOWN = 8;

const ADVICE = {
  date: 'a Date is stored as a string: use a number, or a schema that restores it, such as z.coerce.date()',
  unstable:
    'the schema would give another result at each read. Compute this part before the write, or use a default that ' +
    'the schema accepts back from JSON, such as z.coerce.date().default(…)',
  unstableEncode: 'encode gives another result each time, so an update would change this part',
};

const warnedPaths = new WeakMap<StandardSchema, Set<string>>();

/** A value that is ready to be stored, and the result of reading it back. */
export interface Encoded<T> {
  readonly bytes: Uint8Array;
  readonly value: T;
}

interface Serialized<T> extends Encoded<T> {
  /** The fields that are stored untransformed, although reads return them transformed. */
  readonly hidden?: readonly Difference[];
}

/** A value that the application has passed, and the schema's input that was made from it. */
interface Written {
  readonly given: unknown;
  /** The result of the option `encode`, or else `given`. */
  readonly encoded: unknown;
  /** In an update, the merge of `encoded` with the stored value. Otherwise `encoded`. */
  readonly input: unknown;
}

export class JsonCodec<T, Input> {
  readonly #name: string;
  readonly #schema: StandardSchema | undefined;
  readonly #encode: ((value: never) => unknown) | undefined;

  /** `name` describes the view in warnings. */
  constructor(options: ViewOptions<T, unknown> & Partial<EncodedViewOptions<T>>, name = 'a view') {
    if ('~standard' in Object(options)) throw new TorcError('invalid', 'pass the schema as an option: { schema }');
    warnOfIgnoredOptions('a view', options, VIEW_OPTIONS);
    const { schema, encode } = options;
    if (schema !== undefined && typeof schema?.['~standard']?.validate !== 'function') {
      throw new TorcError('invalid', 'the option schema must be a Standard Schema, such as one of Zod or Valibot');
    }
    if (encode !== undefined && typeof encode !== 'function') {
      throw new TorcError('invalid', 'the option encode must be a function');
    }
    this.#name = name;
    this.#schema = schema;
    this.#encode = encode;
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

  /** Validates and serializes a value. Later changes of `given` have no effect. */
  encode(given: Input, key: string, field?: string): Encoded<T> | Promise<Encoded<T>> {
    return complete(this.#put(given, { key, field }));
  }

  /** Like `encode`, for the argument of a command. */
  wordOf(given: Input, key: string, field?: string): Uint8Array | Promise<Uint8Array> {
    const word = whenReady(this.encode(given, key, field), ({ bytes }) => bytes);
    // The call may fail for another reason before it awaits this.
    if (word instanceof Promise) word.catch(() => {});
    return word;
  }

  /** Passes a stored value to `change`, and serializes the result. Returns `undefined` if `change` does. */
  async update(
    old: Uint8Array | undefined,
    key: string,
    change: (value: T | undefined) => Input | undefined | Promise<Input | undefined>,
  ): Promise<Encoded<T> | undefined> {
    const value = old && (await this.decode(old, key));
    const text = old && bufferOf(old).toString();
    if (text === undefined || (this.#encode === undefined && isStoredAs(value, text))) {
      const given = await change(value);
      return given === undefined ? undefined : this.encode(given, key);
    }
    const seen = copyTree(value);
    const merge = new UpdateMerge(await complete(this.#encodeTwice(value, { key })), this.#encode !== undefined, {
      key,
    });
    const given = await change(value);
    return given === undefined ? undefined : complete(this.#merge({ text, seen, merge }, given, { key }));
  }

  *#put(value: unknown, place: Place): SchemaRuns<Encoded<T>> {
    const given = this.#encode === undefined ? value : copyTree(value);
    const encoded = yield* this.#encodeOnce(given, place);
    return this.#warnOfStoredInput(yield* this.#serialize({ given, encoded, input: encoded }, place));
  }

  *#merge(
    { text, seen, merge }: Pick<ValueUpdate, 'text' | 'seen' | 'merge'>,
    given: unknown,
    place: Place,
  ): SchemaRuns<Encoded<T>> {
    const schema = this.#schema;
    const encoded = yield* this.#encodeOnce(given, place);
    datesOfValid(encoded, place);
    if (isSameTree(merge.before, encoded)) {
      const form = schema && (yield* storedFormOf(schema, { input: parseExactly(text), output: seen }, () => false));
      if (form?.unstable === undefined) return { bytes: Buffer.from(text), value: seen as T };
    }
    const serialize = (input: unknown): SchemaRuns<Serialized<T>> => this.#serialize({ given, encoded, input }, place);
    if (schema === undefined) return yield* serialize(merge.apply(parseExactly(text), encoded));
    return this.#warnOfStoredInput(
      yield* serializeUpdate(schema, { place, text, seen, given, encoded, merge }, serialize),
    );
  }

  *#encodeOnce(value: unknown, place: Place): SchemaRuns<unknown> {
    if (this.#encode === undefined) return value;
    const result = yield runEncode(this.#encode, value);
    if (result.issues !== undefined) throw invalidAt(place, result.issues);
    return result.value;
  }

  /** An update finds its changes by comparing results of `encode`, so those must be repeatable. */
  *#encodeTwice(value: unknown, place: Place): SchemaRuns<unknown> {
    if (this.#encode === undefined) return value;
    const first = copyTree(yield* this.#encodeOnce(value, place));
    const second = yield* this.#encodeOnce(value, place);
    const [difference] = differencesOf(first, copyTree(second));
    if (difference !== undefined) throw invalidAt(place, [{ message: ADVICE.unstableEncode, path: difference.path }]);
    return second;
  }

  *#serialize({ given, encoded, input }: Written, place: Place): SchemaRuns<Serialized<T>> {
    const schema = this.#schema;
    const dates = datesOfValid(input, place);
    const text = exactTextOf(input);
    const result: SchemaResult<unknown> = schema
      ? yield validateText(schema, text)
      : { value: input === given ? given : JSON.parse(text) };
    if (result.issues !== undefined) throw invalidAt(place, Array.from(result.issues, withDateAdvice(dates)));
    const value = result.value as T;
    const lost = lostDate(dates, schema && value);
    if (lost !== undefined) throw invalidAt(place, [{ message: ADVICE.date, path: lost }]);
    if (schema === undefined || isStoredAs(value, text)) return { bytes: Buffer.from(text), value };

    const isAllowed = (change: Difference): boolean =>
      input === encoded || isAddition(change) || areSameAt(change.path, input, encoded);
    const form = yield* storedFormOf(schema, { input: parseExactly(text), output: copyTree(value) }, isAllowed);
    if (form.unstable !== undefined) throw invalidAt(place, [{ message: ADVICE.unstable, path: form.unstable }]);
    // Do not warn of fields that `encode` has converted, or of conversions to a Date, which conceal no secret.
    const hidden = form.unstored.filter(
      ({ path, from, to }) =>
        from !== undefined && !types.isDate(to) && (encoded === given || areSameAt(path, encoded, given)),
    );
    return { bytes: Buffer.from(form.text), value, hidden };
  }

  #warnOfStoredInput(result: Serialized<T>): Encoded<T> {
    const [schema, changes] = [this.#schema, result.hidden];
    if (schema === undefined || changes === undefined || changes.length === 0) return result;
    const nameOf = (path: Path): string =>
      path.length === 0
        ? 'the value'
        : JSON.stringify(path.map((name) => (typeof name === 'number' ? '*' : name)).join('.'));
    const paths = [...new Set(changes.map(({ path }) => nameOf(path)))].slice(0, MAX_PATHS_SHOWN).join(', ');
    const warned = warnedPaths.get(schema) ?? new Set();
    if (warned.has(paths) || warned.size >= MAX_WARNINGS_PER_SCHEMA) return result;
    warnedPaths.set(schema, warned.add(paths));
    warnOnce(
      'TORC_INPUT_STORED',
      `the schema of ${this.#name} transforms ${paths} at each read, so its input is stored, not its output. ` +
        'Hash or encrypt a secret before the write. For a conversion, pass its inverse as the option encode, ' +
        'or a value that you compute from a read and write back is converted twice',
    );
    return result;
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
