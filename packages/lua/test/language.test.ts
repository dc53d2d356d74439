/** Shows the language and each library by example. The server's differential test compares far more with Redis. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Value } from '../src/runtime/values.ts';
import { evaluate } from './evaluate.ts';

const RESULTS: readonly (readonly [source: string, ...results: Value[]])[] = [
  ['return 10 / 2 .. "", 2 ^ 53 .. "", 0.1 + 0.2 .. "", -7 % 3, "0x10" + 1', '5', '9.007199254741e+15', '0.3', 2, 17],
  ['local function f() return 1, 2 end return #{f(), f()}, #{(f())}, (f())', 3, 1, 1],
  [
    'local fs = {} for i = 1, 2 do fs[i] = function() i = i + 10 return i end end return fs[1](), fs[2](), fs[1]()',
    11,
    12,
    21,
  ],
  ['repeat local done = true until done while true do break; end return "end"', 'end'],
  ['local function f(n) if n == 0 then return "done" end return f(n - 1) end return f(20000)', 'done'],
  [
    'local t = setmetatable({}, {__index = function(_, k) return k end, __call = rawequal}) return t.x, t(t)',
    'x',
    true,
  ],
  ['return #"\\255\\0", ("\\233a"):upper()', 2, '\xe9A'],
  [
    'return ("%d %5.2f %.0f %x %q"):format(1700000000123, 0.125, 2.5, -1, "\\n")',
    '1700000000123  0.12 2 ffffffffffffffff "\\\n"',
  ],
  ['return ("key:12 (a(b))"):match("^(%a+):(%d+) ()(%b())$")', 'key', '12', 8, '(a(b))'],
  ['return ("abc"):gsub("%w", "%0%0", 2)', 'aabbc', 2],
  ['local t = {3, 1, 2} table.sort(t) table.insert(t, 1, 0) return table.remove(t), table.concat(t, ",")', 3, '0,1,2'],
  ['return cjson.encode({a = 1, b = 2}), cjson.encode({b = 2, a = 1})', '{"a":1,"b":2}', '{"a":1,"b":2}'],
  ['return cjson.encode({a = 1, b = 2, c = 3, dd = 4, eee = 5})', '{"a":1,"eee":5,"c":3,"b":2,"dd":4}'],
  ['local t = {} for i = 1, 3 do t[i] = i end t[2] = nil return #t, #{1, nil, 3}', 1, 3],
  ['return cjson.decode_array_with_array_mt(), cjson.encode(cjson.decode("[]"))', false, '{}'],
  [
    `cjson.decode_array_with_array_mt(true) local t = cjson.decode("[[], {}]") t.name = 1
     return cjson.encode(t), cjson.encode(getmetatable(t)), (pcall(rawset, getmetatable(t), "x", 1))`,
    '[[],{}]',
    '{"__is_cjson_array":true}',
    false,
  ],
  [
    'local began = os.clock() while os.clock() - began < 0.001 do end return next(os), next(os, "clock")',
    'clock',
    undefined,
  ],
  ['math.randomseed(0) return math.random(1000000)', 170829],
  ['return cjson.encode(cjson.decode([[{"a":[1,null,"\\u00e9/"]}]]))', '{"a":[1,null,"\xc3\xa9\\/"]}'],
  ['return cmsgpack.pack({1, -200, "a"}), cmsgpack.unpack("\\129\\161k\\195").k', '\x93\x01\xd1\xff\x38\xa1a', true],
  [
    'return bit.tohex(bit.bxor(2 ^ 32 + 1, -1)), struct.unpack(">hs", struct.pack(">hs", -2, "a"))',
    'fffffffe',
    -2,
    'a',
    5,
  ],
  ['return loadstring("return ... + 1")(1)', 2],
  // Lua reads a local variable when the operation runs, so after the calls in its other operands.
  ['local n, t = 0, {} local function f() n = n + 1 return n end t[n] = f() return t[0], t[1]', undefined, 1],
  ['local n, t = 0, {} local function f() n = n + 1 return n end t[n], t.x = f(), f() return t[0], t[2]', undefined, 1],
  [
    'local n = 0 local function f() n = n + 1 return n end return n + f(), n == f(), n .. f(), n and f()',
    2,
    true,
    '23',
    4,
  ],
  ['local t = {1} local function f() t = {2} return 1 end return t[f()]', 2],
  ['local n = 0 local function f() n = n + 1 return n end return next({[n] = f()})', 1, 1],
  ['local n = 0 local function f() n = n + 1 return n end return (function() return n + f() end)()', 1],
  // Functions reach the variables of a script's outermost block directly, and capture all others.
  ['local a, s = 1, "" local function f() a, s = a + 1, s .. "y" a = a * 2 s = s .. "z" end f() return a, s', 4, 'yz'],
  ['local a, b = 1, 2 local function f() return function() a, b = b, a end end f()() return a, b', 2, 1],
  ['local f do local a = 1 f = function() return a end end local b = 2 return f(), b', 1, 2],
  ['local fs = {} repeat local n = #fs fs[n + 1] = function() return n end until n == 1 return fs[1](), fs[2]()', 0, 1],
  ['local function f() return 1 end local function g() return f() end f = function() return 2 end return g()', 2],
  [
    'local new = loadstring("local n = ... return function() return n end") local f, g = new(1), new(2) return f(), g()',
    1,
    2,
  ],
  [
    'local n, s = 0, "a" return not not n, not (s ~= "a"), not s == false, n ~= nil, n == false',
    true,
    true,
    true,
    true,
    false,
  ],
  [
    'local t = {["__proto__"] = 1, ["7"] = 2, [7] = 3} return t.__proto__, t["7"], t[7], t.constructor',
    1,
    2,
    3,
    undefined,
  ],
];

const ERRORS: readonly (readonly [source: string, message: string])[] = [
  ['local t = {}\nreturn t.a.b', "user_script:2: attempt to index field 'a' (a nil value)"],
  ['return ("x"):rep()', "user_script:1: bad argument #1 to 'rep' (number expected, got no value)"],
  ['local function f() error("no", 2) end\nf()', 'user_script:2: no'],
  ['local t local function f() return t[1] end f()', "user_script:1: attempt to index upvalue 't' (a nil value)"],
  ['return 1 +', "user_script:1: unexpected symbol near '<eof>'"],
];

describe('a script returns the expected values', () => {
  for (const [source, ...results] of RESULTS) it(source, () => assert.deepEqual(evaluate(source), results));
});

describe('a failing script raises the expected error message', () => {
  for (const [source, message] of ERRORS) it(message, () => assert.throws(() => evaluate(source), { message }));
});
