/** A run that pauses at every opportunity has the same results as one that never pauses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LuaInterpreter } from '../src/machine.ts';
import { LuaError } from '../src/runtime/errors.ts';
import { resultListOf, type Value } from '../src/runtime/values.ts';
import { evaluate } from './evaluate.ts';

function evaluateWithPauses(source: string): { readonly results: readonly Value[]; readonly pauses: number } {
  const machine = new LuaInterpreter();
  const main = machine.mainFunctionOf(machine.compile(source, 'user_script'));
  const run = machine.callWithPauses(main, [], {}, { isPauseDue: true });
  for (let pauses = 0; ; pauses += 1) {
    const step = run.next();
    if (step.done === true) return { results: resultListOf(step.value), pauses };
  }
}

const SUM = 'local function sum(n) local s = 0 for i = 1, n do s = s + i end return s, n end';

const CASES: readonly (readonly [source: string, pauses: number])[] = [
  ['local s = "" for i = 0.1, 0.55, 0.1 do s = s .. ("%.17g "):format(i) i = 9 end return s', 5],
  ['local n = 0 for i = 3, 1, -1 do n = n * 10 + i end n = n + 1 return n', 3],
  ['local n = 0 while n < 3 do n = n + 1 end return n', 3],
  ['local n = 0 repeat local m = n + 1 n = m until m == 3 return n', 3],
  ['local s = "" for k, v in pairs({5, 6, x = 7}) do s = s .. k .. v k = nil end return s', 3],
  ['local n = 0 while true do for i = 1, 2 do n = n + 1 end if n > 3 then break end end return n', 4],
  ['for i = 1, 9 do if i == 2 then do for j = 1, 2 do end end return i, "inner" end end return "outer"', 3],
  ['local n = 0 repeat for i = 1, 2 do n = n + 1 end until n > 2 return n', 4],
  ['local fs = {} for i = 1, 2 do fs[i] = function() return i end end return fs[1](), fs[2]()', 2],
  [`${SUM} sum(2) local a, b, c = sum(3) local d = sum(1) a = sum(4) return a, b, c, d`, 10],
  [`${SUM} local function f(n) for i = 1, 1 do end return sum(n) end return f(3)`, 4],
  ['local t = {n = 0} function t:add(n) for i = 1, n do self.n = self.n + i end end t:add(3) return t.n', 3],
  ['local function f(...) for i = 1, 2 do end return select("#", ...), ... end local a, b = f(7, 8) return a, b', 2],
  ['local function f(n) for i = 1, n do f(n - 1) end end f(3) return 1', 6],
  // These calls are parts of expressions, or pass through a library function.
  [`${SUM} local t = {} t.x = sum(2) return 1 + sum(3), pcall(sum, 3)`, 0],
  [`${SUM} local function f() local s = sum(3) return s end return f() + 1`, 0],
  [`${SUM} pcall(function() sum(2) error("x") end) for i = 1, 2 do end return 1`, 2],
];

for (const [source, pauses] of CASES) {
  test(source.replace(SUM, '…'), () => {
    assert.deepEqual(evaluateWithPauses(source), { results: evaluate(source), pauses });
  });
}

test('an error after a pause names the same line as without pauses', () => {
  const source = 'local function f()\nfor i = 1, 2 do end\nerror("late", 2)\nend\nfor i = 1, 2 do\nf()\nend';
  for (const run of [evaluate, evaluateWithPauses]) {
    assert.throws(
      () => run(source),
      (error) => error instanceof LuaError && error.value === 'user_script:6: late',
    );
  }
});
