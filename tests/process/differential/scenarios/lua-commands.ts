/** Compares EVAL, SCRIPT, FUNCTION and FCALL: conversions in both directions, errors, flags and permissions. */
import { sha1Hex } from '@torc/base/sha1';
import { ReplyComparer, type Scenario } from '../scenario.ts';

/** Each line is a script. They run in this order, with two keys and two arguments. */
const SOURCES = String.raw`
return {KEYS[1], KEYS[2], ARGV[1], ARGV[2], #ARGV[2]}
return {1, 2.9, -2.9, 1e15, 2^53 + 2, 2^63, -1e300, 1/0, 0/0, -0.0}
return {1, {2, {3, {}}}, 'a\0\255', true, false, nil, 'after nil'}
return {a = 1, [2] = 2}
return nil
return cjson.null, 2
return {type, redis.call}
return {ok = 'fine\r\nreally'}
return {err = 'MY own\nerror\r\n'}
return {err = 'plain'}
return {1, {err = 'E inside'}, {ok = 'inside'}, {err = 1}, {ok = {}, 5}}
return {{double = 3.25}, {double = 1e100}, {double = 1/0}, {double = 0.1}, {double = '1'}}
return {{big_number = '123456789012345678901234567890'}, {verbatim_string = {format = 'mkd', string = 'text'}}}
return {{map = {a = {1}}}, {set = {a = true}}, {map = {}}, {verbatim_string = {}}}
return setmetatable({}, {__index = function() return 'hidden' end})
redis.setresp(3) return {true, false}
redis.setresp(3) return {type(redis.call('GET', KEYS[1])), #redis.call('MGET', KEYS[1], KEYS[2])}
redis.setresp(3) local k = KEYS[1] redis.call('DEL', k) redis.call('ZADD', k, 1.5, 'a', '-inf', 'b', 'inf', 'c', 1e30, 'd') local r = {redis.call('ZSCORE', k, 'a').double * 2, redis.call('ZRANGE', k, 0, -1, 'WITHSCORES')} redis.call('DEL', k) return r
redis.setresp(3) local k = KEYS[1] redis.call('HSET', k, 'f', 'v') local r = {redis.call('HGETALL', k)} redis.call('DEL', k) redis.call('SADD', k, 'm') r[2] = redis.call('SMEMBERS', k) redis.call('DEL', k) return r
return {redis.call('GET', KEYS[1]) == false, redis.call('MGET', KEYS[1], KEYS[2])}
return redis.call('SET', KEYS[1], ARGV[2]).ok .. redis.call('GET', KEYS[1])
local r = {} for i, n in ipairs{0.1, 1e17, 12, -0.5, 2^53, 1 - 2^53, 1e15, 1e-7} do redis.call('SET', KEYS[1], n) r[i] = redis.call('GET', KEYS[1]) end return r
redis.call('SET', KEYS[1], '9007199254740993') return {redis.call('INCRBY', KEYS[1], 0), redis.call('DECRBY', KEYS[2], 7)}
redis.call('SET', KEYS[1], 'text') return redis.call('INCR', KEYS[1])
return redis.pcall('INCR', KEYS[1])
return {redis.pcall('INCR', KEYS[1]).err, pcall(redis.call, 'INCR', KEYS[1])}
redis.call('SET', KEYS[2], 'before the error') error('on purpose')
return redis.call('GET', KEYS[2])
return redis.call()
return redis.pcall()
return redis.call('NOPE')
return redis.call('GET')
return redis.call('GET', {})
return redis.call('GET', true)
return redis.call('OBJECT', 'NOPE')
return redis.call('MULTI')
return redis.call('EVAL', 'return 1', 0)
return redis.call('SUBSCRIBE', 'c')
return {redis.call('ping'), redis.call('echo', ''), redis.call('PUBLISH', 'nobody', 'm'), #redis.call('TIME')}
redis.call('SELECT', 1) return redis.call('EXISTS', KEYS[1])
return redis.call('EXISTS', KEYS[1])
error({err = 'MY table'})
error('no position', 0)
error(12)
error()
return missing
global = 1
redis.call = nil
local t = nil return t.field
return 1 +
return {redis.error_reply('two words'), redis.error_reply('one'), redis.error_reply('-MY dash'), redis.error_reply()}
return {redis.status_reply('fine'), redis.status_reply(1)}
return {redis.sha1hex(''), redis.sha1hex('a\0b'), redis.sha1hex(12)}
return redis.sha1hex()
return redis.log(redis.LOG_DEBUG, 'message')
return redis.log(redis.LOG_DEBUG)
return redis.log('level', 'message')
return redis.log(4, 'message')
return redis.setresp(4)
return redis.setresp()
return {redis.replicate_commands(), redis.breakpoint(), redis.REPL_ALL, redis.LOG_WARNING, redis.set_repl(redis.REPL_ALL)}
return redis.set_repl(4)
return {type(redis.REDIS_VERSION), redis.REDIS_VERSION_NUM >= 0x070000, redis.acl_check_cmd('GET', 'k')}
return redis.acl_check_cmd('NOPE')
return {cjson.encode({1, 'a/b', {k = cjson.null}}), cjson.decode('[1.5, null, 2]'), cmsgpack.pack({1, 'a'}, 0.5)}
return cmsgpack.unpack(cmsgpack.pack({ARGV[2], 2^40}))
#!lua↵return 1 + nil
#!lua flags=no-writes,allow-oom↵return redis.call('SET', KEYS[1], 1)
#!lua flags="no-writes"↵return redis.call('SET', KEYS[1], 1)
#!lua flags="no-writes↵return 1
#!lua flags=nope↵return 1
#!lua name=x↵return 1
#!python↵return 1
#!lua`
  .trim()
  .split('\n')
  .map((source) => source.replace('↵', '\n'));

