/**
 * Runs the same Lua code in Torc's interpreter and in the local redis-server, and compares results and errors. The code
 * is generated from a seed: set TORC_SEED to repeat a run, and TORC_LUA_CASES for a longer one.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { LuaClosure } from '@torc/lua/compiler/closure';
import { LuaInterpreter } from '@torc/lua/machine';
import { LuaError } from '@torc/lua/runtime/errors';
import { LuaTable } from '@torc/lua/runtime/table';
import { type CallResults, firstResultOf, LuaFunction } from '@torc/lua/runtime/values';
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { EDGE_CASES, UNCAUGHT_ERRORS } from './lua/edge-cases.ts';
import { LIBRARY_CALLS } from './lua/library-calls.ts';
import { ProgramGenerator } from './lua/programs.ts';
import { tableMutationProgram } from './lua/table-histories.ts';
import { SeededRandom } from '@torc/testkit/random-choices';
import { RedisProcess, redisServerMissing } from '@torc/testkit/processes/redis-process';
import { SEED } from '@torc/testkit/seed';

const caseCount = Number(process.env['TORC_LUA_CASES'] ?? 1000);

/**
 * Runs the code in ARGV[1], or the function in ARGV[2]. It describes the results or the error in a way that does not
 * depend on key order.
 */
const HARNESS = `
local function show(value, depth)
  local kind = type(value)
  if kind == 'number' then return string.format('%.17g', value) end
  if kind == 'string' then return '"' .. value .. '"' end
  if kind == 'function' then return kind end
  if kind ~= 'table' then return tostring(value) end
  if depth > 5 then return '...' end
  local entries = {}
  for k, v in next, value do entries[#entries + 1] = show(k, depth + 1) .. '=' .. show(v, depth + 1) end
  table.sort(entries)
  return '{' .. table.concat(entries, ',') .. '}'
end
local function showAll(...)
  local texts = {}
  for i = 1, select('#', ...) do texts[i] = show((select(i, ...)), 0) end
  return table.concat(texts, ' ')
end
local code, problem = loadstring(ARGV[1], '@case')
if not code then return 'invalid ' .. problem end
return showAll(pcall(ARGV[2] or code))`;

/**
 * Removes accidental differences: addresses, the sign of NaN with the padding that it shifts, and the sign of a zero in
 * a table. Lua stores 0 and -0 as one constant of a function, with the sign of whichever comes first.
 */
function normalize(outcome: string): string {
  return outcome
    .replaceAll(/(table|function): 0x[\da-f]+/g, '$1')
    .replaceAll(/ *[-+]?nan */gi, 'nan')
    .replaceAll(/=-0(?=[,}])/g, '=0');
}

