/** The importer decides by the cause of a discarded transaction whether to send it again. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorReply } from '@torc/wire/resp/reply';
import { errorRepliesIn, retryableFailureOf } from '../../src/import/target/target-failures.ts';

function failureOf(cause: string): ReturnType<typeof retryableFailureOf> {
  const replies = ['OK', 'QUEUED', new ErrorReply(`EXECABORT Transaction discarded because of: ${cause}`)];
  return retryableFailureOf(errorRepliesIn(replies, 0, replies.length));
}

test('a transaction is retried after an overload, but not if it has exceeded a limit', () => {
  assert.deepEqual(failureOf('OVERLOADED scope=node'), { text: 'OVERLOADED scope=node', isUncertain: false });
  assert.equal(failureOf('ERR value too long (at most 100 bytes): it exceeds --max-value-bytes'), undefined);
  assert.throws(() => failureOf('DISKFULL the disk is full'), /the target refused: DISKFULL/);
});
