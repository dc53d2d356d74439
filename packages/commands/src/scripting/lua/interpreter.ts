/**
 * Compiles and runs scripts and functions. A thread needs one instance, and a fork of it for each paused script.
 *
 * A run keeps no state for the next one, because a script may be abandoned and run again, or run on another node. For
 * that reason the body of a library runs again before each call of one of its functions.
 */
import { LuaInterpreter, type Script } from '@torc/lua/machine';
import { ResourceLimitError, LuaError } from '@torc/lua/runtime/errors';
import type { ResourceBudget } from '@torc/lua/runtime/meter';
import { toText } from '@torc/lua/runtime/operators';
import { LuaTable } from '@torc/lua/runtime/table';
import { firstResultOf, NO_VALUES, type LuaFunction, typeName, type Value } from '@torc/lua/runtime/values';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { ScriptInvocation, LuaProgramSource, PausingScriptHost, ScriptOutcome, ScriptHost } from './bridge.ts';
import { redisLuaError, redisLibrary, type RunningScriptState } from './redis-library.ts';
import { type FunctionInfo, registerFunction, type RegisteredLuaFunction } from './registration.ts';
import { LuaToRespWriter } from './lua-to-resp-writer.ts';
import { libraryName, ProgramError, scriptFlags, withoutShebang } from './shebang.ts';

/**
 * The limits on a program's source, on its compiled size and on the body of a library. Programs are compiled on the
 * main thread, which they must not block for long. Published in `docs/reference/limits.md`.
 */
export const MAX_SOURCE_BYTES: number = 256 * 1024;
const COMPILE_BUDGET: ResourceBudget = { maxMemoryBytes: 8 * 1024 * 1024 };
export const LIBRARY_LOAD_RESOURCE_BUDGET: ResourceBudget = { maxSteps: 1_000_000, maxMemoryBytes: 4 * 1024 * 1024 };

/** The estimated memory of all compiled programs. Beyond it, the oldest are dropped, and compiled again when needed. */
const MAX_COMPILED_BYTES = 64 * 1024 * 1024;
const ENTRY_BYTES = 2048;
/**
 * A program that has run often takes this multiple of the memory that compiling counts, because of its generated code.
 */
const CODE_GROWTH = 2.5;

/** The state that `math.randomseed(0)` sets. */
const LOAD_RANDOM_STATE = 0x330e;

/** The approximate cost of compiling. */
const STEPS_PER_SOURCE_BYTE = 5;

interface Compiled {
  readonly script: Script;
  readonly sizeBytes: number;
  /** The flags in a script's shebang. */
  readonly flags: readonly string[] | undefined;
  /** A library's functions, by their names in lower case. Undefined for a script. */
  readonly functions: ReadonlyMap<string, FunctionInfo> | undefined;
}

export class Interpreter {
  /** The steps of all compilations and runs so far. */
  work = 0;
  readonly #machine = new LuaInterpreter();
  readonly #state: RunningScriptState = { host: undefined, protocol: 2 };
  #cache = { programs: new Map<string, Compiled>(), sizeBytes: 0 };
  /** Collects the functions of a library while its body runs. */
  #registered: Map<string, RegisteredLuaFunction> | undefined;
  readonly #budget: ResourceBudget;

