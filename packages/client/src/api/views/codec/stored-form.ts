/**
 * Chooses the JSON to store for a value that its schema has changed. Every read runs the schema again, so the stored
 * text must give the same output each time.
 *
 * 1. A change that survives a second run is stored: a generated default, a trimmed string, a removed property.
 * 2. For any other change the input is stored, so that a transformation is never applied twice.
 * 3. The chosen text has been run through the schema, and has given the original output. Without such a text, the value
 *    cannot be stored.
 */
import { types } from 'node:util';
import { exactTextOf, findDamage } from './json-text.ts';
import { pathOf, type SchemaRuns, validate } from './schema-runs.ts';
import type { StandardSchema } from './standard-schema.ts';
import {
  copyTree,
  type Difference,
  differencesOf,
  isAddition,
  leavesOf,
  type Path,
  partAt,
  withChanges,
} from './value-tree.ts';

const DAY_MS = 86_400_000;
/** Limit on the pauses for one schema. Published in `docs/reference/limits.md`. */
const MAX_CLOCK_CHECKS = 16;

/** For each schema, the names of the properties that were found not to follow the clock. */
const clockChecked = new WeakMap<StandardSchema, Set<unknown>>();

export type StoredForm =
  /** `unstored` has the allowed changes that each read must make again. */
  | { readonly text: string; readonly unstored: readonly Difference[]; readonly unstable?: undefined }
  /** Reads would disagree about this part. */
  | { readonly unstable: Path };

export interface Validated {
  /** The schema's input, which may have the numbers of `parseExactly`. */
  readonly input: unknown;
  /** A copy of the schema's output, by `copyTree`. */
  readonly output: unknown;
}

/** `isAllowed` limits the changes that may be stored. */
export function* storedFormOf(
  schema: StandardSchema,
  value: Validated,
  isAllowed: (change: Difference) => boolean,
): SchemaRuns<StoredForm> {
  const inputText = exactTextOf(value.input);
  const all = differencesOf(JSON.parse(inputText), value.output).filter(
    ({ from, to }) => !(types.isDate(to) && to.toJSON() === from),
  );
  if (all.length === 0) return { text: inputText, unstored: [] };
  const checked = clockChecked.get(schema) ?? new Set();
  const names = all.filter(mayFollowClock).map(({ path }) => path.findLast((name) => typeof name === 'string'));
  const checksClock = checked.size < MAX_CLOCK_CHECKS && names.some((name) => !checked.has(name));
  // Two runs within one millisecond would agree even if the schema reads the clock.
  if (checksClock) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1.1);
  const form = yield* search(schema, value, all, all.filter(isAllowed));
  if (checksClock && form.unstable === undefined) {
    clockChecked.set(schema, new Set([...checked, ...new Set(names)].slice(0, MAX_CLOCK_CHECKS)));
  }
  return form;
}

/** Searches for JSON that reproduces the output, by applying smaller and smaller subsets of the schema's changes. */
function* search(
  schema: StandardSchema,
  value: Validated,
  all: readonly Difference[],
  allowed: readonly Difference[],
): SchemaRuns<StoredForm> {
  const storable = allowed.filter(({ path, to }) =>
    to === undefined ? typeof path.at(-1) === 'string' : findDamage(to) === undefined,
  );
  let trial = storable.length === all.length ? yield* tryChanges(schema, value, storable) : undefined;
  if (trial?.wrong.length === 0) return { text: trial.text, unstored: [] };

  // An added property is a default only if the schema reads it. Otherwise it is computed from others. Likewise, a
  // removed property that the schema reads is not unknown, but the source of others.
  const read = yield* propertiesRead(schema, value.input, all);
  const isDefault = (change: Difference): boolean => isAddition(change) && read.has(change);
  let changes = storable.filter((change) => isDefault(change) || (!isAddition(change) && !read.has(change)));
  let unstable: Path = [];
  // A failed validation has no output to compare, so finding all unstorable changes can take two trials.
  for (const fallback of [undefined, undefined, undefined, changes.filter(isDefault), []]) {
    changes = fallback ?? withoutOverlap(changes, trial?.wrong ?? []);
    trial = yield* tryChanges(schema, value, changes, trial);
    const stored = new Set(changes);
    // A default from a coarse clock, such as today's date, gives the same result twice.
    const lostTime = all.find((change) => isDefault(change) && !stored.has(change) && hasTimeWithin(DAY_MS, change));
    const wrong = trial.wrong[0] ?? lostTime?.path;
    if (wrong === undefined) return { text: trial.text, unstored: allowed.filter((change) => !stored.has(change)) };
    if (fallback === undefined) unstable = wrong;
  }
  return { unstable };
}

