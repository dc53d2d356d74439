/** Scripts on one node with virtual time: cold keys, the frozen clock, limits, and scripts that move to a worker. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { coldValueOf } from '../../support/simulated-server/cold-keys.ts';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

/** `PlainClient` separates arguments by spaces, so a script's own spaces become tabs. */
function evalOf(source: string, ...keys: string[]): string {
  return ['EVAL', source.replaceAll(' ', '\t'), keys.length, ...keys].join(' ');
}

async function ask(world: RespWorld, ...commands: string[]): Promise<string[]> {
  const client = new PlainClient(world);
  client.send(...commands);
  await world.scheduler.runUntil(() => client.replies.length === commands.length, 70_000);
  return client.replies;
}

async function started(world: RespWorld, ...commands: string[]): Promise<PlainClient> {
  const client = new PlainClient(world);
  client.send(...commands);
  await world.scheduler.runFor(1000);
  return client;
}

const ENDLESS = evalOf("redis.call('SET', 'k', 'left') redis.call('PUBLISH', 'c', 'left') while true do end");

test('redis.acl_check_cmd does not take a missing argument from the previous command', async () => {
  const world = await RespWorld.open();
  const check = (earlier: string): string =>
    evalOf(`redis.acl_check_cmd('PUBLISH', '${earlier}', 'm') return redis.acl_check_cmd('PUBLISH')`);
  const user = ['ACL SETUSER u on nopass +@all resetchannels &mine', 'AUTH u any'];
  const [, , afterAllowed, afterDenied] = await ask(world, ...user, check('mine'), check('theirs'));
  assert.deepEqual([afterAllowed, afterDenied], ['1', '1']);
});

for (const always of [[], ['script-runs-long'], ['script-runs-long', 'script-in-slices', 'script-pauses-often']]) {
  const options: RespWorldOptions = { always };
  describe(['on the main thread', 'in a worker'][always.length] ?? 'in slices', () => {
    test('a script that raises an error keeps its earlier writes, and one over a limit writes nothing', async () => {
      const world = await RespWorld.open(options);
      const limits = [
        "return string.rep('x', 2^27)",
        'local function f() return 1 + f() end return pcall(f)',
        'local t = {} t[1] = t return t',
        "local v = string.rep('x', 2^21) for i = 1, 12 do redis.pcall('SET', 'big' .. i, v) end",
      ];
      for (const source of limits) {
        const [reply, exists] = await ask(world, evalOf(`redis.call('SET', 'k', 1) ${source}`), 'EXISTS k');
        assert.match(reply ?? '', /ERR .*the script was stopped, and nothing was written/, source);
        assert.equal(exists, '0');
      }
      const [reply, exists] = await ask(world, evalOf("redis.call('SET', 'k', 1) error('no')"), 'EXISTS k');
      assert.match(reply ?? '', /user_script:1: no/);
      assert.equal(exists, '1');
    });

    test('each run gets different random numbers, unless it sets a seed', async () => {
      const draw = evalOf('return math.random(1e9)');
      const seeded = evalOf('math.randomseed(0) return math.random(1e6)');
      const replies = await ask(await RespWorld.open(options), draw, seeded, draw, seeded, draw);
      assert.deepEqual([replies[1], replies[3]], ['170829', '170829']);
      assert.equal(new Set(replies).size, 4);
    });

    test("a transaction's earlier writes do not count towards the write size limit of a script in it", async () => {
      const large = Array.from({ length: 22 }, (_, n) => `BITOP NOT big${n} zeros`);
      const script = evalOf("return redis.call('SET', 'k', 'written')");
      const replies = await ask(
        await RespWorld.open(options),
        'SETRANGE zeros 1048575 x',
        'MULTI',
        ...large,
        script,
        'EXEC',
        'GET k',
      );
      assert.equal(replies.at(-1), 'written');
    });

    test('a script writes nothing if its HSET takes the transaction over the write size limit', async () => {
      // The copies leave less than a MiB of room for pages.
      const large = Array<string>(64).fill('COPY source big REPLACE');
      const script = evalOf("redis.call('SET', 'k', 'v') redis.call('HSET', 'h', 'f', string.rep('x', 2^20))");
      const replies = await ask(
        await RespWorld.open(options),
        `RPUSH source ${'x'.repeat(1_040_000)}`,
        'MULTI',
        ...large,
        script,
        'EXEC',
        'EXISTS k h',
      );
      assert.match(replies.at(-2) ?? '', /may change at most/);
      assert.equal(replies.at(-1), '0');
    });

    test('a read-only script may not publish', async () => {
      const publish = evalOf("return redis.call('PUBLISH', 'c', 'm')").replace('EVAL', 'EVAL_RO');
      assert.match((await ask(await RespWorld.open(options), publish)).join(), /not allowed from read-only scripts/);
    });

    test('a script may modify its KEYS table', async () => {
      const script = evalOf("local key = table.remove(KEYS) redis.call('SET', key, 1) return key", 'a', 'b');
      assert.deepEqual(await ask(await RespWorld.open(options), script, 'EXISTS b'), ['b', '1']);
    });

    test('a script that must load keys from disk sees no error, and applies its writes once', async () => {
      const engine = { blockBytes: 256 };
      const world = await RespWorld.open({ always: [...always, 'read-on-the-pool'], engine });
      await ask(world, ...Array.from({ length: 30 }, (_, n) => `SET cold${n} ${coldValueOf(n)}`));
      await world.scheduler.settle(world.node.flush());
      const source = `local runs = redis.call('INCR', 'runs')
        local ok, declared = pcall(redis.call, 'GET', KEYS[1])
        return runs .. declared .. redis.pcall('GET', 'cold20')`;
      assert.deepEqual(await ask(world, evalOf(source, 'cold3'), 'GET runs'), [
        `1${coldValueOf(3)}${coldValueOf(20)}`,
        '1',
      ]);
    });

    test('a script in a transaction writes and publishes once, and does neither if it exceeds a limit', async () => {
      const world = await RespWorld.open(options);
      const subscriber = await started(world, 'SUBSCRIBE c');
      const script = evalOf("redis.call('PUBLISH', 'c', 'once') return redis.call('INCR', 'n')");
      const failing = evalOf("redis.call('INCR', 'n') redis.call('PUBLISH', 'c', 'never') return ('x'):rep(2^27)");
      const discarded = await ask(world, 'MULTI', 'SELECT 1', 'INCR n', script, failing, 'EXEC');
      assert.match(discarded.at(-1) ?? '', /^EXECABORT .*nothing was written/);
      const replies = await ask(world, 'MULTI', 'SELECT 1', 'INCR n', script, 'INCR n', 'EXEC', 'GET n');
      assert.match(replies.at(-2) ?? '', /OK\W+1\W+2\W+3/);
      assert.equal(replies.at(-1), '3');
      await world.scheduler.runFor(10);
      assert.match(subscriber.replies.slice(1).join('\n'), /^[^\n]*once\W*$/);
    });
  });
}