const LIBRARY = `#!lua name=compared
local function incr(keys, args) return redis.call('INCRBY', keys[1], args[1]) end
redis.register_function('incr', incr)
redis.register_function('fails', function() return KEYS end)
redis.register_function{function_name = 'reads', callback = incr, flags = {'no-writes'}}`;

const SMALL =
  "#!lua name=small\nredis.register_function{function_name='f', callback=function() end, description='d', flags={'no-writes'}}";

const BAD_LIBRARIES = [
  'return 1',
  '#!lua\n',
  '#!lua name=a name=b\n',
  '#!lua name=a other=b\n',
  '#!lua name=a-b\n',
  '#!other name=a\n',
  '#!lua name="a\n',
  '#!lua name="a"b\n',
  '#!lua name=""\n',
  '#!lua name=a\nreturn 1',
  '#!lua name=a\nreturn 1 +',
  ...[
    "'incr', type",
    "'a-b', type",
    "'f'",
    "'f', 1",
    '{callback = type}',
    "{function_name = 'f'}",
    '{other = 1}',
    '',
  ].map((args) => `#!lua name=a\nlocal type = function() end redis.register_function(${args})`),
];

export const LUA_COMMANDS_SCENARIO: Scenario = {
  name: 'scripts and functions',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    await judge.same('FLUSHALL');
    for (const source of SOURCES)
      await judge.same('EVAL', source, '2', 'key:1', 'key:2', 'one', Uint8Array.of(0, 200, 13));
    await compareScriptCommands(judge);
    await compareFunctions(judge);
    await compareDumps(judge);
    await comparePermissions(judge);
    await judge.same('FLUSHALL');
  },
};

async function sameAll(judge: ReplyComparer, commands: readonly (readonly string[])[]): Promise<void> {
  for (const command of commands) await judge.same(...command);
}

function compareScriptCommands(judge: ReplyComparer): Promise<void> {
  const [reads, writes] = ["return redis.call('EXISTS', KEYS[1])", "return redis.call('INCR', KEYS[1])"];
  return sameAll(judge, [
    ['SCRIPT', 'FLUSH'],
    ['EVALSHA', sha1Hex(writes), '1', 'n'],
    ['SCRIPT', 'LOAD', writes],
    ['SCRIPT', 'LOAD', 'return +'],
    ['EVAL_RO', reads, '1', 'n'],
    ['SCRIPT', 'EXISTS', sha1Hex(reads), sha1Hex(writes).toUpperCase(), sha1Hex('return +'), 'short'],
    ['EVALSHA', sha1Hex(writes).toUpperCase(), '1', 'n'],
    ['EVALSHA_RO', sha1Hex(reads), '1', 'n'],
    ['EVALSHA_RO', sha1Hex(writes), '1', 'n'],
    ['EVAL_RO', '#!lua\nreturn 1', '0'],
    ['EVALSHA', 'short', 'x'],
    ...['x', '-1', '2', '1.0'].map((count) => ['EVAL', 'return 1', count, 'n']),
    ['MULTI'],
    ['INCR', 'n'],
    ['EVALSHA', sha1Hex(writes), '1', 'n'],
    ['EVAL', "redis.call('INCR', KEYS[1]) error('on purpose')", '1', 'n'],
    ['EVAL', 'return +', '0'],
    ['GET', 'n'],
    ['EXEC'],
    ['SCRIPT', 'KILL'],
    ['SCRIPT', 'FLUSH', 'NOW'],
    ['SCRIPT', 'FLUSH', 'ASYNC'],
    ['SCRIPT', 'EXISTS', sha1Hex(reads)],
  ]);
}

