/** Tests that TORC.BACKUP limits its snapshots and batches, and stores no malformed collection. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteWriter } from '@torc/base/byte-writer';
import { LIST, COLLECTION_PAGE_VALUE_TYPE, STRING } from '@torc/base/record/value-type';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import {
  type BackupEntry,
  DELETED_MARK_KIND,
  NO_BYTES,
  PAGED_COLLECTION_ENTRY_KIND,
  SIBLINGS_ENTRY_KIND,
  writeEntry,
} from '@torc/server/backup/entry';
import { MAX_OPEN_BACKUP_SNAPSHOTS } from '@torc/server/backup/open-snapshots';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

type Ask = (...words: (string | Uint8Array)[]) => Promise<string>;

/** The parts of a list, as in `docs/internals/formats/collection.md`. The leaf has the one element `x`. */
const LEAF = '00000100 00000000 0100 0000 78';
const LAST_TREE = '00000000 0400 00000000';
const PAGED_HEAD = `01010200 00000000 01000000 0100000000000000 0000000000000000 020000000000
  01000000 1400 01000100 00000000 0000 010000000000 01000000 ${LAST_TREE}`;

async function connect(): Promise<Ask> {
  const world = await RespWorld.open({ hasLedger: false });
  const client = new PlainClient(world);
  return async (...words) => {
    const count = client.replies.length;
    client.socket.push(Buffer.from(encodeRespCommand(words)));
    assert.ok(await world.scheduler.runUntil(() => client.replies.length > count, 10_000));
    return client.replies[count] as string;
  };
}

function entry(kind: number, hex: string, number = 0): BackupEntry {
  const value = Buffer.from(hex.replaceAll(/\s/g, ''), 'hex');
  return { kind, db: 0, number, key: kind === COLLECTION_PAGE_VALUE_TYPE ? NO_BYTES : Buffer.from('key'), value };
}

function pagedList(page: string, number = 1): BackupEntry[] {
  return [
    entry(PAGED_COLLECTION_ENTRY_KIND, ''),
    entry(COLLECTION_PAGE_VALUE_TYPE, page, number),
    entry(LIST, PAGED_HEAD),
  ];
}

function restore(ask: Ask, entries: readonly BackupEntry[]): Promise<string> {
  const batch = new ByteWriter();
  for (const one of entries) writeEntry(batch, one);
  return ask('TORC.BACKUP', 'RESTORE', '0', '0', 'REPLACE', batch.written);
}

test('at the snapshot limit, TORC.BACKUP OPEN evicts the oldest snapshot that was never read', async () => {
  const ask = await connect();
  const open = async (): Promise<string> => {
    const reply = await ask('TORC.BACKUP', 'OPEN', '0', '0');
    return /[\da-f-]{36}/.exec(reply)?.[0] ?? assert.fail(reply);
  };
  const isReadable = async (id: string): Promise<boolean> =>
    !(await ask('TORC.BACKUP', 'DIGESTS', '0', '0', id, '0')).startsWith('TRYAGAIN');
  const [read, abandoned] = [await open(), await open()];
  assert.ok(await isReadable(read));
  const others: string[] = [];
  while (others.length < MAX_OPEN_BACKUP_SNAPSHOTS - 1) others.push(await open());
  assert.ok(!(await isReadable(abandoned)));
  for (const id of [read, ...others]) assert.ok(await isReadable(id));
  assert.match(await ask('TORC.BACKUP', 'OPEN', '0', '0'), /^TRYAGAIN too many backups/);
});

