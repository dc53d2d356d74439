import assert from 'node:assert/strict';
import { test } from 'node:test';
import { classifyErrorReply } from '../../src/nemesis/client.ts';

const EXEC_ABORT = 'EXECABORT Transaction discarded because of: ';
const BUSY = 'BUSY a script that has run for a long time holds these keys';

test('BUSY is a rejection only for a client that allows it, also as the cause of an EXECABORT', () => {
  for (const message of [BUSY, EXEC_ABORT + BUSY]) {
    assert.deepEqual(classifyErrorReply('INCR a', message, true), { kind: 'rejected', code: 'BUSY' });
    assert.deepEqual(classifyErrorReply('INCR a', message, false), { kind: 'wrong', text: `INCR a: ${message}` });
  }
});

test('an EXECABORT is a wrong reply if no injected fault explains its cause', () => {
  const kindOf = (cause: string) => classifyErrorReply('EXEC', EXEC_ABORT + cause, true).kind;
  assert.equal(kindOf('DISKFULL the disk is full'), 'rejected');
  assert.equal(kindOf('DAMAGED a block has a wrong checksum'), 'wrong');
  assert.equal(kindOf('UNKNOWN the leader changed'), 'wrong');
});