function compareFunctions(judge: ReplyComparer): Promise<void> {
  return sameAll(judge, [
    ['FCALL', 'incr', '1', 'f', '2'],
    ['FUNCTION', 'LOAD', LIBRARY],
    ['FUNCTION', 'LOAD', LIBRARY],
    ['FUNCTION', 'LOAD', 'REPLACE', LIBRARY],
    ['FUNCTION', 'LOAD', 'AGAIN', LIBRARY],
    ...BAD_LIBRARIES.map((source) => ['FUNCTION', 'LOAD', source]),
    ['FUNCTION', 'LOAD', SMALL],
    ['FCALL', 'INCR', '1', 'f', '2'],
    ['FCALL', 'incr', '1', 'f', 'x'],
    ['FCALL', 'incr', 'x'],
    ['FCALL', 'incr', '2', 'f'],
    ['FCALL', 'fails', '0'],
    ['FCALL', 'reads', '1', 'f', '2'],
    ['FCALL_RO', 'incr', '1', 'f', '2'],
    ['FCALL_RO', 'f', '0'],
    ['FUNCTION', 'LIST', 'LIBRARYNAME', 'sm*', 'WITHCODE'],
    ['FUNCTION', 'LIST', 'LIBRARYNAME'],
    ['FUNCTION', 'LIST', 'ALL'],
    ['FUNCTION', 'STATS'],
    ['FUNCTION', 'DELETE', 'compared'],
    ['FUNCTION', 'DELETE', 'compared'],
    ['FUNCTION', 'LIST'],
    ['FUNCTION', 'KILL'],
    ['FUNCTION', 'FLUSH', 'NOW'],
    ['FUNCTION', 'FLUSH'],
    ['FUNCTION', 'LIST'],
  ]);
}

/** Each server restores the payloads of both. They differ, because Redis compresses a source. */
async function compareDumps(judge: ReplyComparer): Promise<void> {
  const library = (header: string, name: string): string =>
    `#!lua ${header}\nredis.register_function('${name}', function() return [[${header.repeat(20)}]] end)`;
  await judge.same('FUNCTION', 'DUMP');
  await judge.same('FUNCTION', 'LOAD', library('name="a"', 'f'));
  const { torc, redis } = await judge.both('FUNCTION', 'DUMP');
  await judge.same('SET', 'dumped', 'value');
  const ofKey = Buffer.from((await judge.same('DUMP', 'dumped')).redis.text ?? '', 'latin1');
  for (const rest of [[ofKey], ['short'], ['x', 'MERGE'], ['x', 'FLUSH', 'NOW']]) {
    await judge.same('FUNCTION', 'RESTORE', ...rest);
  }
  const existing = [library("name='a'", 'g'), library('"name=b"', 'f'), library('name=b', 'g')];
  for (const payload of [torc, redis].map(({ text }) => Buffer.from(text ?? '', 'latin1'))) {
    for (const source of existing) {
      for (const policy of [[], ['APPEND'], ['replace'], ['FLUSH']]) {
        await judge.same('FUNCTION', 'FLUSH');
        await judge.same('FUNCTION', 'LOAD', source);
        await judge.same('FUNCTION', 'RESTORE', payload, ...policy);
        for (const name of ['f', 'g']) await judge.same('FCALL', name, '0');
      }
    }
  }
  await judge.same('FUNCTION', 'FLUSH');
}

function comparePermissions(judge: ReplyComparer): Promise<void> {
  const calls = [
    "call('GET', KEYS[1])",
    "call('GET', 'key:theirs')",
    "call('DEL', KEYS[1])",
    "call('PUBLISH', 'c', 'm')",
  ];
  const checks = ["acl_check_cmd('GET', KEYS[1])", "acl_check_cmd('GET', 'theirs')"];
  return sameAll(judge, [
    ['ACL', 'SETUSER', 'scripter', 'on', 'nopass', '~*mine', '+@scripting', '+get', '+publish', '-@write'],
    ['AUTH', 'scripter', 'any'],
    ...[...calls, ...checks].map((call) => ['EVAL', `return redis.${call}`, '1', 'key:mine']),
    ['EVAL', 'return 1', '1', 'theirs'],
    ['AUTH', 'default', 'any'],
    ['ACL', 'DELUSER', 'scripter'],
    ['ACL', 'LOG', 'RESET'],
  ]);
}
