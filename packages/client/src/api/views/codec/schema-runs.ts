/**
 * Runs the application's schema, which may be asynchronous. Code that needs several runs is a generator that yields
 * each result, so that it stays synchronous with a synchronous schema.
 */
import { runAsSchema } from '../../schema-context.ts';
import type { SchemaIssue, SchemaResult, StandardSchema } from './standard-schema.ts';

type Pending = SchemaResult<unknown> | Promise<SchemaResult<unknown>>;

export type SchemaRuns<R> = Generator<Pending, R, SchemaResult<unknown>>;

const asynchronousSchemas = new WeakSet<StandardSchema>();

/** Runs the generator to its end. The result is a promise only if one of the runs was asynchronous. */
export function complete<R>(runs: SchemaRuns<R>, first: IteratorResult<Pending, R> = runs.next()): R | Promise<R> {
  let step = first;
  for (; step.done !== true; step = runs.next(step.value)) {
    if (step.value instanceof Promise) return step.value.then((result) => complete(runs, runs.next(result)));
  }
  return step.value;
}

export function validate(schema: StandardSchema, value: unknown): Pending {
  const run = (): Pending =>
    guarded(
      'the schema',
      () => schema['~standard'].validate(value),
      (result) => result,
    );
  return asynchronousSchemas.has(schema) ? runAsSchema(run) : run();
}

/** Validates a new value. When a schema first proves asynchronous, it is run again inside `runAsSchema`. */
export function validateText(schema: StandardSchema, text: string): Pending {
  const result = validate(schema, JSON.parse(text));
  if (!(result instanceof Promise) || asynchronousSchemas.has(schema)) return result;
  asynchronousSchemas.add(schema);
  return validate(schema, JSON.parse(text));
}

export function runEncode(encode: (value: never) => unknown, value: unknown): Pending {
  return guarded(
    'encode',
    () => encode(value as never),
    (encoded) => ({ value: encoded }),
  );
}

/** Calls `use` at once, unless `value` is a promise. */
export function whenReady<A, B>(value: A | Promise<A>, use: (value: A) => B | Promise<B>): B | Promise<B> {
  return value instanceof Promise ? value.then(use) : use(value);
}

export function pathOf({ path = [] }: SchemaIssue): string[] {
  return Array.from(path, (part) => String(typeof part === 'object' ? part.key : part));
}

/** An exception counts as an issue, and a promise of any realm or library becomes a native one. */
function guarded<A>(name: string, run: () => A | Promise<A>, resultOf: (value: A) => SchemaResult<unknown>): Pending {
  const failed = (error: unknown): SchemaResult<unknown> => ({
    issues: [{ message: `${name} threw ${String(error)}` }],
  });
  try {
    const value = run();
    const isPending = typeof (value as Partial<Promise<A>> | undefined)?.then === 'function';
    return isPending ? Promise.resolve(value).then(resultOf, failed) : resultOf(value as A);
  } catch (error) {
    return failed(error);
  }
}