  /** A thread that runs nothing but scripts can allow them more, through `maxDepth` and `measureHeap`. */
  constructor({ measureHeap, ...rest }: Pick<ResourceBudget, 'maxDepth' | 'measureHeap' | 'readClockMs'> = {}) {
    this.#budget = {
      ...rest,
      ...(measureHeap && { measureHeap: () => this.#withoutCache(measureHeap) }),
      onCheckpoint: () => this.#state.host?.checkpoint(this.#machine.runtime.steps),
    };
    const library = this.#machine.defineLibrary('redis', {
      ...redisLibrary(this.#state),
      register_function: (args, runtime) => {
        if (this.#registered === undefined) {
          throw redisLuaError(runtime, 'redis.register_function can only be called on FUNCTION LOAD command');
        }
        registerFunction(this.#registered, args, runtime);
        return NO_VALUES;
      },
    });
    this.#machine.setGlobal('server', library);
  }

  /** Returns an interpreter with the same clock and the same compiled programs. */
  fork(): Interpreter {
    const { readClockMs } = this.#budget;
    const fork = new Interpreter({ ...(readClockMs && { readClockMs }) });
    fork.#cache = this.#cache;
    return fork;
  }

  /** Compiles a script, and returns its flags, or `undefined` if it has no shebang. Throws a `ProgramError`. */
  flagsOf(script: LuaProgramSource): readonly string[] | undefined {
    return this.#compile(script, false).flags;
  }

  /** Compiles a library, and returns its functions by their names in lower case. Throws a `ProgramError`. */
  functionsOf(library: LuaProgramSource): ReadonlyMap<string, FunctionInfo> {
    return this.#compile(library, true).functions as ReadonlyMap<string, FunctionInfo>;
  }

  /**
   * Runs a valid program, and replaces the contents of `reply` with its result or its error. Throws a
   * `ResourceLimitError`, or whatever the host throws. The host may use `reply` as its own buffer.
   */
  run(invocation: ScriptInvocation, host: ScriptHost, reply: ReplyBuffer): void {
    try {
      this.#writeReply(invocation, this.#resultOf(invocation, host), reply);
    } finally {
      this.#endRun();
    }
  }

  /** Like `run`, but yields when the host asks for a pause. Nothing else may run on this interpreter meanwhile. */
  *runWithPauses(
    invocation: ScriptInvocation,
    host: PausingScriptHost,
    reply: ReplyBuffer,
  ): Generator<void, void, void> {
    try {
      let result: Value | LuaError;
      try {
        const callee = this.#beginRun(invocation, host);
        result = firstResultOf(
          yield* this.#machine.callWithPauses(callee, argumentsOf(invocation), this.#budget, host),
        );
      } catch (error) {
        if (!(error instanceof LuaError)) throw error;
        result = error;
      }
      this.#writeReply(invocation, result, reply);
    } finally {
      this.#endRun();
    }
  }

  /** Like `run`, for a worker: returns the reply, or the limit that was exceeded, as plain data. */
  runToEnd(invocation: ScriptInvocation, host: ScriptHost): ScriptOutcome {
    const reply = new ReplyBuffer();
    try {
      this.run(invocation, host, reply);
      return { kind: 'reply', reply: reply.bytes.slice(0, reply.end) };
    } catch (error) {
      if (!(error instanceof ResourceLimitError)) throw error;
      return { kind: 'limit', problem: error.message };
    }
  }

  /** Measures the heap without the programs of earlier runs, which must not count against the running script. */
  #withoutCache(measureHeap: () => number): number {
    this.#cache.programs.clear();
    this.#cache.sizeBytes = 0;
    return measureHeap();
  }

  #resultOf(invocation: ScriptInvocation, host: ScriptHost): Value | LuaError {
    try {
      return firstResultOf(this.#machine.call(this.#beginRun(invocation, host), argumentsOf(invocation), this.#budget));
    } catch (error) {
      if (!(error instanceof LuaError)) throw error;
      return error;
    }
  }

