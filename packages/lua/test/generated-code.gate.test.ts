/**
 * Tests the limits that generated JavaScript adds: V8's stack, the memory of its code, and a process that forbids it.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { describe, it, mock } from 'node:test';
import { LuaInterpreter } from '../src/machine.ts';
import { evaluate } from './evaluate.ts';

function names(count: number): string {
  return Array.from({ length: count }, (_, n) => `v${n}`).join();
}

/** Function bodies at the limits of nesting and size. Each returns 1. */
const EXTREME_BODIES: readonly string[] = [
  `${'for i = 1, 1 do '.repeat(190)}return 1 ${'end '.repeat(190)}`,
  `${'if not f then elseif f then '.repeat(190)}return 1 ${'end '.repeat(190)}`,
  `if not f then ${'elseif not f then '.repeat(5000)}else return 1 end`,
  `return ${'f and ('.repeat(95)}1${')'.repeat(95)}`,
  `return 1${' + 0'.repeat(380)}`,
  `return ${'tonumber('.repeat(190)}1${')'.repeat(190)}`,
  `return ${`math.max(${'-1, '.repeat(15)}`.repeat(150)}1${')'.repeat(150)}`,
  `return #{${'{},'.repeat(20_000)}} / 20000`,
  `local ${names(200)} = 1 ${names(200)} = ${names(200)} return v0`,
];

function belowFrames<T>(count: number, action: () => T): T {
  return count === 0 ? action() : belowFrames(count - 1, action);
}

describe('an extreme function can be translated at the end of a deep recursion', () => {
  for (const body of EXTREME_BODIES) {
    it(body.slice(0, 60), () => {
      const source = `local f local function last() ${body} end
        function f(n) if n == 0 then local x = last() return x end local x = f(n - 1) return x end
        local x = f(280) return x`;
      const machine = new LuaInterpreter();
      const script = machine.compile(source, 'user_script');
      assert.equal(
        belowFrames(1500, () => machine.run(script, {})),
        1,
      );
      const pausing = machine.callWithPauses(machine.mainFunctionOf(script), [], {}, { isPauseDue: false });
      assert.equal(
        belowFrames(1500, () => pausing.next().value),
        1,
      );
    });
  }
});

it('a function with many variables reaches the depth limit before the end of the stack', () => {
  const machine = new LuaInterpreter();
  let depth = 0;
  machine.defineLibrary('host', { count: () => (depth += 1) });
  const source = `local function f() local ${names(199)} host.count() f() end f()`;
  const depths = [0, 1500].map((frames) => {
    depth = 0;
    belowFrames(frames, () => assert.throws(() => evaluate(source, {}, machine), { limit: 'depth' }));
    return depth;
  });
  assert.equal(depths[0], depths[1]);
});

/** Runs a module that can use `evaluate` and `machine` in a new process, and returns its output. */
function outputOf(flag: string, code: string): string {
  const module = `
    import { evaluate } from '${import.meta.resolve('./evaluate.ts')}';
    import { LuaInterpreter } from '${import.meta.resolve('../src/machine.ts')}';
    const machine = new LuaInterpreter();
    ${code}`;
  return execFileSync(process.execPath, [flag, '--input-type=module', '--eval', module], { encoding: 'utf8' });
}

it('the code of scripts that are no longer referenced is freed', () => {
  const code = `
    const usedBytes = () => (gc(), process.memoryUsage().heapUsed);
    const before = usedBytes();
    for (let n = 0; n < 200; n += 1) evaluate('type(1) '.repeat(500 + n), {}, machine);
    console.log(usedBytes() - before);`;
  const keptBytes = Number(outputOf('--expose-gc', code));
  assert.ok(keptBytes < 5e6, `${keptBytes} bytes are kept`);
});

it('an inner function is translated once, however the functions around it were called', () => {
  const machine = new LuaInterpreter();
  const { codeCache } = machine.runtime;
  const evaluateCode = mock.method(codeCache, 'evaluate');
  const script = machine.compile('local f = function() return 1 end return 1 + f()', 'user_script');
  machine.run(script, {});
  machine.callWithPauses(machine.mainFunctionOf(script), [], {}, { isPauseDue: false }).next();
  // The main function has two translations.
  assert.equal(evaluateCode.mock.callCount(), 3);
});

it('the operands of a finished statement or condition do not count as live memory', () => {
  const [large, next] = ["select('#', type(1), type(2), ('a'):rep(4e7))", "return #string.rep('b', 4e7)"];
  const sources = [
    `local t = {1, 2, ('a'):rep(4e7)} t = nil ${next}`,
    `if ${large} then ${next} end`,
    `if not ${large} then type(1) end ${next}`,
    `while ${large} do ${next} end`,
  ];
  const code = `
    const measureHeap = () => (gc(), process.memoryUsage().heapUsed);
    console.log(${JSON.stringify(sources)}.map((source) => evaluate(source, { measureHeap })[0]).join());`;
  assert.equal(outputOf('--expose-gc', code).trim(), sources.map(() => 4e7).join());
});

it('a library function that runs as `__index` is not named after the field', () => {
  assert.throws(() => evaluate('return setmetatable({}, {__index = string.rep}).field'), /bad argument #1 to '\?'/);
});

it('a process that forbids code generation gets an error that names the flag', () => {
  const code = "try { evaluate('return 1'); } catch (error) { console.log(error.limit, error.message); }";
  const flag = '--disallow-code-generation-from-strings';
  assert.match(outputOf(flag, code), new RegExp(`^code-generation .*${flag}`));
});
