/** luaparse keeps state between parses, so this test needs a process in which nothing has been compiled yet. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { LuaError } from '../src/runtime/errors.ts';
import { evaluate } from './evaluate.ts';

it('an invalid character in the first script of a process is a syntax error', () => {
  assert.throws(
    () => evaluate('return 1 != 2'),
    (error) => error instanceof LuaError && error.message === "user_script:1: unexpected symbol near '!'",
  );
});