  /** Returns the function to call. */
  #beginRun(invocation: ScriptInvocation, host: ScriptHost): LuaFunction {
    const { program, functionName } = invocation;
    const { script } = this.#compile(program, functionName !== undefined);
    this.#machine.setRandomState(invocation.randomState);
    const called = functionName === undefined ? undefined : this.#runLibrary(script).get(functionName.toLowerCase());
    // The body may depend on `math.random`, and so register other functions than it did when the library was loaded.
    if (functionName !== undefined && called === undefined) throw new LuaError('Function not found');
    this.#state.host = host;
    this.#state.protocol = 2;
    if (called !== undefined) return called.callback;
    this.#setArguments(invocation);
    return this.#machine.mainFunctionOf(script);
  }

  #writeReply(invocation: ScriptInvocation, result: Value | LuaError, reply: ReplyBuffer): void {
    reply.end = 0;
    reply.protocol = invocation.protocol;
    const writer = new LuaToRespWriter(this.#machine.runtime, reply, this.#state.protocol);
    if (result instanceof LuaError) writer.error(errorText(result) + placeOf(result, invocation));
    else writer.write(result);
  }

  #endRun(): void {
    this.work += this.#machine.runtime.steps;
    this.#state.host = undefined;
    this.#setArguments(undefined);
  }

  #setArguments(invocation: ScriptInvocation | undefined): void {
    this.#machine.setGlobal('KEYS', invocation && new LuaTable(invocation.keys));
    this.#machine.setGlobal('ARGV', invocation && new LuaTable(invocation.args));
  }

  #runLibrary(script: Script): ReadonlyMap<string, RegisteredLuaFunction> {
    const registered = new Map<string, RegisteredLuaFunction>();
    this.#registered = registered;
    try {
      this.#machine.run(script, LIBRARY_LOAD_RESOURCE_BUDGET);
      return registered;
    } finally {
      this.work += this.#machine.runtime.steps;
      this.#registered = undefined;
    }
  }

  #compile({ sha, source }: LuaProgramSource, isLibrary: boolean): Compiled {
    const known = this.#cache.programs.get(sha);
    if (known !== undefined && isLibrary === (known.functions !== undefined)) return known;
    this.work += STEPS_PER_SOURCE_BYTE * source.length;
    // No source is valid both as a script and as a library, so a program that is known as the other kind fails here.
    const compiled = isLibrary ? this.#compileLibrary(source) : this.#compileScript(source);
    this.#cache.sizeBytes += compiled.sizeBytes;
    for (const [oldest, { sizeBytes }] of this.#cache.programs) {
      if (this.#cache.sizeBytes <= MAX_COMPILED_BYTES) break;
      this.#cache.programs.delete(oldest);
      this.#cache.sizeBytes -= sizeBytes;
    }
    this.#cache.programs.set(sha, compiled);
    return compiled;
  }

  #compileScript(source: string): Compiled {
    const flags = scriptFlags(source);
    const compile = (): Script => this.#machine.compile(withoutShebang(source), 'user_script', COMPILE_BUDGET);
    const script = checked('Error compiling script (new function)', compile);
    const sizeBytes = ENTRY_BYTES + CODE_GROWTH * this.#machine.runtime.allocatedBytes;
    return { script, sizeBytes, flags, functions: undefined };
  }

  #compileLibrary(source: string): Compiled {
    libraryName(source);
    const compile = (): Script => this.#machine.compile(withoutShebang(source), 'user_function', COMPILE_BUDGET);
    const script = checked('Error compiling function', compile);
    const codeBytes = CODE_GROWTH * this.#machine.runtime.allocatedBytes;
    // A library must be valid on every node that compiles it, or on none.
    this.#machine.setRandomState(LOAD_RANDOM_STATE);
    const registered = checked('Error registering functions', () => this.#runLibrary(script));
    if (registered.size === 0) throw new ProgramError('ERR No functions registered');
    const functions = new Map([...registered].map(([key, { callback: _, ...info }]) => [key, info]));
    const sizeBytes = ENTRY_BYTES + codeBytes + this.#machine.runtime.allocatedBytes;
    return { script, sizeBytes, flags: undefined, functions };
  }
}

/** A function gets the keys and arguments as parameters, and a script as globals. */
function argumentsOf({ functionName, keys, args }: ScriptInvocation): readonly Value[] {
  return functionName === undefined ? NO_VALUES : [new LuaTable(keys), new LuaTable(args)];
}

/** Runs `work`, and converts an error of the Lua machine to a `ProgramError`. */
function checked<T>(heading: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof LuaError || error instanceof ResourceLimitError)) throw error;
    const isTable = error instanceof LuaError && error.value instanceof LuaTable;
    throw new ProgramError(`ERR ${heading}: ${isTable ? errorText(error) : error.message}`, { cause: error });
  }
}

/** The error reply for a Lua error. A table's field `err` already starts with an error code. */
function errorText({ value }: LuaError): string {
  if (value instanceof LuaTable) return toText(value.get('err')) ?? 'ERR unknown error';
  return `ERR ${toText(value) ?? (typeof value === 'boolean' ? String(value) : typeName(value))}`;
}

function placeOf({ position }: LuaError, { functionName, program }: ScriptInvocation): string {
  return position === undefined
    ? ''
    : ` script: ${functionName ?? program.sha}, on @${position.chunk}:${position.line}.`;
}
