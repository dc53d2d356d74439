/**
 * The `cjson` library (Lua CJSON 2.1.0). Unlike in Redis, a changed setting lasts only until the script ends, so one
 * client's script cannot change the results of another's.
 */
import {
  createLibrary,
  type Arguments,
  type HostFunctionBody,
  type LibraryMembers,
} from '../../runtime/host-function.ts';
import type { Runtime } from '../../runtime/runtime.ts';
import type { Value } from '../../runtime/values.ts';
import { decodeJson } from './decoder.ts';
import { encodeJson } from './encoder.ts';
import { JSON_NULL, Settings, type OnOffOrNullSetting } from './settings.ts';

type SettingOfType<T> = { [Name in keyof Settings]: Settings[Name] extends T ? Name : never }[keyof Settings];

/** Stores the argument at `at` in a setting unless it is `nil`, and returns the setting's value. */
type Accessor = (settings: Settings, args: Arguments, at: number) => Value;

const MAX_INT32 = 2 ** 31 - 1;
const MODULE_BYTES = 4096;

export function cjsonLibrary(): LibraryMembers {
  let settings = new Settings();
  let settingsRun = 0;
  const current = (runtime: Runtime): Settings => {
    if (settingsRun !== runtime.runCount) [settings, settingsRun] = [new Settings(), runtime.runCount];
    return settings;
  };
  const configure =
    (...accessors: Accessor[]): HostFunctionBody =>
    (args, runtime) => {
      if (args.count > accessors.length) throw args.error(accessors.length, 'found too many arguments');
      return accessors.map((access, at) => access(current(runtime), args, at));
    };
  return {
    _NAME: 'cjson',
    _VERSION: '2.1.0',
    null: JSON_NULL,
    encode: (args, runtime) => encodeJson(runtime, current(runtime), withOneArgument(args).any(0)),
    decode: (args, runtime) => decodeJson(runtime, current(runtime), withOneArgument(args).string(0)),
    encode_sparse_array: configure(
      toggle('convertsSparseArrays'),
      integer('sparseRatio', 0),
      integer('sparseSafeLength', 0),
    ),
    encode_max_depth: configure(integer('encodeMaxDepth', 1)),
    decode_max_depth: configure(integer('decodeMaxDepth', 1)),
    encode_number_precision: configure(integer('numberPrecision', 1, 14)),
    encode_keep_buffer: configure(toggle('keepsBuffer')),
    encode_invalid_numbers: configure(toggle('encodesInvalidNumbers', ['off', 'on', 'null'])),
    decode_invalid_numbers: configure(toggle('decodesInvalidNumbers')),
    decode_array_with_array_mt: configure(toggle('marksDecodedArrays')),
    new: (_, runtime) => {
      runtime.allocate(MODULE_BYTES);
      const module = createLibrary(runtime, cjsonLibrary());
      module.isReadOnly = false;
      return module;
    },
  };
}

function withOneArgument(args: Arguments): Arguments {
  if (args.count !== 1) throw args.error(0, 'expected 1 argument');
  return args;
}

function integer(name: SettingOfType<number>, min: number, max = MAX_INT32): Accessor {
  return (settings, args, at) => {
    const value = args.int32(at, settings[name]);
    if (value < min || value > max) throw args.error(0, `expected integer between ${min} and ${max}`);
    settings[name] = value;
    return value;
  };
}

function toggle(
  name: SettingOfType<OnOffOrNullSetting>,
  options: readonly OnOffOrNullSetting[] = ['off', 'on'],
): Accessor {
  return (settings, args, at) => {
    const value = args.values[at];
    if (typeof value === 'boolean') settings[name] = value ? 'on' : 'off';
    else settings[name] = args.option(at, options, settings[name]) as OnOffOrNullSetting;
    return settings[name] === 'null' ? 'null' : settings[name] === 'on';
  };
}
