/**
 * Converts the values of a view to and from JSON text.
 *
 * 1. A value is refused unless a read would return an equal one. The exceptions are harmless: a property that is
 *    `undefined` is omitted, and -0 becomes 0.
 * 2. With a schema, a read returns the output that the schema gave when the value was written. That output is stored if
 *    the schema leaves it unchanged, so a generated default is kept. Otherwise the input is stored, so a transformation
 *    is never applied twice.
 * 3. Without an asynchronous schema, both directions are synchronous, so calls are sent in the order of the program.
 */
import { bufferOf } from '../bytes.ts';
import { TorcError } from '../errors.ts';
import type { SchemaIssue, SchemaResult, StandardSchema } from './standard-schema.ts';

/** Published in `docs/reference/limits.md`. A circular value also reaches it. */
const MAX_DEPTH = 1000;
const MAX_PATH_PARTS_SHOWN = 8;

/** The options of `Store.json`, `Store.hash` and `Store.list`. */
export interface ViewOptions<T, Input = T> {
  /** Validates each value that is written or read, and determines its type. */
  readonly schema?: StandardSchema<Input, T>;
}

/**
 * Thrown with the code `invalid` when a value cannot be written as JSON, when a stored value is not JSON, or when
 * either does not match its schema.
 */
export class InvalidValue extends TorcError {
  override readonly name: string = 'InvalidValue';
  /** The whole key, including the prefix of its view. */
  readonly key: string;
  /** The reasons why the value is invalid. For a value in a hash, each issue's `path` starts with the field name. */
  readonly issues: readonly SchemaIssue[];
  /** The stored text, if the value was read. After a pop, this is the only copy of the element. */
  readonly text: string | undefined;

  constructor(key: string, issues: readonly SchemaIssue[], text?: string) {
    const subject = text === undefined ? 'the new value' : 'the stored value';
    const more = issues.length > 1 ? ` (and ${issues.length - 1} more)` : '';
    super('invalid', `${subject} of the key ${JSON.stringify(key)} is invalid${issueText(issues[0])}${more}`);
    this.key = key;
    this.issues = issues;
    this.text = text;
  }
}

/** A value that is ready to be stored, and the result of reading it back. */
export interface Encoded<T> {
  readonly bytes: Uint8Array;
  readonly value: T;
}

type Path = (string | number)[];

/** The position and the time of a `Date` in a value. */
type FoundDate = readonly [path: Path, timeMs: number];

export class JsonCodec<T, Input> {
  readonly #schema: StandardSchema<Input, T>['~standard'] | undefined;

  constructor(options: ViewOptions<T, Input>) {
    if ('~standard' in Object(options)) throw new TorcError('invalid', 'pass the schema as an option: { schema }');
    const { schema } = options;
    this.#schema = schema?.['~standard'];
    if (schema !== undefined && typeof this.#schema?.validate !== 'function') {
      throw new TorcError('invalid', 'the option schema must be a Standard Schema, such as one of Zod or Valibot');
    }
  }

  /** Parses and validates a stored value. `key`, and the `field` of a hash, are used for errors. */
  decode(bytes: Uint8Array, key: string, field?: string): T | Promise<T> {
    const text = utf8TextOf(bytes);
    if (text === undefined) throw invalidAt(key, field, [{ message: 'it is not UTF-8' }], bufferOf(bytes).toString());
    let parsed: unknown;
    try {
      parsed = JSON.parse(text);
    } catch (error) {
      if (!(error instanceof SyntaxError)) throw error;
      throw invalidAt(key, field, [{ message: 'it is not JSON' }], text);
    }
    if (this.#schema === undefined) return parsed as T;
    return whenReady(this.#validate(parsed), (result) => {
      if (result.issues !== undefined) throw invalidAt(key, field, result.issues, text);
      return result.value;
    });
  }

  /** Validates and serializes a value. Later changes of `input` have no effect. */
  encode(input: Input, key: string, field?: string): Encoded<T> | Promise<Encoded<T>> {
    const dates: FoundDate[] = [];
    const damage = findDamage(input, [], dates) ?? (this.#schema === undefined ? lostDate(dates, null) : undefined);
    if (damage !== undefined) throw invalidAt(key, field, [damage]);
    const text = JSON.stringify(input);
    if (this.#schema === undefined) return { bytes: Buffer.from(text), value: input as unknown as T };
    return whenReady(this.#validate(JSON.parse(text)), (result) => {
      if (result.issues !== undefined) throw invalidAt(key, field, Array.from(result.issues, withDateAdvice(dates)));
      const lost = lostDate(dates, result.value);
      if (lost !== undefined) throw invalidAt(key, field, [lost]);
      const { value } = result;
      return whenReady(this.#textToStore(text, value), (stored) => ({ bytes: Buffer.from(stored), value }));
    });
  }

  /** Returns the JSON of `output` if reading that gives `output` again, and otherwise `inputText`. */
  #textToStore(inputText: string, output: T): string | Promise<string> {
    const dates: FoundDate[] = [];
    if (findDamage(output, [], dates) !== undefined) return inputText;
    const text = JSON.stringify(output);
    if (text === inputText) return text;
    return whenReady(this.#validate(JSON.parse(text)), (again) => {
      if (again.issues !== undefined || findDamage(again.value, [], []) !== undefined) return inputText;
      return lostDate(dates, again.value) === undefined && JSON.stringify(again.value) === text ? text : inputText;
    });
  }

