/** The text by which the page shows and names a key, and the replicas that it reads from TORC.EXPLAIN. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parseKeyReplicas } from '../../../src/http/page/key-replicas.ts';
import { parseOptionallyQuotedBytes, formatBytesQuotedIfNeeded } from '../../../src/bytes-text.ts';

test('the display text of any key has no control characters, and parses back to that key', async () => {
  const piece = fc.constantFrom('"', '\\', 'x', '41', 'n', '\n', '\u202e', '\ufeff', 'é', '\0');
  const keys = fc.oneof(
    fc.uint8Array(),
    fc.array(piece).map((pieces) => Buffer.from(pieces.join(''))),
  );
  const namesAgain = (key: Uint8Array): void => {
    assert.doesNotMatch(formatBytesQuotedIfNeeded(key), /[\p{Cc}\p{Cf}]/u);
    assert.deepEqual([...parseOptionallyQuotedBytes(formatBytesQuotedIfNeeded(key))], [...key]);
  };
  await fc.assert(fc.property(keys, namesAgain), { seed: 38, numRuns: 500 });
});

test("a key's replica is shown as matching or differing from the leader only if both nodes answered", () => {
  const lines = [
    'key: database 0 (db0), slot 4096, position 0x40000000',
    'partition: 64, replica set version 1, topology epoch 3',
    'replica 1: n2, dc dc1, rack rack1, up: n2:7 5 bytes',
    'replica 2: n1 (this node), dc dc1, rack rack1, rebuilding: no record',
    'replica 3: n3, dc dc1, rack rack1, down: did not answer (unreachable)',
  ];
  assert.deepEqual(parseKeyReplicas([...lines, 'leader: n2, term 1.1']), {
    slot: 4096,
    position: 0.25,
    partition: 64,
    replicas: [
      { node: 'n2', isLeader: true, match: 'same', held: 'n2:7 5 bytes' },
      { node: 'n1', isLeader: false, match: 'differs', held: 'no record' },
      { node: 'n3', isLeader: false, match: 'unknown', held: 'did not answer (unreachable)' },
    ],
  });
  for (const leader of ['leader: none known to this node', 'leader: n3']) {
    assert.ok(
      parseKeyReplicas([...lines, leader]).replicas.every(({ isLeader, match }) => !isLeader && match === 'unknown'),
    );
  }
});
