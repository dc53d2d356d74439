/**
 * Chooses the JSON to store for a value that its schema has changed. Every read runs the schema again, so the stored
 * form is the schema's own result, converted by `encode` if the view has that, and the schema must accept it unchanged.
 *
 * 1. A default, a trimmed string and a stripped property pass this test. A hash or a multiplication does not.
 * 2. A *computed* property, such as an age, is one that the schema returns but never reads. It need not pass the test.
 */
import { invalidAt, type Place } from './invalid-value.ts';
import { findDamage } from './json-text.ts';
import { pathOf, type SchemaRuns, validate, validateText } from './schema-runs.ts';
import type { StandardSchema } from './standard-schema.ts';
import {
  areSameAt,
  copyTree,
  type Difference,
  differencesOf,
  isAddition,
  isContainer,
  type Path,
  partAt,
  withChanges,
} from './value-tree.ts';

const NEEDS_ENCODE =
  'the schema changes this part, and does not accept its own result unchanged. Give the view the inverse of a ' +
  'conversion as the option encode, and compute a hash before the write';
const GENERATED =
  'the schema generates this part, and does not accept it back from JSON. Compute it before the write, use a default ' +
  'such as z.coerce.date().default(…), or give the view the option encode';
const NOT_INVERSE =
  'the schema changes this part, and the option encode does not reverse that. Compute a hash before the write';

/** A conversion and its inverse may round a number differently. */
const ROUNDING_ERROR = 1e-13;

/** A run of a schema. `output` is a copy of its result for the JSON `text`. */
export interface SchemaRun {
  readonly schema: StandardSchema;
  readonly text: string;
  readonly output: unknown;
}

export interface StoredForm {
  /** JSON, except that it may have dates. */
  readonly value: unknown;
  /** The computed properties that `value` omits. */
  readonly omitted: readonly Path[];
}

/** Returns the stored form for a view without `encode`, or throws `InvalidValue`. */
export function* storedFormOf(run: SchemaRun, place: Place): SchemaRuns<StoredForm> {
  const input: unknown = JSON.parse(run.text);
  const changes = differencesOf(input, run.output);
  if (changes.length === 0) return { value: input, omitted: [] };
  const refuse = (path: Path): never => {
    const isGenerated = partAt(input, path) === undefined && changes.every(({ to }) => to !== undefined);
    throw invalidAt(place, [{ message: isGenerated ? GENERATED : NEEDS_ENCODE, path }]);
  };
  const removed = changes.filter(({ to }) => to === undefined).map(({ path }) => path);
  const instances = changes.filter(({ to }) => to !== undefined && findDamage(to) !== undefined);
  const asJson = instances.map(({ path, from, to }) => {
    // No comparison shows whether a closure or a private field has taken a value from the input.
    if (from === undefined) return { path, to: removed.length === 0 ? undefined : refuse(path) };
    const json = jsonOf(to, from);
    return { path, to: differencesOf(from, json).every(isAddition) ? json : refuse(path) };
  });
  const whole = withChanges(run.output, asJson);
  const wrong = yield* wrongPartsOf(run, JSON.stringify(whole));
  if (wrong?.length === 0) return { value: whole, omitted: [] };

  // A strict object rejects its own computed properties.
  const suspects = wrong ?? changes.filter(isAddition).map(({ path }) => path);
  const read = yield* propertiesReadBy(run, [...removed, ...suspects]);
  const renamed = removed.find((path) => read.has(path));
  if (renamed !== undefined) refuse(renamed);
  const omitted = suspects.filter((path) => !read.has(path));
  const value = withChanges(
    whole,
    omitted.map((path) => ({ path, to: undefined })),
  );
  // A strict object rejects them even as `undefined`. Any other schema has rejected a value, which it read from a copy.
  if (wrong === undefined && omitted[0] && (yield validate(run.schema, copyTree(value))).issues === undefined)
    refuse(omitted[0]);
  const text = JSON.stringify(value);
  const varying = new Set(omitted.map(String));
  const [fault] =
    (yield* wrongPartsOf(run, text, (path) => varying.has(String(path)))) ?? (yield* rejectedPartsOf(run, text));
  return fault === undefined ? { value, omitted } : refuse(fault);
}

