/** Paused scripts share their compiled code with each other, and with the scripts that run in between. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import type { PausingScriptHost, ScriptInvocation } from '../../src/scripting/lua/bridge.ts';
import { Interpreter } from '../../src/scripting/lua/interpreter.ts';

const ROUNDS = 20;

/** The result depends on all the state of a run: arguments, locals, random numbers, settings and the call stack. */
const BODY = `
  local parts = {}
  cjson.encode_number_precision(tonumber(args[1]))
  local function add(i)
    for _, word in ipairs({ args[1], 'x' }) do
      local _, problem = xpcall(function() error(word) end, function(text) return text .. i end)
      parts[#parts + 1] = cjson.encode(math.random()) .. problem .. redis.call('PING').ok
    end
  end
  for i = 1, ${ROUNDS} do add(i) end
  return table.concat(parts)`;

function hostOf(name: string): PausingScriptHost {
  return { isPauseDue: true, serve: () => Buffer.from(`+${name}\r\n`), checkpoint(): void {} };
}

function textOf({ bytes, end }: ReplyBuffer): string {
  return Buffer.from(bytes.subarray(0, end)).toString('latin1');
}

for (const [kind, functionName, source] of [
  ['script', undefined, `local args = ARGV ${BODY}`],
  ['function', 'f', `#!lua name=lib\nredis.register_function('f', function(keys, args) ${BODY} end)`],
] as const) {
  test(`two paused runs of a ${kind}, and other runs between their pauses, do not affect each other`, () => {
    const interpreter = new Interpreter();
    const invocationOf = (name: string): ScriptInvocation => ({
      program: { sha: kind, source },
      functionName,
      keys: [],
      args: [name],
      protocol: 2,
      randomState: Number(name),
    });
    const runAlone = (name: string): string => {
      const reply = new ReplyBuffer();
      interpreter.run(invocationOf(name), hostOf(name), reply);
      return textOf(reply);
    };
    const expected = ['3', '5', '7'].map(runAlone);
    assert.ok(expected.every((text) => text.startsWith('$')) && new Set(expected).size === 3, expected[0]);
    const runs = ['3', '5'].map((name) => {
      const reply = new ReplyBuffer();
      return { reply, steps: interpreter.fork().runWithPauses(invocationOf(name), hostOf(name), reply) };
    });
    let pauses = 0;
    while (runs.map(({ steps }) => steps.next().done).includes(false)) {
      pauses += 1;
      assert.equal(runAlone('7'), expected[2]);
    }
    assert.equal(pauses, 2 * ROUNDS);
    assert.deepEqual(
      runs.map(({ reply }) => textOf(reply)),
      expected.slice(0, 2),
    );
  });
}
