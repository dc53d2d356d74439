/** Tests the stored format of intents and commit records (`docs/internals/formats/transaction.md`). */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { STRING } from '@torc/base/record/value-type';
import type { CommitRecord, Intent } from '@torc/cluster/transactions/messages';
import { RECORD_ENCODING } from '../../src/transactions/codec.ts';

const transaction = { id: '1:2:3', primary: 866, stamp: 2 ** 50 + 1, request: { node: 4, boot: 5, count: 6 } };
const collection = { position: 0x8000_0001, actor: 1, stamp: 2 ** 50 };

const RECORDS: readonly (Intent | CommitRecord)[] = [
  { type: 'commit', transaction, participants: [12_182, 16_384] },
  {
    type: 'intent',
    transaction,
    keys: ['read', 'written', 'deleted', 'expired\u00ff'],
    changes: {
      wallMs: 1_798_000_000_000,
      writes: [
        { key: 'written', value: { type: STRING, expiresAtMs: 1_799_000_000_000, bytes: asciiBytes('value') } },
        { key: 'deleted' },
      ],
      expired: ['expired\u00ff'],
      pages: [
        { collection, number: 1, content: asciiBytes('page') },
        { collection, number: 2, storedBytes: 4096 },
      ],
      events: [{ channel: asciiBytes('__keyevent@0__:set'), payload: asciiBytes('written') }],
    },
  },
];

for (const record of RECORDS) {
  test(`a version 1 ${record.type} record is decoded from and encoded to the bytes of its fixture`, () => {
    const bytes = new Uint8Array(readFileSync(new URL(`../fixtures/transaction-${record.type}-1`, import.meta.url)));
    assert.deepEqual(RECORD_ENCODING.decode(bytes), record);
    assert.deepEqual(RECORD_ENCODING.encode(record), bytes);
  });
}
