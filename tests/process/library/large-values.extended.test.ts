/** Every form of the library stores the largest value with default options. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from 'torc/client';
import { cluster, open, type Store } from 'torc';

const VALUE = randomBytes(16 * 1024 * 1024);

async function assertStores(store: Store): Promise<void> {
  await store.put('large', VALUE, { timeoutMs: 60_000 });
  assert.ok((await store.get('large', { timeoutMs: 60_000 }))?.equals(VALUE));
  // This moves the string into pages.
  assert.equal(await store.command(['PEXPIRE', 'large', '600000'], { timeoutMs: 60_000 }), 1);
  assert.ok((await store.get('large', { timeoutMs: 60_000 }))?.equals(VALUE));
  await assert.rejects(store.put('larger', Buffer.alloc(VALUE.length + 1), { timeoutMs: 60_000 }), { code: 'invalid' });
}

test('an embedded node and a network client store 16 MiB', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-test-'));
  const torc = await open(folder);
  t.after(async () => {
    await torc.close();
    rmSync(folder, { recursive: true, force: true });
  });
  await assertStores(torc);
  const client = await connect({ nodes: [`127.0.0.1:${(await torc.listen()).port}`] });
  try {
    await assertStores(client);
  } finally {
    await client.close();
  }
});

test('an in-process cluster stores 16 MiB', async () => {
  const ring = await cluster({ nodes: 3 });
  try {
    await assertStores(ring.store);
  } finally {
    await ring.close();
  }
});
