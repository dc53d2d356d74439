/** Tests that every runaway script ends at a limit, which it cannot catch, and that ordinary scripts do not. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { MAX_SOURCE_BYTES } from '../src/compiler/compile.ts';
import { LuaInterpreter } from '../src/machine.ts';
import type { ResourceLimitName } from '../src/runtime/errors.ts';
import type { ResourceBudget } from '../src/runtime/meter.ts';
import { evaluate } from './evaluate.ts';
import { ALLOCATING_SCRIPTS, ENDLESS_SCRIPTS, RECURSING_SCRIPTS } from './runaway-scripts.ts';

const machine = new LuaInterpreter();

function assertEndsAt(limit: ResourceLimitName, source: string, budget: ResourceBudget): void {
  assert.throws(() => evaluate(`pcall(function() ${source} end)`, budget, machine), { limit });
  assert.deepEqual(evaluate('return 1', budget, machine), [1]);
}

describe('the step limit stops an endless script', () => {
  for (const source of ENDLESS_SCRIPTS) it(source, () => assertEndsAt('steps', source, { maxSteps: 100_000 }));
});

describe('the memory limit stops a script that allocates too much', () => {
  for (const source of ALLOCATING_SCRIPTS)
    it(source.slice(0, 100), () => assertEndsAt('memory', source, { maxMemoryBytes: 500_000 }));
});

/** Runs `action` below `count` stack frames of the host. */
function belowFrames(count: number, action: () => void): void {
  if (count === 0) action();
  else belowFrames(count - 1, action);
}

describe('the depth limit stops deep recursion, even with 1,500 JavaScript frames already on the stack', () => {
  for (const source of RECURSING_SCRIPTS) {
    it(source.slice(0, 100), () => belowFrames(1500, () => assertEndsAt('depth', source, {})));
  }
});

it('the memory limit is 64 MiB by default', () => {
  assert.deepEqual(evaluate('return #("a"):rep(63 * 2^20)', {}, machine), [63 * 2 ** 20]);
  assertEndsAt('memory', 'string.rep("a", 64 * 2^20)', {});
});

it('a string built by appending counts against the memory limit in proportion to its length', () => {
  const source = 'local s = "" while #s < 2e5 do s = s .. "0123456789" end return s:len()';
  assert.deepEqual(evaluate(source, { maxMemoryBytes: 1_000_000 }, machine), [200_000]);
});

it('a simple function can recurse 350 levels deep without reaching the default depth limit', () => {
  const source = 'local function f(n) if n == 0 then return 0 end return 1 + f(n - 1) end return f(350)';
  assert.deepEqual(evaluate(source, {}, machine), [350]);
});

it('a source text that is too long is refused, also by loadstring and load', () => {
  assert.throws(() => machine.compile(' '.repeat(MAX_SOURCE_BYTES + 1), 'user_script'), { limit: 'source' });
  assertEndsAt('source', 'loadstring((" "):rep(2^21))', {});
  assertEndsAt('source', 'load(function() return (" "):rep(2^16) end)', {});
});

it('compiling counts against the step limit', () => {
  assert.throws(() => machine.compile('type(1) '.repeat(500), 'user_script', { maxSteps: 10_000 }), { limit: 'steps' });
});

it('a function that uses more than 60 variables of the script is a syntax error', () => {
  const names = Array.from({ length: 61 }, (_, n) => `v${n}`).join();
  assert.throws(() => machine.compile(`local ${names} return function() return ${names} end`, 'x'), /60 upvalues/);
});

it('a list of more than 250 expressions is a syntax error', () => {
  assert.throws(() => machine.compile(`type(${'1, '.repeat(250)}1)`, 'x'), /function or expression too complex/);
});

it('expressions or blocks nested 500 or more levels deep are a syntax error', () => {
  for (const count of [500, 10_000]) {
    const nestings = [
      `return ${'('.repeat(count)}1${')'.repeat(count)}`,
      `return ${'{'.repeat(count)}${'}'.repeat(count)}`,
      `return ${'not '.repeat(count)}1`,
      `return 1${' .. 1'.repeat(count)}`,
      `return 1${' + 1'.repeat(count)}`,
      `return type${'.a'.repeat(count)}`,
      `${'do '.repeat(count)}${'end '.repeat(count)}`,
    ];
    for (const source of nestings) assert.throws(() => machine.compile(source, 'x'), /too many syntax levels/);
  }
});

it('a JavaScript stack overflow in a script is reported as exceeding the call depth limit', () => {
  assertEndsAt('depth', 'local function f() return 1 + f() end f()', { maxDepth: Number.POSITIVE_INFINITY });
});

it('recursing only 100 levels with 7,000 arguments per call exceeds the call depth limit', () => {
  const source = 'local function f(n, ...) if n > 0 then f(n - 1, ...) end end f(100, unpack({}, 1, 7000))';
  assertEndsAt('depth', source, {});
});

it('if the host provides measureHeap, only live data counts against the memory limit, not garbage', () => {
  const maxMemoryBytes = 1_000_000;
  const garbage = 'for i = 1, 3e4 do local s = "key:" .. i .. ":suffix" end';
  assertEndsAt('memory', garbage, { maxMemoryBytes });
  assert.deepEqual(evaluate(garbage, { maxMemoryBytes, measureHeap: () => 0 }, machine), []);
  assertEndsAt('memory', garbage, { maxMemoryBytes, measureHeap: () => 1_000_000 });
  assert.deepEqual(evaluate(garbage, { maxMemoryBytes, measureHeap: () => 990_000 }, machine), []);
  const large = 'for i = 1, 100 do local s = ("a"):rep(1e5) end';
  assert.deepEqual(evaluate(large, { maxMemoryBytes, measureHeap: () => 0 }, machine), []);
});

it('a script that stays just below the memory limit does not trigger a heap measurement per allocation', () => {
  let count = 0;
  const measureHeap = (): number => ((count += 1), 990_000);
  evaluate('for i = 1, 1e4 do local s = ("a"):rep(976) end', { maxMemoryBytes: 1_000_000, measureHeap }, machine);
  assert.ok(count <= 80, `${count} measurements for ten times the limit`);
});

it('building a 122 KB string by 2,000 appends, with a comparison before each, fits in a 1 MB memory limit', () => {
  const source =
    "local s = '' for i = 1, 2000 do if s ~= '' then s = s .. ',' end s = s .. ('x'):rep(60) end return #s";
  assert.deepEqual(evaluate(source, { maxMemoryBytes: 1_000_000 }, machine), [121_999]);
});

it('searching for a method with a long name is charged by the length of the name', () => {
  const name = 'm'.repeat(1000);
  const objects = `local objects = {{${name} = type}, {x = 1, ${name} = type}}`;
  assertEndsAt('steps', `${objects} for i = 1, 1000 do objects[i % 2 + 1]:${name}() end`, { maxSteps: 25_000 });
});

describe('a slow operation is charged extra steps, so a loop of 1,000 reaches the step limit', () => {
  const sparse = `local t = {${Array.from({ length: 41 }, (_, bits) => `[2^${bits}] = 1`).join()}}`;
  const lengths = ['#t', 'table.getn(t)', 'unpack(t, 1, 1)'];
  const conversions = ['string.len(0.1)', '0.1 .. ""', 'cjson.encode(0.1)'];
  for (const operation of [...lengths, ...conversions, 'string.find("", "[a]" .. i)']) {
    const source = `${sparse} for i = 1, 1000 do local result = ${operation} end`;
    it(operation, () => assertEndsAt('steps', source, { maxSteps: 25_000 }));
  }
});
