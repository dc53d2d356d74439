import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyNameOf, valueForKey } from './load-connection.ts';
import { Pipeline } from './resp-connection.ts';

const VALUE_BYTES = 20;

function bulk(key: number): string {
  return `$${VALUE_BYTES} ${valueForKey(key, VALUE_BYTES)} `;
}

test('a reused SET pipeline encodes the new keys and values, with nothing left from the previous request', () => {
  const pipeline = new Pipeline('SET', 2, VALUE_BYTES, false);
  pipeline.requestFor([99_999, 88]);
  const keys = [7, 12_345_678];
  assert.equal(
    pipeline.requestFor(keys).toString().replaceAll('\r\n', ' '),
    keys.map((key) => `*3 $3 SET $16 ${keyNameOf(key)} ${bulk(key)}`).join(''),
  );
});

test('a pipeline reports its number of wrong replies once all replies have arrived, and nothing before', () => {
  const cases = [
    ['GET', bulk(1) + bulk(2), 0],
    ['GET', bulk(1).replace('x ', 'y ') + bulk(2), 1],
    ['GET', bulk(2) + bulk(1), 2],
    ['GET', `$-1 ${bulk(2)}`, 1],
    ['GET', '$-1 -ERR ', 2],
    ['SET', '+OK +OK :2 ', 0],
    ['SET', '-UNKNOWN +OK :1 ', 1],
    ['SET', '+OK +OK :0 ', 2],
  ] as const;
  for (const [command, text, failures] of cases) {
    const pipeline = new Pipeline(command, 2, VALUE_BYTES, true);
    pipeline.requestFor([1, 2]);
    const bytes = Buffer.from(text.replaceAll(' ', '\r\n'));
    for (let length = 1; length < bytes.length; length += 1)
      assert.equal(pipeline.failuresIn(bytes, length), undefined);
    assert.equal(pipeline.failuresIn(bytes, bytes.length), failures, text);
  }
});
