/**
 * Compares the translations of a Lua function to JavaScript with each other, and checks that none contains text of the
 * script. `lua.extended.test.ts` compares the first translation with Redis. Set TORC_SEED for other programs.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LuaInterpreter, type Script } from '@torc/lua/machine';
import { LuaError } from '@torc/lua/runtime/errors';
import { LuaTable } from '@torc/lua/runtime/table';
import { resultListOf, typeName, type CallResults, type Value } from '@torc/lua/runtime/values';
import { SeededRandom } from '@torc/testkit/random-choices';
import { SEED } from '@torc/testkit/seed';
import { ProgramGenerator } from './lua/programs.ts';

const PROGRAM_COUNT = Number(process.env['TORC_LUA_CASES'] ?? 40);
/** More than a function needs to get its fast paths. */
const RUN_COUNT = 101;

const HANDWRITTEN: readonly string[] = [
  `local a = "');throw 1;//" local t = {["\`\${x}"] = 424242, constructor = a} return t.constructor, t.__proto__, t[424242]`,
  'local n = 1 local function g() n = n + 1 return 5 end local t = {} t[n] = g() return n + g(), t',
  'local t = setmetatable({}, {__call = function(_, x) return x end}) return t(1), t(unpack{2, 3}) + 1',
  'for i = 1, 2 do (nil)() end',
  'local x = (true)(1)',
  'return ("a"):rep({})',
];

function describeValue(value: Value, depth = 0): unknown {
  if (!(value instanceof LuaTable) || depth > 4) return typeof value === 'object' ? typeName(value) : value;
  return [value.array, value.keys, value.values].map((part) => part.map((item) => describeValue(item, depth + 1)));
}

function outcomeOf({ runtime }: LuaInterpreter, run: () => CallResults): unknown {
  let results: CallResults;
  try {
    results = run();
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    results = [error.value, error.position?.line];
  }
  return [runtime.steps, runtime.allocatedBytes, resultListOf(results).map((value) => describeValue(value))];
}

function runWithPauses(machine: LuaInterpreter, script: Script): CallResults {
  const run = machine.callWithPauses(machine.mainFunctionOf(script), [], {}, { isPauseDue: true });
  for (let step = run.next(); ; step = run.next()) if (step.done === true) return step.value;
}

/** The words of generated code: its variables and labels, members of the frame and of arrays, and fixed strings. */
const GENERATED_WORD = new RegExp(
  [
    String.raw`\b(?:[vtL]\d+|\d{1,3}|[faKUTPV]|function|var|if|for|break|return|yield|typeof|undefined|true|false)\b`,
    String.raw`(?<=\bf)\.(?:runtime\.)?\w+|\.(?:value|push|concat|body|isPauseDue)\b`,
    "'(?:number|__(?:add|sub|mul|div|mod|pow|unm)|initial value|limit|step)'",
  ].join('|'),
  'g',
);

test('all translations have the same results, errors, steps and memory, and no text of the script', () => {
  const random = new SeededRandom(SEED);
  const programs = Array.from({ length: PROGRAM_COUNT }, () => new ProgramGenerator(random).program());
  const machine = new LuaInterpreter();
  const { codeCache } = machine.runtime;
  const evaluate = codeCache.evaluate.bind(codeCache);
  let hotCount = 0;
  codeCache.evaluate = (source, constants, mayShare): unknown => {
    assert.match(source.replaceAll(GENERATED_WORD, ''), /^[-+*/<>=!&?:;,()[\]{} ]*$/);
    if (!mayShare) hotCount += 1;
    return evaluate(source, constants, mayShare);
  };
  for (const source of [...HANDWRITTEN, ...programs]) {
    const script = machine.compile(source, 'case');
    const outcomes = Array.from({ length: RUN_COUNT }, () => outcomeOf(machine, () => machine.run(script, {})));
    const paused = outcomeOf(machine, () => runWithPauses(machine, script));
    assert.deepEqual([outcomes.at(-1), paused], [outcomes[0], outcomes[0]], `seed ${SEED}\n${source}`);
  }
  assert.ok(hotCount > PROGRAM_COUNT, `only ${hotCount} functions got fast paths`);
});