describe('the Lua interpreter and redis-server agree', { skip: skipUnlessTorc || redisServerMissing }, () => {
  const machine = new LuaInterpreter();
  /** A second machine, so that both follow Redis's sequence of random numbers. */
  const scriptMachine = new LuaInterpreter();
  const harness = machine.compile(HARNESS, 'user_script');
  let redis: RedisProcess;
  let client: RawRespClient;
  let sha: string;
  before(async () => {
    redis = await RedisProcess.start();
    client = await RawRespClient.connect(redis.port);
    sha = replyToText(await client.command('SCRIPT', 'LOAD', HARNESS));
  });
  after(async () => {
    client[Symbol.dispose]();
    await redis[Symbol.asyncDispose]();
  });

  function outcomeOf(code: string, isScript: boolean): string {
    const used = isScript ? scriptMachine : machine;
    const script = isScript ? new LuaClosure(used.runtime, used.compile(code, 'case'), [], undefined) : undefined;
    used.setGlobal('ARGV', new LuaTable([code, script]));
    return normalize(firstResultOf(used.run(harness, { maxSteps: 1e8 })) as string);
  }

  /**
   * Asserts that both give the same outcomes, and returns these outcomes. Torc compiles the variables of a script
   * differently from those of `loadstring`, so `alsoAsScript` runs each case in both ways.
   */
  async function compare(cases: readonly string[], alsoAsScript = false): Promise<string[]> {
    const requests = cases.map((code) => encodeCommandAsResp(['EVALSHA', sha, '0', Buffer.from(code, 'latin1')]));
    const replies = (await client.sendMany(Buffer.concat(requests), cases.length)).map((reply) => replyToText(reply));
    const differences = cases.flatMap((code, at) => {
      const expected = normalize(replies[at] ?? '');
      let torc = outcomeOf(code, false);
      if (alsoAsScript && torc === expected && !torc.startsWith('invalid')) torc = outcomeOf(code, true);
      return torc === expected ? [] : `${code}\n  torc:  ${JSON.stringify(torc)}\n  redis: ${JSON.stringify(expected)}`;
    });
    const shortest = differences.sort((a, b) => a.length - b.length).slice(0, 3);
    assert.ok(differences.length === 0, `seed ${SEED}: ${differences.length} differences\n${shortest.join('\n')}`);
    return replies;
  }

  test('on edge cases', async () => {
    await compare(EDGE_CASES, true);
  });

  test('on the message and line of an uncaught error', async () => {
    for (const code of UNCAUGHT_ERRORS) {
      const reply = replyToText(await client.command('EVAL', code, '0')).replace(/script: [\da-f]{40}, /, '');
      assert.throws(
        () => machine.run(machine.compile(code, 'user_script'), {}),
        (error) => {
          assert.ok(error instanceof LuaError);
          assert.equal(`ERR ${error.message} on @${error.position?.chunk}:${error.position?.line}.`, reply);
          return true;
        },
      );
    }
  });

  test('on generated programs', async () => {
    const random = new SeededRandom(SEED);
    const programs = Array.from({ length: caseCount }, () => new ProgramGenerator(random).program());
    const outcomes = await compare(programs, true);
    assert.ok(
      outcomes.filter((outcome) => outcome.endsWith('} true')).length > caseCount / 2,
      'most programs must run to their end',
    );
  });

  test('on the order of keys and the length of tables with holes', async () => {
    const random = new SeededRandom(SEED);
    const outcomes = await compare(Array.from({ length: caseCount }, () => tableMutationProgram(random)));
    assert.deepEqual(
      outcomes.filter((outcome) => !outcome.startsWith('true')),
      [],
    );
  });

  for (const [name, generate] of Object.entries(LIBRARY_CALLS)) {
    test(`on generated calls of ${name}`, async () => {
      const random = new SeededRandom(SEED);
      const outcomes = await compare(Array.from({ length: caseCount }, () => generate(random)));
      assert.ok(
        outcomes.filter((outcome) => outcome.startsWith('true')).length > caseCount / 4,
        'many calls must succeed',
      );
    });
  }
});

test('generated programs have the same outcome if they pause at every opportunity', () => {
  const random = new SeededRandom(SEED);
  let pauses = 0;
  const outcomeOf = (source: string, mayPause: boolean): string => {
    const machine = new LuaInterpreter();
    const main = machine.mainFunctionOf(machine.compile(source, 'case'));
    let results: CallResults;
    try {
      if (!mayPause) results = machine.call(main, [], {});
      else {
        const run = machine.callWithPauses(main, [], {}, { isPauseDue: true });
        let step = run.next();
        for (; step.done !== true; step = run.next()) pauses += 1;
        results = step.value;
      }
    } catch (error) {
      if (!(error instanceof LuaError)) throw error;
      results = [error.value, error.position?.line];
    }
    machine.setGlobal('ARGV', new LuaTable(['', new HostResults(results)]));
    return normalize(firstResultOf(machine.run(machine.compile(HARNESS, 'user_script'), {})) as string);
  };
  for (let n = 0; n < caseCount / 4; n += 1) {
    const source = new ProgramGenerator(random).program();
    assert.equal(outcomeOf(source, true), outcomeOf(source, false), `seed ${SEED}\n${source}`);
  }
  assert.ok(pauses > caseCount / 4, `only ${pauses} pauses`);
});

/** A function that returns fixed values, so that the harness can describe them. */
class HostResults extends LuaFunction {
  readonly #results: CallResults;

  constructor(results: CallResults) {
    super();
    this.#results = results;
  }

  override invoke(): CallResults {
    return this.#results;
  }
}
