/**
 * A Lua 5.1 interpreter with the libraries and the sandbox of Redis 7. This class is the host's entry point:
 *
 *     const machine = new LuaInterpreter();
 *     machine.defineLibrary('redis', { call: (args, runtime) => … });
 *     const script = machine.compile(source, 'user_script');
 *     machine.setGlobal('KEYS', new LuaTable(['a']));
 *     const reply = firstResultOf(machine.run(script, { onCheckpoint }));
 *
 * `compile`, `run` and `call` throw a `LuaError`, a `ResourceLimitError`, or whatever a host function or `onCheckpoint`
 * threw. The machine stays usable after each of them. All strings that go in or come out are byte strings (Latin-1).
 */
import { LuaClosure, type Prototype } from './compiler/closure.ts';
import { compile } from './compiler/compile.ts';
import { installLibraries } from './libraries/install.ts';
import { Rand48 } from './libraries/math.ts';
import { isStackOverflow } from './runtime/errors.ts';
import { NO_UPVALUES, type PauseRequest } from './runtime/frame.ts';
import { createLibrary, type LibraryMembers } from './runtime/host-function.ts';
import type { ResourceBudget } from './runtime/meter.ts';
import { Runtime, stackOverflowError } from './runtime/runtime.ts';
import type { LuaTable } from './runtime/table.ts';
import { NO_VALUES, type LuaFunction, type CallResults, type Value } from './runtime/values.ts';

/** A compiled script. It keeps no state between runs, and any machine can run it. */
export type Script = Prototype;

export class LuaInterpreter {
  /** After a run, its `steps` and `allocatedBytes` say what the run used. */
  readonly runtime: Runtime = new Runtime();
  readonly #generator = new Rand48();

  constructor() {
    installLibraries(this.runtime, this.#generator);
  }

  /** Sets the state of `math.random`, an integer below 2^48. Otherwise its sequence continues from run to run. */
  setRandomState(state: number): void {
    this.#generator.setState(state);
  }

  /** Sets a global, such as `KEYS`, which scripts themselves cannot do. `undefined` removes it. */
  setGlobal(name: string, value: Value): void {
    this.runtime.globals.set(name, value);
  }

  /** Creates a read-only table, and makes it a global. */
  defineLibrary(name: string, members: LibraryMembers): LuaTable {
    const library = createLibrary(this.runtime, members);
    this.setGlobal(name, library);
    return library;
  }

  /**
   * Compiles a script. `chunk` is its name in error messages. The caller must remove the text of a `#!` line. Compiling
   * spends from a budget, as running does.
   */
  compile(source: string, chunk: string, budget: ResourceBudget = {}): Script {
    this.runtime.beginRun(budget);
    try {
      return compile(this.runtime, source, chunk, 'script');
    } finally {
      this.runtime.endRun();
    }
  }

  run(script: Script, budget: ResourceBudget): CallResults {
    return this.call(this.mainFunctionOf(script), NO_VALUES, budget);
  }

  /** Returns a function that runs the script. It may be called once. */
  mainFunctionOf(script: Script): LuaFunction {
    return new LuaClosure(this.runtime, script, NO_UPVALUES, undefined);
  }

  /**
   * Calls a function that an earlier run on this machine passed to the host. Its upvalues persist between calls, even
   * after a call that failed. The memory limit applies to each call, so the host must bound what calls accumulate: it
   * can add up `allocatedBytes`, and run the defining script again once the sum is too large.
   */
  call(callee: LuaFunction, args: readonly Value[], budget: ResourceBudget): CallResults {
    this.runtime.beginRun(budget);
    try {
      return callee.invoke(args);
    } catch (error) {
      // The depth limit is based on an estimate, so JavaScript's stack can end first if the host has used much of it.
      if (isStackOverflow(error)) throw stackOverflowError();
      throw error;
    } finally {
      this.runtime.endRun();
    }
  }

  /**
   * Like `call`, but yields while `request.isPauseDue`, at each place that allows it (`compiler/statements.ts`). The
   * machine can run nothing else until the generator has ended.
   */
  *callWithPauses(
    callee: LuaFunction,
    args: readonly Value[],
    budget: ResourceBudget,
    request: PauseRequest,
  ): Generator<void, CallResults, void> {
    if (!(callee instanceof LuaClosure)) return this.call(callee, args, budget);
    this.runtime.beginRun(budget);
    try {
      return yield* callee.invokeWithPauses(args, request);
    } catch (error) {
      if (isStackOverflow(error)) throw stackOverflowError();
      throw error;
    } finally {
      this.runtime.endRun();
    }
  }
}