/** Whether a view with `encode` reads the value that was given. */
export function readsBack(run: SchemaRun, given: unknown): boolean {
  return differencesOf(given, run.output).every(isRoundingError);
}

/** Throws `InvalidValue` unless the schema turns `encoded`, the result of `encode` for its output, into that output. */
export function* requireInverse(run: SchemaRun, encoded: unknown, place: Place): SchemaRuns<void> {
  const result = yield validateText(run.schema, JSON.stringify(encoded));
  if (result.issues !== undefined) throw invalidAt(place, [{ message: NOT_INVERSE, path: result.issues[0]?.path }]);
  const differences = differencesOf(run.output, copyTree(result.value)).filter((one) => !isRoundingError(one));
  if (differences.length === 0) return;
  const read = yield* propertiesReadBy(
    run,
    differences.map(({ path }) => path),
  );
  const again = yield validateText(run.schema, run.text);
  const fault = differences.find(
    ({ path }) =>
      again.issues !== undefined || areSameAt(path, run.output, again.value) || (path.length > 0 && read.has(path)),
  );
  if (fault !== undefined) throw invalidAt(place, [{ message: NOT_INVERSE, path: fault.path }]);
}

/**
 * Lists the parts in which a read of `text` differs from the run, or returns `undefined` if the schema rejects it. A
 * part that `mayVary` does not count if a repetition of the run changes it too, as it would an age.
 */
export function* wrongPartsOf(
  run: SchemaRun,
  text: string,
  mayVary?: (path: Path) => boolean,
): SchemaRuns<Path[] | undefined> {
  const result = yield validateText(run.schema, text);
  if (result.issues !== undefined) return undefined;
  const differences = differencesOf(run.output, copyTree(result.value));
  const again = mayVary && differences.length > 0 ? yield validateText(run.schema, run.text) : undefined;
  const varies = ({ path, to }: Difference): boolean =>
    again !== undefined &&
    again.issues === undefined &&
    to !== undefined &&
    mayVary?.(path) === true &&
    !areSameAt(path, run.output, again.value);
  return differences.filter((one) => !varies(one)).map(({ path }) => path);
}

function* rejectedPartsOf({ schema }: SchemaRun, text: string): SchemaRuns<Path[]> {
  const { issues = [] } = yield validateText(schema, text);
  return [...Array.from(issues, pathOf), []];
}

/**
 * Returns those of the paths that the schema reads by name, or that are no properties of the input's objects. The
 * getters are not enumerable, because a strict or a loose object lists all properties.
 */
function* propertiesReadBy({ schema, text }: SchemaRun, paths: readonly Path[]): SchemaRuns<ReadonlySet<Path>> {
  const input: unknown = JSON.parse(text);
  const read = new Set<Path>();
  const parts = paths.map((path) => ({ path, parent: partAt(input, path.slice(0, -1)), value: partAt(input, path) }));
  for (const { path, parent, value } of parts) {
    const name = path.at(-1);
    if (typeof name !== 'string' || !isContainer(parent)) read.add(path);
    else
      Object.defineProperty(parent, name, {
        get: () => (read.add(path), value),
        enumerable: false,
        configurable: true,
      });
  }
  yield validate(schema, input);
  return read;
}

/** Returns the JSON of an instance of a class or of a `bigint`, or `null` if it has none. */
function jsonOf(value: unknown, source: unknown): unknown {
  if (typeof value === 'bigint') return String(value) === String(source) ? source : String(value);
  try {
    return JSON.parse(JSON.stringify(value) ?? 'null');
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    return null;
  }
}

function isRoundingError({ from, to }: Difference): boolean {
  return (
    typeof from === 'number' &&
    typeof to === 'number' &&
    !(Number.isInteger(from) && Number.isInteger(to)) &&
    Math.abs(from - to) <= ROUNDING_ERROR * Math.abs(from)
  );
}
