/**
 * Predicts whether Redis would load a library that Torc has accepted. Torc lets a library's body use all globals, while
 * Redis gives it only a small part of the table `redis`.
 */
import { LuaInterpreter } from '@torc/lua/machine';
import { ResourceLimitError, LuaError } from '@torc/lua/runtime/errors';
import { createLibrary } from '@torc/lua/runtime/host-function';
import { NO_VALUES } from '@torc/lua/runtime/values';
import { LIBRARY_LOAD_RESOURCE_BUDGET } from './interpreter.ts';
import { redisLibrary } from './redis-library.ts';
import { registerFunction, type RegisteredLuaFunction } from './registration.ts';
import { withoutShebang } from './shebang.ts';

const MEMBERS_WHILE_LOADING = /^(?:log|LOG_\w+|REDIS_VERSION\w*)$/;
const UNKNOWN_TO_REDIS = 'allow-key-locking';

/** Stands for one Redis server, which gets the libraries one after another. */
export class RedisLibraryCompatibilityChecker {
  readonly #machine = new LuaInterpreter();
  /** The functions of the accepted libraries, in lower case. */
  readonly #taken = new Set<string>();
  #registered = new Map<string, RegisteredLuaFunction>();

  constructor() {
    const { runtime } = this.#machine;
    const members = Object.entries(redisLibrary({ host: undefined, protocol: 2 }));
    for (const name of runtime.globals.keys) runtime.globals.set(name, undefined);
    const redis = this.#machine.defineLibrary('redis', {
      ...Object.fromEntries(members.filter(([name]) => MEMBERS_WHILE_LOADING.test(name))),
      register_function: (args) => {
        registerFunction(this.#registered, args, runtime);
        return NO_VALUES;
      },
    });
    const refusing = (prefix: string) =>
      createLibrary(runtime, {
        __index: (args) => {
          throw runtime.error(`its body uses ${prefix}${args.string(1)} while it loads`);
        },
      });
    runtime.globals.metatable = refusing('');
    redis.metatable = refusing('redis.');
  }

  /** Returns why Redis would refuse the library, or `undefined` if it would load it. */
  load(source: string): string | undefined {
    this.#registered = new Map();
    try {
      this.#machine.run(this.#machine.compile(withoutShebang(source), 'user_function'), LIBRARY_LOAD_RESOURCE_BUDGET);
    } catch (error) {
      if (!(error instanceof LuaError || error instanceof ResourceLimitError)) throw error;
      return error.message;
    }
    for (const [key, { name, flags }] of this.#registered) {
      if (flags.includes(UNKNOWN_TO_REDIS)) return `its function ${name} has the flag ${UNKNOWN_TO_REDIS}`;
      if (this.#taken.has(key)) return `another library also has the function ${name}`;
    }
    for (const key of this.#registered.keys()) this.#taken.add(key);
    return undefined;
  }
}
