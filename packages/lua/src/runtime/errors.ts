/** The two exceptions that the interpreter throws. Any other exception comes from the host, and passes through. */
import type { Value } from './values.ts';

export interface Position {
  /** The name of the source text, such as `user_script`. */
  readonly chunk: string;
  readonly line: number;
}

/** A syntax error, a runtime error or a call of `error`. It is the only exception that `pcall` catches. */
export class LuaError extends Error {
  /** The error value. A message already starts with its position where Lua would add one. */
  readonly value: Value;
  /** The line that the innermost Lua function was running, which Redis appends to its error reply. */
  readonly position: Position | undefined;

  constructor(value: Value, position?: Position) {
    super(typeof value === 'string' ? value : 'the script raised an error value that is not a string');
    this.value = value;
    this.position = position;
  }
}

/** The syntax error for a source that is nested too deeply. Unlike in Lua, a long chain of operators counts too. */
export class NestingError extends LuaError {}

export type ResourceLimitName = 'steps' | 'memory' | 'depth' | 'source' | 'result' | 'coroutines' | 'code-generation';

/** A script exceeded one of its limits. It cannot catch this error. */
export class ResourceLimitError extends Error {
  readonly limit: ResourceLimitName;

  constructor(limit: ResourceLimitName, message: string) {
    super(message);
    this.limit = limit;
  }
}

/** Whether an exception says that JavaScript's own stack is exhausted. */
export function isStackOverflow(error: unknown): boolean {
  return error instanceof RangeError && error.message.includes('call stack');
}
