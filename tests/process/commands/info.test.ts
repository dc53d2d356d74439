/** Tests that INFO uses Redis's field names, which dashboards, exporters and clients depend on. */
import assert from 'node:assert/strict';
import { totalmem } from 'node:os';
import { after, before, describe, test } from 'node:test';
import { infoNumber, fetchInfoFields } from '@torc/testkit/clients/info';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { pollNumberUntil } from '@torc/testkit/until';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';

describe('INFO', () => {
  let torc: TorcProcess;
  before(async () => (torc = await TorcProcess.start()));
  after(() => torc.remove());

  test('has the fields that clients and exporters read', async () => {
    using client = await RawRespClient.connect(torc.port);
    assert.equal(await client.command('PING'), 'PONG');
    const info = await fetchInfoFields(client);
    for (const field of ['redis_version', 'redis_mode', 'process_id', 'run_id', 'tcp_port', 'uptime_in_seconds']) {
      assert.ok((info.get(field) ?? '') !== '', `${field} is missing`);
    }
    for (const field of ['connected_clients', 'used_memory', 'used_memory_rss', 'total_commands_processed']) {
      assert.ok(Number(info.get(field)) > 0, `${field}:${info.get(field)}`);
    }
    assert.equal(Number(info.get('total_system_memory')), totalmem());
    for (const field of ['mem_fragmentation_ratio', 'used_memory_lua', 'instantaneous_ops_per_sec', 'latest_fork_usec'])
      assert.ok(Number(info.get(field)) >= 0, `${field}:${info.get(field)}`);
    assert.equal(info.get('redis_version'), '7.0.15');
    assert.equal(info.get('loading'), '0');
    assert.equal(info.get('role'), 'master');
    assert.equal(Number(info.get('tcp_port')), torc.port);
  });

  test('process_id is the pid of the node', { skip: skipUnlessTorc }, async () => {
    using client = await RawRespClient.connect(torc.port);
    assert.equal(await infoNumber(client, 'process_id'), torc.pid);
  });

  test('connected_clients tracks the open connections', async () => {
    using watcher = await RawRespClient.connect(torc.port);
    const clients = (): Promise<number> => infoNumber(watcher, 'connected_clients');
    const base = await pollNumberUntil('other connections are gone', 60_000, clients, (count) => count === 1);
    const more = await Promise.all(Array.from({ length: 5 }, () => RawRespClient.connect(torc.port)));
    await pollNumberUntil('five more are counted', 60_000, clients, (count) => count === base + 5);
    for (const one of more) one.socket.destroy();
    await pollNumberUntil('and not when they left', 60_000, clients, (count) => count === base);
  });

  test('the keyspace line counts keys', async () => {
    using client = await RawRespClient.connect(torc.port);
    assert.equal((await fetchInfoFields(client)).get('db0'), undefined);
    await client.command('SET', 'a', '1');
    await client.command('SET', 'b', '2', 'EX', '100');
    assert.match((await fetchInfoFields(client)).get('db0') ?? '', /^keys=2,expires=\d+/);
  });

  test('used_memory_peak covers earlier usage, and rdb_changes_since_last_save resets at each SAVE', async () => {
    using client = await RawRespClient.connect(torc.port);
    const changes = (): Promise<number> => infoNumber(client, 'rdb_changes_since_last_save');
    const usedBytes = await infoNumber(client, 'used_memory');
    await client.command('SAVE');
    assert.equal(await changes(), 0);
    await client.command('MSET', 'x', '1', 'y', '2');
    await client.command('DEL', 'x', 'y', 'absent');
    assert.equal(await changes(), 4);
    await client.command('SAVE');
    assert.equal(await changes(), 0);
    const info = await fetchInfoFields(client);
    assert.ok(Number(info.get('used_memory_peak')) >= Math.max(usedBytes, Number(info.get('used_memory'))));
    assert.match(info.get('used_memory_peak_human') ?? '', /^\d+\.\d\d[KMG]$/);
  });

  test('CONFIG SET of a fixed setting accepts only its current value', { skip: skipUnlessTorc }, async () => {
    using client = await RawRespClient.connect(torc.port);
    assert.equal(await client.command('CONFIG', 'SET', 'save', '', 'appendonly', 'YES', 'maxmemory', '0'), 'OK');
    assert.match(await sendCommandLine(client, 'CONFIG SET save 900'), /^-ERR .*'save'.* only ""/);
    assert.match(await sendCommandLine(client, 'CONFIG SET appendonly no'), /^-ERR .* only "yes"/);
  });

  test('a single section can be requested', async () => {
    using client = await RawRespClient.connect(torc.port);
    const info = await fetchInfoFields(client, 'server');
    assert.equal(info.get('redis_version'), '7.0.15');
    assert.equal(info.get('connected_clients'), undefined);
  });
});
