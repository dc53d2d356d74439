/** `torc explain` translates the labels of the reply, and leaves other lines alone. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainText } from '../../src/keys/explain-text.ts';

test('torc explain translates the labels of TORC.EXPLAIN into the terms of the manual', () => {
  for (const [reply, shown] of [
    ['key: bucket 0 (db0), slot 5', 'key: database 0 (db0), slot 5'],
    ['partition: 7 of class default, placement 1, epoch 3', 'partition: 7, replica set version 1, topology epoch 3'],
    ['seat 1: n1, dc a, rack b, votes: n1:9 5 bytes', 'replica 1: n1, dc a, rack b, up: n1:9 5 bytes'],
    ['seat 2: n2, dc a, rack b, filling: no record', 'replica 2: n2, dc a, rack b, rebuilding: no record'],
    ['read: at quorum: no record', 'read at level quorum: no record'],
    ['homes: n1, n3', 'replicas that match the leader: n1, n3'],
    ['here: clock: 1: 1..9', 'this node: version vector: 1: 1..9'],
    ['clock: 1: 1..9', 'version vector: 1: 1..9'],
    ['durable: yes', 'durable: yes'],
  ] as const) {
    assert.equal(explainText([reply]), `${shown}\n`);
  }
});
