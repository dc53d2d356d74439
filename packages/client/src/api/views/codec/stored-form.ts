/**
 * Chooses the JSON to store for a value that its schema has changed. Every read runs the schema again, so each edit of
 * the input is kept only if a trial run still gives the original output.
 *
 * 1. A default and a normalization, such as a trimmed string, are stored. A stripped property is removed.
 * 2. Any other transformation keeps its input, so that it is never applied twice.
 * 3. A field that the schema computes, such as an age, may differ between reads. A default or an input may not.
 */
import { inspect, types } from 'node:util';
import { groupBy } from '@torc/base/group-by';
import { exactTextOf, findDamage, parseExactly } from './json-text.ts';
import { pathOf, type SchemaRuns, validate } from './schema-runs.ts';
import type { StandardSchema } from './standard-schema.ts';
import {
  childOf,
  copyTree,
  type Difference,
  differencesOf,
  isAddition,
  isContainer,
  leavesOf,
  namesOf,
  type Path,
  partAt,
  withChanges,
} from './value-tree.ts';

/** Published in `docs/reference/limits.md`. */
const MAX_TRIALS = 256;
const DAY_MS = 86_400_000;
/** No type accepts this value, so it has an effect wherever the schema reads it. */
const INVALID = Symbol('invalid');
const REJECTED: Path = [];

/** `unstored` has the allowed changes that each read makes again. Reads would disagree about the part `unstable`. */
interface StoredForm {
  readonly text: string;
  readonly unstored: readonly Difference[];
  readonly unstable?: Path | undefined;
}

/** `output` is a copy of the schema's output for `text`. `isAllowed` limits the changes to store. */
export function* storedFormOf(
  schema: StandardSchema,
  text: string,
  output: unknown,
  isAllowed: (change: Difference) => boolean,
): SchemaRuns<StoredForm> {
  const all = differencesOf(JSON.parse(text), output).filter(
    ({ from, to }) => !(types.isDate(to) && to.toJSON() === from),
  );
  const allowed = all.filter(isAllowed);
  if (allowed.length === 0 && all.every(({ to }) => to === undefined)) return { text, unstored: [] };
  const storable = allowed.filter(({ path, to }) =>
    to === undefined ? typeof path.at(-1) === 'string' : findDamage(to) === undefined,
  );
  const trials = new SchemaTrials(schema, parseExactly(text), output);
  const whole = storable.length === all.length ? withChanges(trials.input, all) : undefined;
  if (whole !== undefined && (yield* trials.wrongPartsOf(whole)).length === 0)
    return { text: exactTextOf(whole), unstored: [] };

  const added = yield* trials.apply(storable.filter(isAddition));
  const replaced = yield* trials.apply(storable.filter(({ from, to }) => from !== undefined && to !== undefined));
  const stored = new Set([...added, ...replaced].map(({ path }) => keyOf(path)));
  // An added property that the schema ignores is computed from others, and is no default.
  const missing = missingProperties(trials.input, output).filter(isAllowed);
  const removals = [...added, ...missing.filter(({ isOpaque }) => !isOpaque)];
  for (const [, level] of [...groupBy(removals, ({ path }) => path.length)].sort(([a], [b]) => a - b)) {
    const ignored = yield* trials.ignored(level.filter(({ path }) => partAt(trials.input, path) !== undefined));
    const removed = yield* trials.apply(ignored.map(asRemoval));
    for (const { path } of removed) stored.add(keyOf(path));
  }
  const undecided = missing.filter((one) => (trials.isExhausted || one.isOpaque) && !stored.has(keyOf(one.path)));
  for (const { path } of yield* trials.removeUnread(undecided)) stored.add(keyOf(path));
  const unstored = all.filter(({ path }) => !stored.has(keyOf(path)));
  const unstable = yield* trials.findUnstable(unstored);
  return { text: exactTextOf(trials.input), unstored: unstored.filter(isAllowed), unstable };
}

/** Runs a schema on edited forms of an input, and compares the results with its original output. */
export class SchemaTrials {
  input: unknown;
  readonly #schema: StandardSchema;
  readonly #output: unknown;
  #trialCount = 0;