test("TORC.BACKUP RESTORE limits a batch's entries, bytes and siblings, but its last entry may be large", async () => {
  const ask = await connect();
  const [small, large] = [entry(STRING, '78'), { ...entry(STRING, ''), value: new Uint8Array(1024 * 1024) }];
  assert.match(
    await restore(
      ask,
      Array.from({ length: 2049 }, () => small),
    ),
    /^ERR .*the batch is too large/,
  );
  assert.match(await restore(ask, [large, small]), /^ERR .*the batch is too large/);
  assert.match(await restore(ask, [entry(SIBLINGS_ENTRY_KIND, '0000'.repeat(1025))]), /^ERR .*too many siblings/);
  assert.equal(await ask('DBSIZE'), '0');
  assert.equal(await restore(ask, [small, large]), '0');
});

test('TORC.BACKUP RESTORE accepts a well-formed list, stored inline or in separate pages', async () => {
  const ask = await connect();
  for (const entries of [[entry(LIST, `01000200 01000000 0d00 ${LEAF} ${LAST_TREE}`)], pagedList(LEAF)]) {
    assert.equal(await restore(ask, entries), '0');
    assert.equal(await ask('RPOP', 'key'), 'x');
  }
});

const MALFORMED: Record<string, BackupEntry[]> = {
  'a root with more slots than bytes': [entry(LIST, `01000200 ffff0000 0400 0000ffff ${LAST_TREE}`)],
  'a root without a header': [entry(LIST, `01000200 01000000 0d00 ${LEAF} 00000000 0000`)],
  'a root with the wrong count': [entry(LIST, `01000200 02000000 0d00 ${LEAF} ${LAST_TREE}`)],
  'the trees of another type': [entry(LIST, `01000100 01000000 0d00 ${LEAF}`)],
  'hashed fields but no seed': [entry(LIST, `01020200 01000000 0d00 ${LEAF} ${LAST_TREE}`)],
  'a truncated id': pagedList(LEAF).with(2, entry(LIST, '01010200 00000000 01000000 01')),
  'a page whose element ends beyond it': pagedList('00000100 00000000 ffff 0000 78'),
  'a page with a truncated stub': pagedList('00000100 00000000 0100 0080 78'),
  'an empty page': pagedList(''),
  'a page number of more than 48 bits': pagedList(LEAF, 2 ** 48),
};
for (const [fault, entries] of Object.entries(MALFORMED)) {
  test(`TORC.BACKUP RESTORE rejects a collection with ${fault}`, async () => {
    const ask = await connect();
    assert.match(await restore(ask, entries), /^ERR invalid backup entries/);
    assert.equal(await ask('DBSIZE'), '0');
  });
}

test('TORC.BACKUP RESTORE rejects the pages of a collection whose key is too long', async () => {
  const owner = { ...entry(PAGED_COLLECTION_ENTRY_KIND, ''), key: new Uint8Array(100_000) };
  assert.match(await restore(await connect(), [owner, entry(COLLECTION_PAGE_VALUE_TYPE, LEAF, 1)]), /^ERR .*key/);
});

test('TORC.BACKUP RESTORE takes marks only in an undo, and needs them there', async () => {
  const ask = await connect();
  assert.match(await restore(ask, [entry(DELETED_MARK_KIND, '')]), /^ERR .*a mark is out of place/);
  const batch = new ByteWriter();
  writeEntry(batch, entry(STRING, '78'));
  assert.match(await ask('TORC.BACKUP', 'RESTORE', '0', '0', 'UNDO', batch.written), /^ERR .*a key has no mark/);
});

test('TORC.BACKUP CHANGES rejects keys that are out of order, or outside the snapshot', async () => {
  const ask = await connect();
  const id = /[\da-f-]{36}/.exec(await ask('TORC.BACKUP', 'SNAPSHOT'))?.[0] ?? '';
  const changes = (...databases: number[]): Promise<string> => {
    const batch = new ByteWriter();
    for (const db of databases) writeEntry(batch, { ...entry(STRING, ''), db });
    return ask('TORC.BACKUP', 'CHANGES', '0', '0', id, 'none', batch.written);
  };
  assert.match(await changes(1, 0), /^ERR the keys must ascend/);
  assert.match(await changes(0, 200), /^ERR a key is not in this part/);
});