test('no key expires while a script runs', async () => {
  const world = await RespWorld.open({ always: ['script-runs-long'] });
  const source =
    "for i = 1, 100 do if not redis.call('GET', 'k') then return 'gone' end end return redis.call('TIME')[1]";
  const beganMs = world.node.wallMs();
  const [, reply] = await ask(world, 'SET k v PX 20', evalOf(source));
  assert.match(reply ?? '', /^\d+$/);
  assert.ok(world.node.wallMs() - beganMs > 20);
  assert.deepEqual(await ask(world, 'EXISTS k'), ['0']);
});

test('commands with keys wait for a long script, get BUSY, and resume after SCRIPT KILL', async () => {
  const world = await RespWorld.open();
  const subscriber = await started(world, 'SUBSCRIBE c');
  const caller = await started(world, ENDLESS, 'GET k');
  const waiter = await started(world, 'SET other v', 'MULTI', 'GET k', 'EXEC');
  assert.deepEqual([await ask(world, 'PING'), waiter.replies], [['PONG'], []]);
  await world.scheduler.runFor(4000);
  assert.match(waiter.replies.join('\n'), /^\W*BUSY .*\nOK\nQUEUED\n\W*EXECABORT .*BUSY /);
  assert.deepEqual(await ask(world, 'SCRIPT KILL', 'EXISTS k other'), ['OK', '0']);
  assert.match(caller.replies.join('\n'), /killed by user.*\nnothing$/);
  assert.equal(subscriber.replies.length, 1);
  assert.match((await ask(world, 'SCRIPT KILL')).join(), /NOTBUSY/);
});

