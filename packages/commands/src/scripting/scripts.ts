/** A node's state for scripts and functions, which all of its connections share. */
import { latin1Text } from '@torc/base/bytes';
import type { Clock } from '@torc/base/ports/clock';
import { NestingError, ResourceLimitError } from '@torc/lua/runtime/errors';
import type { KeyLocks } from '@torc/node/store/key-locks';
import type { ScriptSubcommand } from '@torc/wire/peer/script-messages';
import type { CommandCatalog } from '../acl/command-catalog.ts';
import type { CommandArgs } from '../args.ts';
import { CommandAborted, TorcLimitError } from '../errors.ts';
import { CallerAclCodec } from './caller-acl-codec.ts';
import { Libraries } from './libraries.ts';
import type { LuaProgramSource, ScriptWorkers } from './lua/bridge.ts';
import { Interpreter, MAX_SOURCE_BYTES } from './lua/interpreter.ts';
import type { FunctionInfo } from './lua/registration.ts';
import { libraryName, ProgramError } from './lua/shebang.ts';
import { ScriptCache } from './script-cache.ts';

export interface ScriptingOptions {
  readonly clock: Clock;
  readonly keyLocks: KeyLocks;
  readonly catalog: () => CommandCatalog;
  /** Without workers, a script that runs long fails. */
  readonly workers?: ScriptWorkers | undefined;
  /** Default: libraries that are kept only in this node's memory. */
  readonly libraries?: Libraries | undefined;
}

/** A call of FCALL that has become a long run. */
export interface RunningFunction {
  readonly args: CommandArgs;
  readonly beganMs: number;
}

/** The methods that compile a program throw a `CommandAborted` if it is invalid. */
export class ScriptingState {
  readonly cache: ScriptCache = new ScriptCache();
  readonly libraries: Libraries;
  readonly callers: CallerAclCodec;
  readonly workers: ScriptWorkers | undefined;
  /** In the order in which the calls began. */
  readonly runningFunctions: Set<RunningFunction> = new Set();
  /** The programs that have used several slots for this node's clients. Undefined until there is one. */
  crossingSlots: WeakSet<LuaProgramSource> | undefined;
  /** The programs that have called many commands in one run. */
  readonly callingOften: WeakSet<LuaProgramSource> = new WeakSet();
  readonly #clock: Clock;
  readonly #keyLocks: KeyLocks;
  #interpreter: Interpreter | undefined;

  constructor({ clock, keyLocks, catalog, workers, libraries }: ScriptingOptions) {
    this.libraries = libraries ?? new Libraries({ wallMs: () => clock.wallMs() });
    this.callers = new CallerAclCodec(catalog);
    this.workers = workers;
    this.#clock = clock;
    this.#keyLocks = keyLocks;
  }

  get interpreter(): Interpreter {
    return (this.#interpreter ??= new Interpreter({ readClockMs: () => this.#clock.monotonicMs() }));
  }

  /** Compiles a script, and adds it to the cache. */
  add(source: string, from: 'eval' | 'load'): LuaProgramSource {
    const program = this.cache.programOf(source);
    this.flagsOf(program, undefined);
    this.cache.add(program, from);
    return program;
  }

  /** Returns the flags of a function, or those of a script. A script without a shebang has none: `undefined`. */
  flagsOf(program: LuaProgramSource, functionName: string | undefined): readonly string[] | undefined {
    try {
      if (functionName === undefined) return this.interpreter.flagsOf(program);
      return this.interpreter.functionsOf(program).get(functionName.toLowerCase())?.flags ?? [];
    } catch (error) {
      throw asReply(error);
    }
  }

  /** Compiles a library, and returns its name and its functions. */
  describe(source: string): { readonly name: string; readonly functions: readonly FunctionInfo[] } {
    try {
      const name = libraryName(source);
      return { name, functions: [...this.interpreter.functionsOf(this.cache.programOf(source)).values()] };
    } catch (error) {
      throw asReply(error);
    }
  }

  /**
   * Does this node's part of SCRIPT LOAD, FLUSH or KILL, and returns whether it killed a script. A source is compiled
   * only when it is first used.
   */
  manage(action: ScriptSubcommand, source: Uint8Array): boolean {
    if (action === 'kill') return this.#keyLocks.killScripts();
    if (action === 'flush') this.cache.clear();
    else if (source.length <= MAX_SOURCE_BYTES) this.cache.add(this.cache.programOf(latin1Text(source)), 'load');
    return false;
  }
}

function asReply(error: unknown): unknown {
  if (!(error instanceof ProgramError)) return error;
  const isLimit = error.cause instanceof ResourceLimitError || error.cause instanceof NestingError;
  return isLimit ? new TorcLimitError(error.message) : new CommandAborted(error.message);
}