  constructor(schema: StandardSchema, input: unknown, output: unknown) {
    this.input = input;
    this.#schema = schema;
    this.#output = output;
  }

  get isExhausted(): boolean {
    return this.#trialCount > MAX_TRIALS;
  }

  /** Runs the schema on `input` with `edits`, and lists the parts that differ. An invalid value differs as a whole. */
  *wrongPartsOf(input: unknown, edits: readonly Omit<Difference, 'from'>[] = []): SchemaRuns<Path[]> {
    const result = yield validate(this.#schema, withChanges(JSON.parse(exactTextOf(input)), edits));
    if (result.issues !== undefined) return [REJECTED, ...Array.from(result.issues, pathOf)];
    return differencesOf(this.#output, copyTree(result.value)).map(({ path }) => path);
  }

  /** Makes those of the changes that leave the output as it is, and returns them. */
  *apply(changes: readonly Difference[]): SchemaRuns<readonly Difference[]> {
    const harmless = yield* this.#select(changes, false, []);
    if (harmless.length > 0) this.input = withChanges(this.input, harmless);
    return harmless;
  }

  /** Returns those of the properties whose values have no effect on the output. Their parents must be in the input. */
  ignored(properties: readonly Difference[]): SchemaRuns<readonly Difference[]> {
    return this.#select(properties, true, []);
  }

  /** Removes those of the properties that the schema skips when it reads their objects, and returns them. */
  *removeUnread(properties: readonly Difference[]): SchemaRuns<readonly Difference[]> {
    if (properties.length === 0) return [];
    const input: unknown = JSON.parse(exactTextOf(this.input));
    const reads = new Map<unknown, Set<unknown>>();
    copyTree(input, (object) => {
      for (let [name, value] of Array.isArray(object) ? [] : Object.entries(object)) {
        const get = (): unknown => (reads.set(object, (reads.get(object) ?? new Set()).add(name)), value);
        const set = (next: unknown): void => void (value = next);
        Object.defineProperty(object, name, { get, set });
      }
    });
    const parents = properties.map(({ path }) => partAt(input, path.slice(0, -1)));
    reads.clear();
    const result = yield validate(this.#schema, input);
    if (result.issues !== undefined) return [];
    // An instance may keep its input and read it later. This calls its getters and `toJSON`, and ignores their errors.
    const shown = Object.defineProperty({ result }, 'json', { get: () => JSON.stringify(result) });
    inspect(shown, { getters: true, showHidden: true, depth: null, maxArrayLength: null });
    this.#trialCount = 0;
    const isUnread = ({ path }: Difference, at: number): boolean => reads.get(parents[at])?.has(path.at(-1)) === false;
    return yield* this.apply(properties.filter(isUnread).map(asRemoval));
  }

  /** Returns a default or an input that each read would turn into another value. */
  *findUnstable(unstored: readonly Difference[]): SchemaRuns<Path | undefined> {
    const suspects = unstored.flatMap(({ path, from, to }) => (from === undefined && hasCurrentTime(to) ? [path] : []));
    if (unstored.length > 0 && (yield* this.wrongPartsOf(this.input)).length > 0) {
      // The clock may have ticked since the first run, which must not fail a write at random. Compare two more runs.
      const result = yield validate(this.#schema, JSON.parse(exactTextOf(this.input)));
      const again = new SchemaTrials(this.#schema, this.input, result.issues ?? copyTree(result.value));
      for (const path of yield* again.wrongPartsOf(this.input)) suspects.push(path);
    }
    for (const [first = []] of groupBy(suspects, nameOf).values()) {
      const path = prefixesOf(first).find((prefix) => !isContainer(partAt(this.input, prefix)));
      if (path === undefined || (yield* this.wrongPartsOf(this.input, [{ path, to: INVALID }]))[0] !== REJECTED)
        continue;
      if (partAt(this.input, path) !== undefined) return path;
      // A strict object also rejects a computed field, but unlike a default, even one that is `undefined`.
      if ((yield* this.wrongPartsOf(this.input, [{ path, to: undefined }]))[0] !== REJECTED) return path;
    }
    return undefined;
  }

  /** Adds the harmless changes to `kept`. After a failure, it drops the changes at fault, or else splits them. */
  *#select(changes: readonly Difference[], isProbe: boolean, kept: Difference[]): SchemaRuns<Difference[]> {
    if (changes.length === 0 || (this.#trialCount += 1) > MAX_TRIALS) return kept;
    const tried = [...kept, ...changes];
    const probes = isProbe ? tried.map(({ path }) => ({ path, to: INVALID })) : [];
    let wrong = yield* this.wrongPartsOf(isProbe ? this.input : withChanges(this.input, tried), probes);
    const written = new Set(tried.flatMap(({ path, to }) => (isProbe || to === undefined ? [] : keyOf(path))));
    const isWritten = (path: Path): boolean => prefixesOf(path).some((prefix) => written.has(keyOf(prefix)));
    if (wrong[0] !== REJECTED && !wrong.every(isWritten)) {
      const varying = new Set((yield* this.wrongPartsOf(this.input)).map(keyOf));
      wrong = wrong.filter((path) => isWritten(path) || !varying.has(keyOf(path)));
    }
    if (wrong.length === 0) return tried;
    const faulty = new Set(wrong.flatMap(prefixesOf).map(keyOf));
    const others = changes.filter(({ path }) => !faulty.has(keyOf(path)));
    if (others.length < changes.length) return yield* this.#select(others, isProbe, kept);
    const groups = [...groupBy(changes, ({ path }) => nameOf(path)).values()];
    if (groups.length === 1) return kept;
    const firstHalf = yield* this.#select(groups.splice(0, groups.length >> 1).flat(), isProbe, kept);
    return yield* this.#select(groups.flat(), isProbe, firstHalf);
  }
}

/** Lists the properties of the input, at any depth, that the output lacks. It may conceal the opaque ones. */
function missingProperties(
  input: unknown,
  output: unknown,
  path: Path = [],
  isInOpaque = false,
): (Difference & { readonly isOpaque: boolean })[] {
  if (!isContainer(input)) return [];
  const isOpaque = isInOpaque || hidesState(output);
  return [...namesOf(input)].flatMap((name) => {
    const [from, to] = [input[name], childOf(output, name)];
    const inner = missingProperties(from, to, isContainer(from) ? [...path, name] : path, isOpaque);
    return to === undefined && typeof name === 'string'
      ? [{ path: [...path, name], from, to, isOpaque }, ...inner]
      : inner;
  });
}

function asRemoval(change: Difference): Difference {
  return { ...change, to: undefined };
}

/** A comparison of outputs cannot show what a closure or a private field has taken from the input. */
function hidesState(value: unknown): boolean {
  if (isContainer(value)) return !Array.isArray(value) && Object.values(value).some((one) => typeof one === 'function');
  if (Object(value) !== value || Symbol.iterator in (value as object)) return false;
  return Object.keys(value as object).length === 0 || String((value as object).constructor).includes('#');
}

/** Two runs agree on a default from the clock, but later reads would not. */
function hasCurrentTime(value: unknown): boolean {
  const isNow = (timeMs: number): boolean => Math.abs(timeMs - Date.now()) <= DAY_MS;
  return leavesOf(value).some((leaf) => {
    if (typeof leaf === 'number') return isNow(leaf) || isNow(leaf * 1000);
    // An expiry such as "in 30 days" has the clock's milliseconds. A fixed date is the start or the end of a second.
    if (types.isDate(leaf) && leaf.getTime() > Date.now() && ![0, 999].includes(leaf.getUTCMilliseconds())) return true;
    return (typeof leaf === 'string' || types.isDate(leaf)) && isNow(new Date(leaf).getTime());
  });
}

function prefixesOf(path: Path): Path[] {
  return [[], ...path.map((_, at) => path.slice(0, at + 1))];
}

function keyOf(path: Path): string {
  return JSON.stringify(path.map(String));
}

function nameOf(path: Path): unknown {
  return path.findLast((name) => typeof name === 'string');
}
