/** Restores keys with more siblings than a write may create. Such keys arise when a leader merges hints. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from '@torc/base/byte-writer';
import { encodeSiblings, SIBLINGS_ENTRY_KIND, writeEntry } from '@torc/server/backup/entry';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { BackupArchive } from '../../src/backup/archive.ts';
import { INCREMENTAL_OP_ADD_ENTRIES, IncrementalLayerReader, writeIncrementalLayerOp } from '../../src/backup/layer.ts';
import type { BackupPart } from '../../src/backup/manifest.ts';
import { NodeConnections } from '../../src/backup/node-connections.ts';
import { PartitionRestorer } from '../../src/backup/partition-restorer.ts';
import { arrayOf } from '@torc/testkit/clients/store-contents';
import { MemoryTarget } from './memory-target.ts';

const COUNTS = [101, 1024, 1030];

/** Returns a layer in which the key `cart:N` has the siblings `v0` to `v(N-1)`. */
function layerOfCarts(): Uint8Array {
  const layer = new ByteWriter();
  writeIncrementalLayerOp(layer, INCREMENTAL_OP_ADD_ENTRIES, COUNTS.length);
  for (const count of COUNTS) {
    const value = encodeSiblings(arrayOf(count, (index) => ({ value: Buffer.from(`v${index}`) })));
    writeEntry(layer, { kind: SIBLINGS_ENTRY_KIND, db: 1, number: 0, key: Buffer.from(`cart:${count}`), value });
  }
  return layer.written;
}

test('a restore keeps up to 1,024 siblings of a key, and reports the older ones', async (context) => {
  await using ring = await TorcRing.start({ nodes: 1, flags: ['--partitions', '8', '--bucket', 'db1:siblings'] });
  const { port } = ring.node(1);
  const link = new NodeConnections({ host: '127.0.0.1', port, credentials: {} });
  context.after(() => link.close());
  const archive = new BackupArchive(new MemoryTarget());
  context.mock.method(archive, 'read', async () => layerOfCarts());
  const share = { open: () => new IncrementalLayerReader(archive, [[{ name: 'carts' } as BackupPart]]) };
  const job = { link, databases: [1], mode: 'add', problems: new Set<string>(), onDone() {}, onKey() {} } as const;

  await new PartitionRestorer(job, share).run(await link.plan());
  await link.ask(['SELECT', '1']);
  for (const count of COUNTS) {
    const parts = ((await link.ask(['TORC.GET', `cart:${count}`])) as unknown[]).flat(3);
    const texts = parts.filter((part) => part instanceof Uint8Array).map((part) => Buffer.from(part).toString());
    const newestFirst = arrayOf(Math.min(count, 1024), (index) => `v${count - 1 - index}`);
    assert.deepEqual(
      texts.filter((text) => /^v\d+$/.test(text)),
      newestFirst,
    );
  }
  assert.match([...job.problems].join(), /^db 1, key "cart:1030": only the newest 1024 of its 1030 siblings[^,]*$/);
  await assert.rejects(link.ask(['TORC.PUT', 'cart:101', 'another', 'CONTEXT', '01']), /limit of 100 siblings/);
});
