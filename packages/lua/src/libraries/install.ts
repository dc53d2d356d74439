/** Fills the globals with the libraries that Redis offers, apart from `redis` itself, and makes them read-only. */
import { ResourceLimitError } from '../runtime/errors.ts';
import { createLibrary, type HostFunctionBody } from '../runtime/host-function.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { baseLibrary } from './base.ts';
import { BIT_LIBRARY } from './bit.ts';
import { cjsonLibrary } from './cjson/library.ts';
import { CMSGPACK_LIBRARY } from './cmsgpack.ts';
import { CHUNK_LOADING_FUNCTIONS } from './load.ts';
import { mathLibrary, type Rand48 } from './math.ts';
import { stringLibrary } from './string/library.ts';
import { STRUCT_LIBRARY } from './struct.ts';
import { TABLE_LIBRARY } from './table.ts';

const COROUTINE_FUNCTIONS = ['create', 'resume', 'running', 'status', 'wrap', 'yield'];

export function installLibraries(runtime: Runtime, generator: Rand48): void {
  const { globals } = runtime;
  const string = createLibrary(runtime, stringLibrary());
  const libraries = {
    string,
    table: createLibrary(runtime, TABLE_LIBRARY),
    math: createLibrary(runtime, mathLibrary(generator)),
    os: createLibrary(runtime, { clock: () => runtime.clockMs / 1000 }),
    cjson: createLibrary(runtime, cjsonLibrary()),
    cmsgpack: createLibrary(runtime, CMSGPACK_LIBRARY),
    bit: createLibrary(runtime, BIT_LIBRARY),
    struct: createLibrary(runtime, STRUCT_LIBRARY),
    coroutine: createLibrary(runtime, Object.fromEntries(COROUTINE_FUNCTIONS.map((name) => [name, refuseCoroutine]))),
  };
  createLibrary(runtime, { ...baseLibrary(runtime), ...CHUNK_LOADING_FUNCTIONS, ...libraries, _G: globals }, globals);
  createLibrary(runtime, { __index: string }, runtime.stringMetatable);
  globals.metatable = createLibrary(runtime, { __index: refuseUnknownGlobal });
}

const refuseCoroutine: HostFunctionBody = () => {
  throw new ResourceLimitError('coroutines', 'coroutines are not supported');
};

const refuseUnknownGlobal: HostFunctionBody = (args, runtime) => {
  const name = args.values[1];
  if (typeof name !== 'string' && typeof name !== 'number') {
    throw runtime.error('Second argument to luaProtectedTableError must be a string or number');
  }
  throw runtime.error(`Script attempted to access nonexistent global variable '${args.string(1)}'`);
};
