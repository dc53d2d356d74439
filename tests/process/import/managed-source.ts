/** The scenario of a large import from a server that forbids replication, as managed services do. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { sendCommandOrFail, writeEveryType } from '@torc/testkit/clients/every-type';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { RedisProcess } from '@torc/testkit/processes/redis-process';
import type { TorcShellSandbox } from '@torc/testkit/processes/running-torc';

const MAX_MEMORY_BYTES = 300 * 1024 * 1024;

/** Writes one megabyte, a sixth in each type. Half of the collections' elements go into five keys that keep growing. */
const FILL = `
local round = ARGV[1]
for i = 1, 167 do
  local parts = {}
  for part = 1, 25 do parts[part] = redis.sha1hex(round .. ' ' .. i .. ' ' .. part) end
  local value = table.concat(parts)
  local name = i % 2 == 0 and 'huge' or round .. ':' .. i % 16
  redis.call('SET', 'string:' .. round .. ':' .. i, value, 'EX', 100000)
  redis.call('RPUSH', 'list:' .. name, value)
  redis.call('SADD', 'set:' .. name, value)
  redis.call('ZADD', 'zset:' .. name, i / 7, value)
  redis.call('HSET', 'hash:' .. name, parts[1], value)
  redis.call('XADD', 'stream:' .. name, '*', 'field', value)
end`;

export interface ManagedImport {
  readonly output: string;
  readonly seconds: number;
  readonly peakBytes: number;
}

/** Imports and verifies about `megabytes` of all types, and asserts the importer's peak memory. */
export async function importFromManagedSource(place: TorcShellSandbox, megabytes: number): Promise<ManagedImport> {
  await using redis = await RedisProcess.start();
  using source = await RawRespClient.connect(redis.port);
  await writeEveryType(source);
  for (let round = 0; round < megabytes; round += 1) await sendCommandOrFail(source, 'EVAL', FILL, 0, round);
  const keyCount = Number(await sendCommandOrFail(source, 'DBSIZE')).toLocaleString('en');
  const rights = '~* +@all -psync -sync -config'.split(' ');
  await sendCommandOrFail(source, 'ACL', 'SETUSER', 'mover', 'on', '>secret', ...rights);
  writeFileSync(join(place.folder, 'password'), 'secret');
  const flags = ['--source-password-file', 'password', '--verify', '--port', String(await place.node())];

  const beganMs = performance.now();
  const importer = await place.start(
    /^note: reading with SCAN and DUMP/m,
    'import',
    `redis://mover@127.0.0.1:${redis.port}`,
    ...flags,
  );
  let peakBytes = 0;
  // The kernel keeps the peak, but only while the process lives.
  while (importer.child.exitCode === null && importer.child.signalCode === null) {
    const status = readFileSync(`/proc/${importer.child.pid}/status`, 'latin1');
    peakBytes = Math.max(peakBytes, 1024 * Number(/^VmHWM:\s+(\d+)/m.exec(status)?.[1] ?? 0));
    await sleep(20);
  }
  assert.equal(await importer.ended, 0, importer.output);
  assert.match(
    importer.output,
    new RegExp(`^imported ${keyCount} keys [^]*^verified ${keyCount} keys: no differences`, 'm'),
  );
  assert.ok(peakBytes > 0 && peakBytes <= MAX_MEMORY_BYTES, `the import took ${peakBytes} bytes of memory`);
  return { output: importer.output, seconds: (performance.now() - beganMs) / 1000, peakBytes };
}
