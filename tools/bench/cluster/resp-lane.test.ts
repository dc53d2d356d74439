import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nameOf } from './lane.ts';
import { Pipeline } from './resp-lane.ts';

test('a pipeline asks for the keys that it was given last', () => {
  const pipeline = new Pipeline('SET', 2, 'xx', false);
  pipeline.requestFor([99_999, 88]);
  assert.deepEqual(
    pipeline
      .requestFor([7, 1234])
      .toString()
      .match(/key:\d+/g),
    [nameOf(7), nameOf(1234)],
  );
});

test('every wrong reply is counted, once all replies are there', () => {
  const cases = [
    ['GET', '$2 xx $2 xx ', 0],
    ['GET', '$2 xy $2 xx ', 1],
    ['GET', '$-1 -ERR ', 2],
    ['SET', '+OK +OK :2 ', 0],
    ['SET', '-UNKNOWN +OK :1 ', 1],
    ['SET', '+OK +OK :0 ', 2],
  ] as const;
  for (const [command, text, failures] of cases) {
    const pipeline = new Pipeline(command, 2, 'xx', true);
    const bytes = Buffer.from(text.replaceAll(' ', '\r\n'));
    for (let length = 1; length < bytes.length; length += 1)
      assert.equal(pipeline.failuresIn(bytes, length), undefined);
    assert.equal(pipeline.failuresIn(bytes, bytes.length), failures, text);
  }
});
