/** The basic functions that compile source text. Binary chunks are not accepted. */
import { LuaClosure } from '../compiler/closure.ts';
import { checkSourceSize, compile } from '../compiler/compile.ts';
import { LuaError } from '../runtime/errors.ts';
import { NO_SLOTS, NO_UPVALUES } from '../runtime/frame.ts';
import type { Arguments, LibraryMembers } from '../runtime/host-function.ts';
import { toTextSpendingCpuSteps } from '../runtime/operators.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { firstResultOf, type CallResults } from '../runtime/values.ts';
import { StringBuilder } from './string-builder.ts';

export const CHUNK_LOADING_FUNCTIONS: LibraryMembers = { loadstring, load };

/** The lengths to which Lua shortens the name of a chunk in error messages. */
const MAX_NAME_LENGTH = 59;
const MAX_EXCERPT_LENGTH = 43;

function loadstring(args: Arguments, runtime: Runtime): CallResults {
  const text = args.string(0);
  return loadChunk(runtime, args.string(1, text), () => text);
}

function load(args: Arguments, runtime: Runtime): CallResults {
  const name = args.string(1, '=(load)');
  const reader = args.callback(0);
  return loadChunk(runtime, name, () => {
    const text = new StringBuilder(runtime);
    for (;;) {
      const value = firstResultOf(runtime.call(reader, []));
      if (value === undefined || value === '') return text.finish();
      const piece = toTextSpendingCpuSteps(runtime, value);
      if (piece === undefined) throw runtime.error('reader function must return a string');
      text.add(piece);
      checkSourceSize(text.length);
    }
  });
}

function loadChunk(runtime: Runtime, name: string, read: () => string): CallResults {
  const { frame } = runtime;
  try {
    return new LuaClosure(runtime, compile(runtime, read(), displayName(name), 'loaded'), NO_UPVALUES, NO_SLOTS);
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    runtime.frame = frame;
    if (typeof error.value === 'string') runtime.allocateString(error.value.length);
    return [undefined, error.value];
  }
}

function displayName(name: string): string {
  if (name.startsWith('=') || name.startsWith('@')) return name.slice(1, 1 + MAX_NAME_LENGTH);
  const [excerpt = ''] = name.slice(0, MAX_EXCERPT_LENGTH).split(/[\r\n]/);
  return `[string "${excerpt}${excerpt.length < name.length ? '...' : ''}"]`;
}
