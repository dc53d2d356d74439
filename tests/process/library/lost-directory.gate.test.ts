/** If another process takes over an embedded node's directory, every call reports that, and `close` still works. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { open, TorcError } from 'torc';

test('calls fail with `closed` if another process locks the data directory', { timeout: 300_000 }, async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-lost-'));
  context.after(() => rmSync(folder, { recursive: true }));
  const torc = await open(folder);
  await torc.put('k', 'v');
  await assert.rejects(
    open(folder),
    (error: unknown) => error instanceof TorcError && /is in use by/.test(error.message),
  );
  const other = '{"pid":1,"startTime":"1","bootId":"b","nonce":"another"}';
  writeFileSync(join(folder, 'LOCK'), other);
  const isLost = (error: unknown): boolean =>
    error instanceof TorcError &&
    error.code === 'closed' &&
    /another process has taken over the data directory/.test(error.message);
  // The loss is detected at the lock's next heartbeat.
  let found: unknown;
  while (found === undefined) {
    found = await torc.get('k').then(
      () => sleep(20),
      (error: unknown) => error,
    );
  }
  assert.ok(isLost(found));
  await assert.rejects(torc.put('k', 'lost'), isLost);
  await torc.close();
});
