/** Tests that a real server finds the cause of a stall, and reports it. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { until } from '@torc/testkit/until';
import { TorcServer } from '../../src/server.ts';

const SYNC_MS = 100;

test('a slow sync on the event loop appears in LATENCY and in the metrics', async (context) => {
  const dataDirectory = fs.mkdtempSync(join(tmpdir(), 'torc-stalls-'));
  const options = { host: '127.0.0.1', port: 0, metricsPort: 0, version: 'test', maxConnections: 10, dataDirectory };
  const server = await TorcServer.start(options);
  context.after(async () => {
    context.mock.restoreAll();
    syncBuiltinESMExports();
    await server.close();
    fs.rmSync(dataDirectory, { recursive: true });
  });
  using client = await RawRespClient.connect(server.port);
  await client.command('CONFIG', 'SET', 'latency-monitor-threshold', String(SYNC_MS));
  const sleep = (): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, SYNC_MS + 1);
  context.mock.method(fs, 'fdatasyncSync', sleep);
  syncBuiltinESMExports();

  await until('a stall is recorded', 30_000, async () => {
    await client.command('SET', 'key', 'value');
    return replyToText(await client.command('LATENCY', 'LATEST')).includes('stall-sync');
  });
  const [[, latencyMs]] = (await client.command('LATENCY', 'HISTORY', 'stall-sync')) as [[number, number]];
  assert.ok(latencyMs >= SYNC_MS);
  assert.match(replyToText(await client.command('LATENCY', 'DOCTOR')), /s ago: sync \d{3,}\.\d ms/);

  const page = await (await fetch(`http://127.0.0.1:${server.metricsPort}/metrics`)).text();
  const minimums = {
    'torc_event_loop_stalls_total{cause="sync"}': 1,
    'torc_event_loop_stall_seconds_total{cause="sync"}': SYNC_MS / 1000,
    'torc_event_loop_longest_stall_seconds{cause="sync"}': SYNC_MS / 1000,
    torc_event_loop_turns_total: 5,
    torc_client_socket_writes_total: 5,
    torc_heap_allocated_bytes_total: 1,
  };
  for (const [series, minimum] of Object.entries(minimums)) {
    const line = page.split('\n').find((one) => one.startsWith(`${series} `));
    assert.ok(Number(line?.slice(series.length)) >= minimum, line ?? `${series} is missing`);
  }
});