  /** An exception from the schema, such as one from a transformation, counts as an issue. */
  #validate(value: unknown): SchemaResult<T> | Promise<SchemaResult<T>> {
    const failed = (error: unknown): SchemaResult<T> => ({
      issues: [{ message: `the schema threw ${String(error)}` }],
    });
    try {
      const result = this.#schema?.validate(value) as SchemaResult<T> | Promise<SchemaResult<T>>;
      return 'then' in result ? Promise.resolve(result).catch(failed) : result;
    } catch (error) {
      return failed(error);
    }
  }
}

/** Calls `use` at once, unless `value` is a promise. */
export function whenReady<A, B>(value: A | Promise<A>, use: (value: A) => B | Promise<B>): B | Promise<B> {
  return value instanceof Promise ? value.then(use) : use(value);
}

/** Decodes UTF-8. Returns `undefined` for other bytes, which decoding would replace. */
export function utf8TextOf(bytes: Uint8Array): string | undefined {
  const text = bufferOf(bytes).toString();
  return text.includes('\ufffd') && !Buffer.from(text).equals(bytes) ? undefined : text;
}

function invalidAt(
  key: string,
  field: string | undefined,
  issues: readonly SchemaIssue[],
  text?: string,
): InvalidValue {
  const inField = ({ message, path = [] }: SchemaIssue): SchemaIssue => ({
    message,
    path: [...(field === undefined ? [] : [field]), ...path],
  });
  return new InvalidValue(key, Array.from(issues, inField), text);
}

/** Returns the first part of `value` that JSON would change or drop. Valid dates are added to `dates` instead. */
function findDamage(value: unknown, path: Path, dates: FoundDate[]): SchemaIssue | undefined {
  if (isJsonPrimitive(value)) return undefined;
  if (typeof value !== 'object' || value === null) {
    return damageAt(path, typeof value === 'number' || value === undefined ? String(value) : `a ${typeof value}`);
  }
  if (path.length >= MAX_DEPTH) return { message: `it is circular, or nested more than ${MAX_DEPTH} levels deep` };
  const isArray = Array.isArray(value);
  const prototype = Object.getPrototypeOf(value) as object | null;
  // Test runners such as Jest have built-in prototypes of their own, so those are not recognized by their identity.
  const isPlain = isArray ? Array.isArray(prototype) : prototype === null || Object.getPrototypeOf(prototype) === null;
  if (!isPlain) {
    const timeMs = timeMsOf(value);
    if (timeMs === undefined) return damageAt(path, `an instance of ${value.constructor?.name || 'a class'}`);
    if (Number.isNaN(timeMs)) return damageAt(path, 'an invalid Date');
    dates.push([[...path], timeMs]);
    return undefined;
  }
  for (const name of isArray ? value.keys() : Object.keys(value)) {
    const item = (value as Record<string | number, unknown>)[name];
    if (isJsonPrimitive(item) || (item === undefined && !isArray)) continue;
    path.push(name);
    const damage = findDamage(item, path, dates);
    if (damage !== undefined) return damage;
    path.pop();
  }
  return undefined;
}

function isJsonPrimitive(value: unknown): boolean {
  return typeof value === 'string' || typeof value === 'boolean' || value === null || Number.isFinite(value);
}

function damageAt(path: Path, what: string): SchemaIssue {
  return { message: `JSON cannot represent ${what}`, path };
}

const DATE_ADVICE = 'a Date is stored as a string: use a number, or a schema that restores it, such as z.coerce.date()';

/** Returns an issue for the first of the dates that `restored` does not have at the same path. */
function lostDate(dates: readonly FoundDate[], restored: unknown): SchemaIssue | undefined {
  const partAt = (path: Path): unknown =>
    path.reduce((part, name) => (part as Record<string | number, unknown> | undefined)?.[name], restored);
  const lost = dates.find(([path, timeMs]) => timeMsOf(partAt(path)) !== timeMs);
  return lost && { message: DATE_ADVICE, path: lost[0] };
}

/** A schema that expects a `Date` complains of a string, which would puzzle a caller who has passed a `Date`. */
function withDateAdvice(dates: readonly FoundDate[]): (issue: SchemaIssue) => SchemaIssue {
  const paths = new Set(dates.map(([path]) => path.join()));
  return (issue) => (paths.has(pathOf(issue).join()) ? { message: DATE_ADVICE, path: issue.path } : issue);
}

function timeMsOf(value: unknown): number | undefined {
  return Object.prototype.toString.call(value) === '[object Date]' ? (value as Date).getTime() : undefined;
}

function pathOf({ path = [] }: SchemaIssue): string[] {
  return Array.from(path, (part) => String(typeof part === 'object' ? part.key : part));
}

function issueText(issue: SchemaIssue | undefined): string {
  if (issue === undefined) return '';
  const path = pathOf(issue).slice(0, MAX_PATH_PARTS_SHOWN).join('.');
  return `${path === '' ? '' : ` at ${path}`}: ${issue.message}`;
}
