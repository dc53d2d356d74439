/** Selects the function libraries that an RDB file may contain. Redis does not start if it refuses one of them. */
import { latin1Text } from '@torc/base/bytes';
import { RedisLibraryCompatibilityChecker } from '@torc/commands/scripting/lua/redis-library-compatibility-checker';
import { libraryName } from '@torc/commands/scripting/lua/shebang';

/** Returns a function that is called with each library of one file, and says why it must be left out, if it must. */
export function createLuaLibraryRedisCompatCheck(): (code: Uint8Array) => string | undefined {
  const redis = new RedisLibraryCompatibilityChecker();
  return (code) => {
    const source = latin1Text(code);
    const problem = redis.load(source);
    if (problem === undefined) return undefined;
    return `the library ${libraryName(source)} was not exported, because Redis would refuse it: ${problem}`;
  };
}
