/** Tests the parsing of `--bucket`, and that its value is part of the cluster id. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { parseBucketList } from '../../src/settings/bucket-list.ts';
import { membershipFromPeerList, parsePeerList, PeerListError } from '../../src/settings/peer-list.ts';

test('a bucket list sets conflict rules and names, and other buckets keep their defaults', () => {
  const buckets = parseBucketList('db1:siblings, carts@3:siblings');
  assert.equal(buckets.length, DEFAULT_BUCKETS.length);
  assert.deepEqual(buckets[1], { name: 'db1', db: 1, conflict: 'siblings' });
  assert.deepEqual(buckets[3], { name: 'carts', db: 3, conflict: 'siblings' });
  assert.deepEqual(buckets[2], DEFAULT_BUCKETS[2]);
});

test('an invalid bucket list is rejected', () => {
  for (const text of [
    '',
    'carts:siblings',
    'db1',
    'db1:newest',
    'carts@16:siblings',
    'a@1:latest,b@1:latest',
    'db2@1:latest',
  ]) {
    assert.throws(() => parseBucketList(text), PeerListError, text);
  }
});

test('non-default bucket settings change the cluster id, and explicitly stated defaults do not', () => {
  const list = parsePeerList('n1=127.0.0.1:17379');
  const idOf = (buckets?: string): string =>
    membershipFromPeerList(list, 'n1', true, buckets === undefined ? {} : { buckets: parseBucketList(buckets) })
      .clusterId;
  assert.notEqual(idOf('db1:siblings'), idOf());
  assert.equal(idOf('db1:latest'), idOf());
});
