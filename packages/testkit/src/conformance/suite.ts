/**
 * The framework for conformance suites. A suite tests the contract of one injected interface (a port), such as `Disk`
 * or `Clock`, with one test case per clause of the contract. The simulated and the real implementation must pass the
 * same cases. Suites are plain data, so they work with any test runner.
 *
 * 1. A case receives a function `make`, which creates a test fixture. A fixture holds a fresh
 *    implementation and the means to control it. The case must close the fixture.
 * 2. A case fails by throwing `SuiteFailure`. It uses no test runner, timer or file directly.
 */
export interface ConformanceCase<Fixture> {
  readonly name: string;
  run(make: () => Promise<Fixture>): Promise<void>;
}

export interface Closable {
  close(): Promise<void>;
}

export class SuiteFailure extends Error {
  override readonly name = 'SuiteFailure';
}

/**
 * Defines a test case that creates one test fixture, runs `body` on it, and closes the fixture even if `body`
 * fails.
 */
export function defineCase<Fixture extends Closable>(
  name: string,
  body: (fixture: Fixture) => Promise<void>,
): ConformanceCase<Fixture> {
  return {
    name,
    async run(make): Promise<void> {
      const fixture = await make();
      try {
        await body(fixture);
      } finally {
        await fixture.close();
      }
    },
  };
}

export function expect(condition: boolean, what: string): asserts condition {
  if (!condition) throw new SuiteFailure(what);
}

export function expectEqual<T extends string | number | boolean | undefined>(actual: T, wanted: T, what: string): void {
  if (actual !== wanted) throw new SuiteFailure(`${what}: ${String(actual)} instead of ${String(wanted)}`);
}

export function expectListsEqual(
  actual: readonly (string | number)[],
  wanted: readonly (string | number)[],
  what: string,
): void {
  expectEqual(actual.join(', '), wanted.join(', '), what);
}

export function expectBytesEqual(actual: Uint8Array, wanted: Uint8Array, what: string): void {
  expectEqual(actual.length, wanted.length, `${what}: length`);
  for (let i = 0; i < wanted.length; i++) {
    if (actual[i] !== wanted[i]) throw new SuiteFailure(`${what}: byte ${i} is ${actual[i]} instead of ${wanted[i]}`);
  }
}

/** An error class with any constructor arguments. */
export interface ErrorClass<E extends Error> {
  readonly name: string;
  readonly prototype: E;
}

/** Asserts that `run` throws an error of this type, and returns the error. */
export function expectThrows<E extends Error>(type: ErrorClass<E>, run: () => unknown, what: string): E {
  try {
    run();
  } catch (error: unknown) {
    return narrowed(type, error, what);
  }
  throw new SuiteFailure(`${what}: did not throw`);
}

/** Asserts that `run` rejects with or throws an error of this type, and resolves to the error. */
export async function expectRejects<E extends Error>(
  type: ErrorClass<E>,
  run: () => Promise<unknown>,
  what: string,
): Promise<E> {
  try {
    await run();
  } catch (error: unknown) {
    return narrowed(type, error, what);
  }
  throw new SuiteFailure(`${what}: did not reject`);
}

/** Deterministic pseudo-random bytes, which have no pattern that could mask a bug. */
export function pseudoRandomBytes(length: number, seed: number = 1): Uint8Array {
  const bytes = new Uint8Array(length);
  let state = (seed * 2654435761) | 1;
  for (let i = 0; i < length; i++) {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    bytes[i] = state >>> 8;
  }
  return bytes;
}

function narrowed<E extends Error>(type: ErrorClass<E>, error: unknown, what: string): E {
  if (Object.prototype.isPrototypeOf.call(type.prototype, error as object)) return error as E;
  throw new SuiteFailure(`${what}: threw ${String(error)} instead of a ${type.name}`);
}
