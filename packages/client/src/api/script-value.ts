/** The result of a Lua script, or the reply to a command. */
import type { NodeBuffer } from './bytes.ts';
import type { TorcError } from './errors.ts';

/**
 * A command's reply, or a script's result converted by Redis's rules. A Lua string becomes a `Buffer`, a number an
 * integer, `true` 1, and `false` or `nil` `null`. A status such as `OK` is a string. An error inside a list is a
 * `TorcError`.
 */
export type ScriptValue = null | number | bigint | string | NodeBuffer | TorcError | readonly ScriptValue[];
