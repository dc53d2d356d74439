/** Tests the host's API: libraries, globals, compiled scripts, stored functions, checkpoints and exceptions. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { LuaInterpreter } from '../src/machine.ts';
import { LuaError } from '../src/runtime/errors.ts';
import { LuaTable } from '../src/runtime/table.ts';
import { LuaFunction } from '../src/runtime/values.ts';
import { evaluate } from './evaluate.ts';

it('a compiled script can be run repeatedly, with new arguments, on any interpreter instance', () => {
  const script = new LuaInterpreter().compile('local n = 0 n = n + ARGV[1] return host.double(n)', 'user_script');
  for (const machine of [new LuaInterpreter(), new LuaInterpreter()]) {
    machine.defineLibrary('host', { double: (args) => 2 * args.number(0) });
    for (const n of [1, 21]) {
      machine.setGlobal('ARGV', new LuaTable([String(n)]));
      assert.equal(machine.run(script, {}), 2 * n);
    }
  }
});

it('a function that a script registers keeps its upvalues between calls', () => {
  const machine = new LuaInterpreter();
  let registered: LuaFunction | undefined;
  machine.defineLibrary('host', { register: (args) => void (registered = args.callback(0)) });
  evaluate('local sum = 0 host.register(function(n) sum = sum + n return sum end)', {}, machine);
  assert.ok(registered instanceof LuaFunction);
  assert.equal(machine.call(registered, [2], {}), 2);
  assert.equal(machine.call(registered, [3], {}), 5);
});

it('functions from two runs of one script do not share its variables', () => {
  const machine = new LuaInterpreter();
  const script = machine.compile('local n = 0 return function() n = n + 1 return n end', 'user_script');
  const [first, second] = [machine.run(script, {}), machine.run(script, {})] as [LuaFunction, LuaFunction];
  assert.deepEqual(
    [first, first, second].map((counter) => machine.call(counter, [], {})),
    [1, 2, 1],
  );
});

it('pcall catches an error from a host function, and an uncaught one reports the calling line', () => {
  const machine = new LuaInterpreter();
  machine.defineLibrary('host', {
    fail: (_, runtime) => {
      const error = runtime.newTable();
      runtime.store(error, 'err', 'ERR refused');
      throw runtime.errorWithValue(error);
    },
  });
  assert.deepEqual(evaluate('return pcall(host.fail)', {}, machine), [false, 'ERR refused']);
  assert.throws(
    () => evaluate('\n\nhost.fail()', {}, machine),
    (error) => error instanceof LuaError && error.value instanceof LuaTable && error.position?.line === 3,
  );
});

it('a host exception that is not a Lua error passes through protected calls unchanged', () => {
  const machine = new LuaInterpreter();
  const scripts = [
    'pcall(host.fail)',
    'xpcall(host.fail, function() end)',
    'xpcall(error, host.fail)',
    'load(host.fail)',
    'pcall(table.sort, {1, 2}, host.fail)',
    'pcall(string.gsub, "a", ".", host.fail)',
  ];
  for (const exception of [new RangeError('cold block'), { isNotAnError: true }]) {
    machine.defineLibrary('host', {
      fail: () => {
        throw exception;
      },
    });
    for (const script of scripts) {
      assert.throws(
        () => evaluate(script, {}, machine),
        (error) => error === exception,
      );
    }
  }
  assert.deepEqual(evaluate('return pcall(error, "x", 3)', {}, machine), [false, 'x']);
});

it('the onCheckpoint callback runs at the configured interval of steps, and stops the script by throwing', () => {
  const machine = new LuaInterpreter();
  const stop = new Error('stop');
  const seen: number[] = [];
  const onCheckpoint = (): void => {
    if (seen.push(machine.runtime.steps) === 3) throw stop;
  };
  assert.throws(
    () => evaluate('pcall(function() while true do end end)', { onCheckpoint, checkpointSteps: 100 }, machine),
    (error) => error === stop,
  );
  assert.deepEqual(seen, [101, 202, 303]);
});

it('running a script twice on one interpreter counts the same steps and allocated bytes both times', () => {
  const machine = new LuaInterpreter();
  const script = machine.compile('return tostring({}), ("a1 b2"):gsub("[a-z]%d", string.upper)', 'user_script');
  const [first, second] = [1, 2].map(() => {
    machine.run(script, {});
    return [machine.runtime.steps, machine.runtime.allocatedBytes];
  });
  assert.deepEqual(first, second);
});

it('a host function cannot start a nested script on the same interpreter', () => {
  const machine = new LuaInterpreter();
  machine.defineLibrary('host', { nest: () => evaluate('return 1', {}, machine) });
  assert.throws(() => evaluate('host.nest()', {}, machine), /already running/);
  assert.deepEqual(evaluate('return 1', {}, machine), [1]);
});