test('a script is stopped after a minute, even if its client has gone', async () => {
  const world = await RespWorld.open();
  (await started(world, ENDLESS)).socket.destroy();
  await world.scheduler.runFor(60_000);
  assert.deepEqual(await ask(world, 'EXISTS k'), ['0']);
});

test('SCRIPT KILL aborts the whole transaction that contains the script', async () => {
  const world = await RespWorld.open();
  const caller = await started(world, 'MULTI', 'SET before v', ENDLESS, 'SET after v', 'EXEC', 'EXISTS before k after');
  await ask(world, 'SCRIPT KILL');
  await world.scheduler.runFor(100);
  assert.match(caller.replies.slice(-2).join('\n'), /EXECABORT .*killed by user.*\n0$/);
});

test('a long script fails in a transaction that also has an unrepeatable command such as CLIENT ID', async () => {
  const world = await RespWorld.open();
  const replies = await ask(world, 'MULTI', 'INCR n', 'CLIENT ID', ENDLESS, 'EXEC', 'EXISTS n k');
  assert.match(replies.at(-2) ?? '', /^EXECABORT .*cannot be repeated/);
  assert.equal(replies.at(-1), '0');
});

test('a long script runs again if one of its keys is written meanwhile', async () => {
  const world = await RespWorld.open({ always: ['script-runs-long'] });
  await ask(world, 'SET k old');
  const caller = new PlainClient(world);
  caller.send(evalOf("local v = redis.call('GET', 'k') for i = 1, 50 do redis.call('PING') end return v or 'deleted'"));
  await world.scheduler.runFor(20);
  assert.ok(await world.scheduler.settle(world.node.flushDatabases([0], undefined)));
  await world.scheduler.runFor(5000);
  assert.deepEqual(caller.replies, ['deleted']);
});

test('a transaction with many short scripts is moved to a worker thread', async () => {
  const world = await RespWorld.open();
  const script = evalOf("for i = 1, 9000 do end return redis.call('INCR', 'n')");
  const replies = await ask(world, 'MULTI', ...Array<string>(300).fill(script), 'EXEC', 'GET n');
  assert.equal(replies.at(-1), '300');
  assert.equal(world.probe.counts.get('script: runs in a worker'), 1);
});

/** Loads a library. Its spaces become tabs, as in `evalOf`. */
async function loadLibrary(world: RespWorld, body: string, name = 'lib'): Promise<string> {
  const source = `#!lua\tname=${name}\n${body}`.replaceAll(' ', '\t');
  return (await ask(world, `FUNCTION LOAD ${source}`)).join();
}

test('FUNCTION STATS shows a function while it runs', async () => {
  const world = await RespWorld.open();
  await loadLibrary(world, "redis.register_function('spin', function() while true do end end)");
  await started(world, 'FCALL spin 1 k v');
  const [running] = await ask(world, 'FUNCTION STATS', 'FUNCTION KILL');
  assert.match(running ?? '', /name\W+spin\W+command\W+FCALL\W+spin\W+1\W+k\W+v\W+duration_ms\W+\d{3,4}\W+engines/);
  assert.doesNotMatch((await ask(world, 'FUNCTION STATS')).join(), /spin/);
});

test('a library whose function descriptions exceed the memory limit is refused', async () => {
  const body = `local text = ('x'):rep(2^20) for i = 1, 1000 do
    redis.register_function{function_name = 'f' .. i, callback = type, description = text} end`;
  assert.match(await loadLibrary(await RespWorld.open(), body), /ERR Error registering functions: .*memory/);
});

test('a library with a very long name is refused', async () => {
  const reply = await loadLibrary(await RespWorld.open(), "redis.register_function('f', type)", 'n'.repeat(257));
  assert.match(reply, /at most 256 characters/);
});

test('FCALL fails and writes nothing if the library, when run again, no longer registers the function', async () => {
  const world = await RespWorld.open();
  const body = `if math.random(1e6) == 170829 then redis.register_function('f', type)
    else pcall(redis.call, 'SET', 'k', 'v') end`;
  assert.equal(await loadLibrary(world, body), 'lib');
  assert.match((await ask(world, 'FCALL f 0', 'EXISTS k')).join(), /Function not found\W*,0$/);
});

test('a script that would take too long to compile is refused', async () => {
  const [reply] = await ask(await RespWorld.open(), evalOf(`return {${'1,'.repeat(40_000)}}`));
  assert.match(reply ?? '', /ERR Error compiling script .*memory/);
});
