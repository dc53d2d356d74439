/** Tests that a script can neither reach the host nor change what a later script sees. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { LuaInterpreter } from '../src/machine.ts';
import { LuaTable } from '../src/runtime/table.ts';
import { LuaFunction, Userdata, type Value } from '../src/runtime/values.ts';
import { evaluate } from './evaluate.ts';

it('the globals of JavaScript, and those of Lua that do I/O, do not exist', () => {
  const names = 'process globalThis constructor __proto__ require io debug package dofile loadfile print setfenv';
  const machine = new LuaInterpreter();
  for (const name of names.split(' ')) {
    const message = `user_script:1: Script attempted to access nonexistent global variable '${name}'`;
    assert.throws(() => evaluate(`return ${name}`, {}, machine), { message });
  }
});

it('JavaScript property names such as __proto__ and constructor are ordinary keys in Lua tables', () => {
  const machine = new LuaInterpreter();
  for (const name of ['__proto__', 'constructor', 'toString', 'length', 'array', 'metatable', 'isReadOnly']) {
    const source = `
      local stored, decoded = {}, cjson.decode('{"${name}": 2}')
      stored.${name} = 1
      return ({}).${name}, ('').${name}, math.${name}, stored.${name}, decoded.${name}, (pcall(function() return type.${name} end))`;
    assert.deepEqual(evaluate(source, {}, machine), [undefined, undefined, undefined, 1, 2, false]);
  }
});

it('everything that a script can reach from the globals is a Lua value, and read-only', () => {
  const { runtime } = new LuaInterpreter();
  const reached = new Set<Value>([runtime.globals, runtime.stringMetatable]);
  for (const value of reached) {
    if (value instanceof LuaTable) {
      assert.ok(value.isReadOnly);
      for (const next of [...value.array, ...value.keys, ...value.values, value.metatable]) reached.add(next);
    } else if (typeof value === 'object' || typeof value === 'function') {
      assert.ok(value instanceof LuaFunction || value instanceof Userdata);
    }
  }
  assert.ok(reached.size > 200);
});

it('modifying a read-only table fails, whether by assignment, rawset, metatables or the table library', () => {
  const machine = new LuaInterpreter();
  const host = machine.defineLibrary('host', {});
  host.set(1, 2);
  host.set(2, 1);
  const attempts = [
    'x = 1',
    'type = nil',
    'string.rep = nil',
    'rawset(_G, "x", 1)',
    'setmetatable(math, {})',
    'getmetatable("").__index = {}',
    'getmetatable(_G).__index = nil',
    'setmetatable({}, {__newindex = _G}).x = 1',
    'loadstring("x = 1")()',
    'table.insert(host, 1)',
    'table.remove(host)',
    'table.sort(host)',
  ];
  for (const source of attempts) assert.throws(() => evaluate(source, {}, machine), /modify a readonly table/, source);
});

it('a changed cjson setting is reset when the script ends', () => {
  const machine = new LuaInterpreter();
  assert.deepEqual(evaluate('cjson.encode_number_precision(2) return cjson.encode(1.234)', {}, machine), ['1.2']);
  assert.deepEqual(evaluate('return cjson.encode(1.234)', {}, machine), ['1.234']);
});

it('a binary chunk is not loaded', () => {
  const [loaded, message] = evaluate('return loadstring("\\27LuaQ", "=binary")');
  assert.equal(loaded, undefined);
  assert.match(message as string, /^binary:1: unexpected symbol/);
});