interface Trial {
  readonly text: string;
  /** The paths at which `text` fails validation, or gives an output other than the expected one. */
  readonly wrong: readonly Path[];
}

function* tryChanges(
  schema: StandardSchema,
  { input, output }: Validated,
  changes: readonly Difference[],
  previous?: Trial,
): SchemaRuns<Trial> {
  const text = exactTextOf(withChanges(input, changes));
  if (text === previous?.text) return previous;
  const result = yield validate(schema, JSON.parse(text));
  if (result.issues !== undefined)
    return { text, wrong: result.issues.length === 0 ? [[]] : Array.from(result.issues, pathOf) };
  return { text, wrong: differencesOf(output, copyTree(result.value)).map(({ path }) => path) };
}

/** Returns those of the added and removed properties that the schema reads from its input. */
export function* propertiesRead(
  schema: StandardSchema,
  input: unknown,
  changes: readonly Difference[],
): SchemaRuns<ReadonlySet<Difference>> {
  const read = new Set<Difference>();
  const probed = changes.filter(({ path, from, to }) => path.length > 0 && (from === undefined || to === undefined));
  if (probed.length === 0) return read;
  const probe: unknown = JSON.parse(exactTextOf(input));
  for (const change of probed) {
    let value = copyTree(change.from);
    Object.defineProperty(partAt(probe, change.path.slice(0, -1)), change.path.at(-1) as string, {
      enumerable: value !== undefined,
      configurable: true,
      get: () => (read.add(change), value),
      set(next: unknown): void {
        value = next;
      },
    });
  }
  yield validate(schema, probe);
  return read;
}

/** Drops the changes that contain one of the parts, or lie within one. */
function withoutOverlap(changes: readonly Difference[], parts: readonly Path[]): Difference[] {
  const prefixesOf = (path: Path): string[] => ['', ...path.map((_, at) => path.slice(0, at + 1).join('.'))];
  const [exact, above] = [new Set(parts.map((path) => path.join('.'))), new Set(parts.flatMap(prefixesOf))];
  return changes.filter(({ path }) => !above.has(path.join('.')) && !prefixesOf(path).some((one) => exact.has(one)));
}

/** Whether the part is an added number, such as an age, or has an instance or a time within about a year. */
function mayFollowClock(change: Difference): boolean {
  const isSuspect = (leaf: unknown): boolean =>
    Object(leaf) === leaf || (isAddition(change) && typeof leaf === 'number');
  return leavesOf(change.to).some(isSuspect) || hasTimeWithin(400 * DAY_MS, change);
}

/** Whether the new part has a `Date`, an ISO date or a Unix time within this distance from the present. */
function hasTimeWithin(distanceMs: number, { to }: Difference): boolean {
  const isNear = (timeMs: number): boolean => Math.abs(timeMs - Date.now()) <= distanceMs;
  return leavesOf(to).some((leaf) => {
    if (typeof leaf === 'number') return isNear(leaf) || isNear(leaf * 1000);
    if (typeof leaf === 'string') return /^\d{4}-\d\d-\d\d/.test(leaf) && isNear(Date.parse(leaf));
    return types.isDate(leaf) && isNear(leaf.getTime());
  });
}
