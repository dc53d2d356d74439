import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorReply, ReplyReader } from '../src/clients/reply-reader.ts';

const NESTED = Buffer.from('*5\r\n$4\r\na\r\nb\r\n*0\r\n*-1\r\n-ERR no\r\n%1\r\n+key\r\n*2\r\n:1\r\n$-1\r\n');

test('a nested reply is the same for every size of chunk, and counts as unread until it is complete', () => {
  const reader = new ReplyReader();
  for (let size = 1; size <= NESTED.length; size += 1) {
    for (let at = 0; at < NESTED.length; at += size) {
      assert.deepEqual([reader.next(), reader.unreadBytes], [undefined, at]);
      reader.push(NESTED.subarray(at, at + size));
    }
    const expected = [Buffer.from('a\r\nb'), [], null, new ErrorReply('ERR no'), new Map([['key', [1, null]]])];
    assert.deepEqual(reader.next(), expected);
  }
});
