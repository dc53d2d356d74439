/**
 * Finds the JSON to store after an update. The merge (`update-merge.ts`) cannot follow every way in which a schema
 * restructures a value, so its result is checked by reading it. These inputs are tried in turn:
 *
 * 1. The changes, merged into the stored JSON.
 * 2. The changes, merged into the schema's output, for a schema that migrates an old form of the value. Hidden
 *    properties are kept only if the schema does not read them.
 * 3. The same without any hidden property, for a schema that rejects those of the old form.
 */
import { InvalidValue, invalidAt, type Place } from './invalid-value.ts';
import { parseExactly } from './json-text.ts';
import { type SchemaRuns, validate } from './schema-runs.ts';
import type { SchemaIssue, StandardSchema } from './standard-schema.ts';
import { propertiesRead, storedFormOf } from './stored-form.ts';
import type { UpdateMerge } from './update-merge.ts';
import {
  areSameAt,
  copyTree,
  type Difference,
  differencesOf,
  isAddition,
  leavesOf,
  partAt,
  withChanges,
} from './value-tree.ts';

const ADVICE = {
  computed: 'the schema computes this part, so its change would be lost: give the view the option encode',
  twice: 'the schema would transform this part a second time: give the view the option encode',
  restructured: 'the schema restructures this part, so an update cannot preserve it: write the whole value with put',
};

export interface ValueUpdate {
  readonly place: Place;
  /** The stored JSON. */
  readonly text: string;
  /** A copy of the value that the update's function received. */
  readonly seen: unknown;
  /** The value that it returned. */
  readonly given: unknown;
  /** The result of the option `encode` for `given`, or else `given`. */
  readonly encoded: unknown;
  readonly merge: UpdateMerge;
}

/** `serialize` validates an input, and returns a result with the schema's output. Throws `InvalidValue`. */
export function* serializeUpdate<R extends { readonly value: unknown; readonly hidden?: readonly Difference[] }>(
  schema: StandardSchema,
  update: ValueUpdate,
  serialize: (input: unknown) => SchemaRuns<R>,
): SchemaRuns<R> {
  const { encoded, merge, place, seen, text } = update;
  const schemaChanges = differencesOf(JSON.parse(text), seen);
  let stored = parseExactly(text);
  if (schemaChanges.some(isAddition)) {
    // Another program's value may lack generated defaults. Keep those that the function has seen.
    const form = yield* storedFormOf(schema, { input: stored, output: seen }, isAddition);
    if (form.unstable === undefined) stored = parseExactly(form.text);
  }
  const transformed = new Set(schemaChanges.flatMap((change) => (isAddition(change) ? [] : leavesOf(change.to))));
  let firstError: InvalidValue | undefined;
  function* attempt(input: unknown): SchemaRuns<R | undefined> {
    try {
      const result = yield* serialize(input);
      const read = {
        stored,
        // A normalization, whose result is stored, does no harm if it is applied again.
        transformed: (result.hidden?.length ?? 0) > 0 ? transformed : new Set(),
        input,
        output: copyTree(result.value),
        isRewritten: firstError !== undefined,
      };
      const issue = yield* checkRead(schema, update, read);
      if (issue === undefined) return result;
      throw invalidAt(place, [issue]);
    } catch (error) {
      if (!(error instanceof InvalidValue)) throw error;
      firstError ??= error;
      return undefined;
    }
  }

  const merged = yield* attempt(merge.apply(stored, encoded));
  if (merged !== undefined) return merged;
  const migration = differencesOf(JSON.parse(text), merge.before).filter(({ to }) => to !== undefined);
  const input = merge.apply(withChanges(stored, migration), encoded);
  const hidden = differencesOf(input, encoded).filter(({ to }) => to === undefined);
  const read = yield* propertiesRead(schema, input, hidden);
  const migrated = (yield* attempt(withChanges(input, [...read]))) ?? (yield* attempt(withChanges(input, hidden)));
  if (migrated === undefined) throw firstError as InvalidValue;
  return migrated;
}

interface Read {
  readonly stored: unknown;
  /** The leaves of `seen` that the schema has made from other values. */
  readonly transformed: ReadonlySet<unknown>;
  readonly input: unknown;
  readonly output: unknown;
  /** Whether `input` has the schema's output for the untouched parts too. */
  readonly isRewritten: boolean;
}

/** Returns an issue if `output` differs from the function's result, except by the normal treatment of new input. */
function* checkRead(
  schema: StandardSchema,
  { encoded, given, seen }: ValueUpdate,
  { input, isRewritten, output, stored, transformed }: Read,
): SchemaRuns<SchemaIssue | undefined> {
  const suspects: Difference[] = [];
  for (const difference of differencesOf(copyTree(given), output)) {
    const { path, from, to } = difference;
    const isUntouched = areSameAt(path, given, seen);
    // The schema computes this part from others.
    if (isUntouched && partAt(input, path) === undefined) continue;
    if (isUntouched && isRewritten && from !== undefined) return { message: ADVICE.restructured, path };
    suspects.push(difference);
    const isNewInput = encoded === given && areSameAt(path, input, given) && !areSameAt(path, input, stored);
    if (!isNewInput || from === undefined || to === undefined) continue;
    if (transformed.has(from)) return { message: ADVICE.twice, path };
    if (partAt(stored, path) === undefined && areSameAt(path, output, seen)) return { message: ADVICE.computed, path };
  }
  if (suspects.length === 0) return undefined;
  // The merge is at fault if the part would read differently without it.
  const unmerged = yield validate(schema, JSON.parse(JSON.stringify(encoded)));
  const fault = suspects.find(({ path }) => {
    const isFromStore = partAt(input, path) !== undefined && !areSameAt(path, input, encoded);
    if (unmerged.issues !== undefined) return isFromStore;
    return !areSameAt(path, output, unmerged.value) && (isFromStore || areSameAt(path, given, unmerged.value));
  });
  return fault && { message: ADVICE.restructured, path: fault.path };
}
