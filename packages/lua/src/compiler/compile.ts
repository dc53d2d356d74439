/** Checks Lua source, and prepares its translation to JavaScript (`emitter.ts`). */
import { ResourceLimitError } from '../runtime/errors.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { parseAndResolveNames } from '../syntax/resolver.ts';
import { Source } from '../syntax/source.ts';
import type { ChunkKind } from '../syntax/tree.ts';
import type { Prototype } from './closure.ts';
import { prototypeOf } from './statements.ts';

export const MAX_SOURCE_BYTES: number = 1024 * 1024;
/** The JavaScript stack that compiling the deepest valid nesting needs, in the unit of `Frame.depth`. */
const COMPILER_HEIGHT = 2500;
const SETUP_STEPS = 200;

/** Compiles a byte string. Error messages begin with `chunk`. Throws a `LuaError` if the source is not valid Lua. */
export function compile(runtime: Runtime, text: string, chunk: string, kind: ChunkKind): Prototype {
  checkSourceSize(text.length);
  runtime.checkStack(COMPILER_HEIGHT);
  runtime.spend(SETUP_STEPS + text.length);
  runtime.allocateString(text.length);
  return prototypeOf(parseAndResolveNames(new Source(text, chunk), runtime, kind), chunk);
}

export function checkSourceSize(sizeBytes: number): void {
  if (sizeBytes <= MAX_SOURCE_BYTES) return;
  throw new ResourceLimitError('source', `the script's source is longer than ${MAX_SOURCE_BYTES} bytes`);
}
