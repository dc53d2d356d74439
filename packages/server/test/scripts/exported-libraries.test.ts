/** Names the libraries that Torc loads and Redis does not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLuaLibraryRedisCompatCheck } from '../../src/scripts/exported-libraries.ts';

const REGISTER = "redis.register_function('f', function() return math.pi, redis.call('PING') end)";

function library(body: string): Buffer {
  return Buffer.from(`#!lua name=lib\n${body}`);
}

test('a Lua library is reported as unloadable by Redis if it uses a global that Redis hides at load time', () => {
  for (const name of ['math', 'pairs', 'pcall', '_G', 'server', 'redis.call', 'redis.sha1hex', 'redis.REPL_ALL']) {
    const problem = createLuaLibraryRedisCompatCheck()(library(`local x = ${name} ${REGISTER}`));
    assert.ok(problem?.endsWith(`its body uses ${name} while it loads`), problem);
  }
  const allowed = 'redis.log(redis.LOG_DEBUG, redis.REDIS_VERSION:upper(), redis.REDIS_VERSION_NUM)';
  assert.equal(createLuaLibraryRedisCompatCheck()(library(`${allowed} ${REGISTER}`)), undefined);
});

test('a library is reported as unloadable by Redis for an unknown flag or a duplicate function name', () => {
  const check = createLuaLibraryRedisCompatCheck();
  const flagged = "redis.register_function{function_name='f', callback=function() end, flags={'allow-key-locking'}}";
  assert.match(check(library(flagged)) ?? '', /has the flag allow-key-locking/);
  assert.equal(check(library(REGISTER)), undefined);
  assert.match(check(library(REGISTER.replace("'f'", "'F'"))) ?? '', /another library also has the function F/);
});
