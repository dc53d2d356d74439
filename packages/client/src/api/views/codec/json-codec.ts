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
import { type KnownOptions, warnOfIgnoredOptions } from '../../options.ts';
import { warnOnce } from '../../warnings.ts';
import { invalidAt, type Place } from './invalid-value.ts';
import { exactTextOf, findDamage, type FoundDate, parseExactly } from './json-text.ts';
import { complete, pathOf, runEncode, type SchemaRuns, validate, validateText, whenReady } from './schema-runs.ts';
import type { SchemaIssue, StandardSchema } from './standard-schema.ts';
import { storedFormOf } from './stored-form.ts';
import { UpdateMerge } from './update-merge.ts';
import { areSameAt, copyTree, type Difference, differencesOf, isAddition, leavesOf, type Path } from './value-tree.ts';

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
  encode: 'other',
  stripOnUpdate: 'boolean',
};

/** Limit on the warnings about one schema, whose paths may contain the keys of a record. */
const MAX_WARNINGS_PER_SCHEMA = 4;
const MAX_PATHS_SHOWN = 8;

const ADVICE = {
  date: 'a Date is stored as a string: use a number, or a schema that restores it, such as z.coerce.date()',
  unstable:
    'the schema would give another result at each read. Compute this part before the write, or use a default that ' +
    'the schema accepts back from JSON, such as z.coerce.date().default(…)',
  twice: 'the schema would transform this part a second time: give the view the option encode',
  unstableEncode: 'encode gives another result each time, so an update would change this part',
};

const warnedPaths = new WeakMap<StandardSchema, Set<string>>();

export class JsonCodec<T, Input> {
  readonly #name: string;
  readonly #schema: StandardSchema | undefined;
  readonly #encode: ((value: never) => unknown) | undefined;
  readonly #stripsOnUpdate: boolean;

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
    const bytes = complete(this.#write(given, { key, field }));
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
    const isPlain = text === undefined || (this.#encode === undefined && isStoredAs(seen, text));
    const merge = isPlain ? undefined : await complete(this.#beginMerge(text, seen, { key }));
    const given = await (merge === undefined ? change(seen) : merge.track(seen, change));
    return given === undefined ? undefined : complete(this.#write(given, { key }, merge));
  }

  *#beginMerge(text: string, seen: unknown, place: Place): SchemaRuns<UpdateMerge> {
    const [copy, before] = [copyTree(seen), copyTree(yield* this.#encoded(seen, place))];
    // An update finds its changes by comparing results of `encode`, so those must be repeatable.
    const [difference] = this.#encode ? differencesOf(before, copyTree(yield* this.#encoded(seen, place))) : [];
    if (difference !== undefined) throw invalidAt(place, [{ message: ADVICE.unstableEncode, path: difference.path }]);
    // Another program's value may lack generated defaults. Keep those that the function sees.
    const form = this.#schema && (yield* storedFormOf(this.#schema, text, copy, isAddition));
    return new UpdateMerge({ stored: parseExactly(form?.text ?? text), seen: copy, before, place });
  }

  *#encoded(value: unknown, place: Place): SchemaRuns<unknown> {
    if (this.#encode === undefined) return value;
    const result = yield runEncode(this.#encode, value);
    if (result.issues !== undefined) throw invalidAt(place, result.issues);
    return result.value;
  }

  *#write(given: unknown, place: Place, merge?: UpdateMerge): SchemaRuns<Uint8Array> {
    const [schema, encoded] = [this.#schema, yield* this.#encoded(given, place)];
    const dates = datesOfValid(encoded, place);
    const input = merge === undefined ? encoded : yield* merge.inputFor(schema, given, encoded);
    const text = exactTextOf(input);
    const result = schema ? yield validateText(schema, text) : { value: undefined };
    if (result.issues !== undefined) throw invalidAt(place, Array.from(result.issues, withDateAdvice(dates)));
    const lost = lostDate(input === encoded ? dates : datesOfValid(input, place), result.value);
    if (lost !== undefined) throw invalidAt(place, [{ message: ADVICE.date, path: lost }]);
    if (schema === undefined || isStoredAs(result.value, text)) return Buffer.from(text);

    const isAllowed = ({ path, from, to }: Difference): boolean => {
      if (input === encoded || from === undefined || (to === undefined && this.#stripsOnUpdate)) return true;
      // The schema may have sorted an array, so do not overwrite an element that has parts from the store.
      const elementAt = to === undefined ? -1 : path.findIndex((name) => typeof name === 'number');
      return areSameAt(elementAt < 0 ? path : path.slice(0, elementAt + 1), input, encoded);
    };
    const form = yield* storedFormOf(schema, text, copyTree(result.value), isAllowed);
    if (form.unstable !== undefined) throw invalidAt(place, [{ message: ADVICE.unstable, path: form.unstable }]);
    // Do not warn of fields that `encode` has converted, or of conversions to a Date, which conceal no secret.
    const changes = form.unstored.filter(({ from, to }) => from !== undefined && !types.isDate(to));
    if (merge !== undefined && encoded === given && changes.length > 0) {
      const { seen, stored } = merge.update;
      const results = new Set(differencesOf(stored, seen).flatMap((one) => (isAddition(one) ? [] : leavesOf(one.to))));
      const copied = changes.find(
        ({ path, from, to }) => to !== undefined && results.has(from) && !areSameAt(path, input, stored),
      );
      if (copied !== undefined) throw invalidAt(place, [{ message: ADVICE.twice, path: copied.path }]);
    }
    this.#warnOfStoredInput(
      schema,
      changes.filter(({ path }) => areSameAt(path, encoded, given)),
    );
    return Buffer.from(form.text);
  }

  #warnOfStoredInput(schema: StandardSchema, changes: readonly Difference[]): void {
    if (changes.length === 0) return;
    const nameOf = (path: Path): string =>
      path.length === 0
        ? 'the value'
        : JSON.stringify(path.map((name) => (typeof name === 'number' ? '*' : name)).join('.'));
    const paths = [...new Set(changes.map(({ path }) => nameOf(path)))].slice(0, MAX_PATHS_SHOWN).join(', ');
    const warned = warnedPaths.get(schema) ?? new Set();
    if (warned.has(paths) || warned.size >= MAX_WARNINGS_PER_SCHEMA) return;
    warnedPaths.set(schema, warned.add(paths));
    warnOnce(
      'TORC_INPUT_STORED',
      `the schema of ${this.#name} transforms ${paths} at each read, so its input is stored, not its output. ` +
        'Hash or encrypt a secret before the write. For a conversion, pass its inverse as the option encode, ' +
        'or a value that you compute from a read and write back is converted twice',
    );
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
