/** Functions that are written in TypeScript and called from Lua, and the checks of their arguments. */
import type { LuaError } from './errors.ts';
import { toTextSpendingCpuSteps, toNumber } from './operators.ts';
import type { Runtime } from './runtime.ts';
import { LuaTable } from './table.ts';
import { LuaFunction, typeName, type CallResults, type Value } from './values.ts';

/**
 * The body of a host function. It raises a Lua error by throwing `runtime.error(…)` or `runtime.errorWithValue(…)`. Any
 * other exception ends the run, and reaches the caller of the machine unchanged. The body must count large results with
 * `runtime.allocate`, and long work with `runtime.spend`.
 */
export type HostFunctionBody = (args: Arguments, runtime: Runtime) => CallResults;

/** The most values that a library function returns, as in Lua. */
export const MAX_RESULTS = 8000;

export class HostFunction extends LuaFunction {
  readonly #runtime: Runtime;
  readonly body: HostFunctionBody;

  constructor(runtime: Runtime, body: HostFunctionBody) {
    super();
    this.#runtime = runtime;
    this.body = body;
  }

  override invoke(args: readonly Value[]): CallResults {
    return this.body(beginHostCall(this.#runtime, args), this.#runtime);
  }
}

/** Spends the steps for a call of a host function, and returns the first argument for its `body`. */
export function beginHostCall(runtime: Runtime, args: readonly Value[]): Arguments {
  runtime.spend(1 + (args.length >>> 1));
  return new Arguments(runtime, args);
}

/** The arguments of a call, indexed from 0. The typed accessors convert and reject values as Lua does. */
export class Arguments {
  readonly values: readonly Value[];
  readonly #runtime: Runtime;

  constructor(runtime: Runtime, values: readonly Value[]) {
    this.#runtime = runtime;
    this.values = values;
  }

  get count(): number {
    return this.values.length;
  }

  /** Returns an argument that must be present, but may be `nil`. */
  any(at: number): Value {
    if (at >= this.values.length) throw this.error(at, 'value expected');
    return this.values[at];
  }

  string(at: number, fallback?: string): string {
    const value = this.values[at];
    const text = value === undefined ? fallback : toTextSpendingCpuSteps(this.#runtime, value);
    if (text === undefined) throw this.typeError(at, 'string');
    return text;
  }

  number(at: number, fallback?: number): number {
    const value = this.values[at];
    const number = value === undefined ? fallback : toNumber(this.#runtime, value);
    if (number === undefined) throw this.typeError(at, 'number');
    return number;
  }

  /** Truncates a number to 64 bits. A number out of range becomes the smallest integer, as in C on x86-64. */
  integer(at: number, fallback?: number): number {
    const number = this.number(at, fallback);
    return Math.abs(number) < 2 ** 63 ? Math.trunc(number) + 0 : -(2 ** 63);
  }

  /** Returns the low 32 bits of an integer, for the arguments that Lua reads as a C `int`. */
  int32(at: number, fallback?: number): number {
    return this.integer(at, fallback) | 0;
  }

  table(at: number): LuaTable {
    const value = this.values[at];
    if (value instanceof LuaTable) return value;
    throw this.typeError(at, 'table');
  }

  callback(at: number): LuaFunction {
    const value = this.values[at];
    if (value instanceof LuaFunction) return value;
    throw this.typeError(at, 'function');
  }

  /** Returns a string argument that must be one of `options`. */
  option(at: number, options: readonly string[], fallback?: string): string {
    const option = this.string(at, fallback);
    if (!options.includes(option)) throw this.error(at, `invalid option '${option}'`);
    return option;
  }

  typeError(at: number, expected: string): LuaError {
    return this.error(at, `${expected} expected, got ${at < this.count ? typeName(this.values[at]) : 'no value'}`);
  }

  error(at: number, problem: string): LuaError {
    const site = this.#runtime.frame.site;
    const name = site?.calleeName ?? '?';
    const ordinal = site?.isMethodCall === true ? at : at + 1;
    if (ordinal === 0) return this.#runtime.error(`calling '${name}' on bad self (${problem})`);
    return this.#runtime.error(`bad argument #${ordinal} to '${name}' (${problem})`);
  }
}

/** The members of a library. A JavaScript function becomes a `HostFunction`. */
export type LibraryMembers = Readonly<Record<string, HostFunctionBody | Value>>;

/** Adds members to a table, and makes the table read-only for scripts. */
export function createLibrary(runtime: Runtime, members: LibraryMembers, table: LuaTable = new LuaTable()): LuaTable {
  for (const [name, member] of Object.entries(members)) {
    table.set(name, typeof member === 'function' ? new HostFunction(runtime, member) : member);
  }
  table.isReadOnly = true;
  return table;
}
