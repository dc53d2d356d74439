/** JSON Lines: files as people save them, the messages for invalid ones, and the round trip through the encoder. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { RdbEvent } from '@torc/rdb/events';
import { root } from '../../../../tools/root.ts';
import { JsonLinesDecoder } from '../../src/json-lines/decoder.ts';
import { JsonLinesEncoder } from '../../src/json-lines/encoder.ts';

const CLEAN = '{"key":"grüße","value":"😀"}\n{"db":3,"key":{"hex":"00ff"},"type":"list","value":["a",""]}\n';

function decoded(input: string | Buffer, chunkBytes = 1 << 20): RdbEvent[] {
  const bytes = Buffer.from(input);
  const decoder = new JsonLinesDecoder(bytes);
  const events: RdbEvent[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes)
    events.push(...decoder.push(bytes.subarray(at, at + chunkBytes)));
  return [...events, ...decoder.push(undefined)];
}

function encoded(events: readonly RdbEvent[]): string {
  const encoder = new JsonLinesEncoder();
  return events.map((event) => encoder.encode(event)).join('');
}

test('valid JSON Lines are decoded into strings and lists with their databases and binary keys', () => {
  assert.deepEqual(decoded(CLEAN), [
    { kind: 'string', key: { db: 0, name: Buffer.from('grüße'), expiresAtMs: undefined }, value: Buffer.from('😀') },
    { kind: 'begin', key: { db: 3, name: Buffer.of(0, 255), expiresAtMs: undefined }, type: 'list' },
    { kind: 'elements', elements: [Buffer.from('a'), Buffer.from('')] },
    { kind: 'end' },
  ]);
});

test('byte-order marks, line endings, UTF-16 and chunk sizes do not change the decoded keys', () => {
  const windows = CLEAN.replaceAll('\n', '\r\n');
  const variants = {
    'byte-order mark': `\uFEFF${CLEAN}`,
    'two such files joined': CLEAN.replaceAll('{"key', '\uFEFF{"key').replace('{"db', '\uFEFF{"db'),
    CRLF: windows,
    CR: CLEAN.replaceAll('\n', '\r'),
    'blank lines and spaces': `\n${CLEAN.replaceAll('\n', ' \t\n\n  ')}`,
    'no last newline': CLEAN.trimEnd(),
    'Ctrl-Z': `${windows}\u001A`,
    'UTF-16LE': Buffer.from(`\uFEFF${windows}`, 'utf16le'),
    'UTF-16BE': Buffer.from(`\uFEFF${CLEAN}`, 'utf16le').swap16(),
    'UTF-16LE without a mark': Buffer.from(CLEAN, 'utf16le'),
    'UTF-16BE without a mark': Buffer.from(CLEAN, 'utf16le').swap16(),
  };
  for (const [name, variant] of Object.entries(variants)) {
    for (const chunkBytes of [1, 3, 1000]) assert.deepEqual(decoded(variant, chunkBytes), decoded(CLEAN), name);
  }
});

test('an invalid file is reported with the line and the cause', () => {
  const stream = '{"key":"s","type":"stream",';
  const cases: readonly (readonly [string | Buffer, RegExp])[] = [
    ['{"key":"a","value":"b"', /invalid JSON/],
    ['[{"key":"a","value":"b"}]', /jq -c/],
    ['[\n  {"key":"a","value":"b"}\n]', /jq -c/],
    [Buffer.from('{"key":"grüße","value":""}', 'latin1'), /not valid UTF-8/],
    ['{"key":"a","value":"\\ud800"}', /valid Unicode/],
    ['{"key":"a","value":1}', /"value" of a string must be a string/],
    ['{"value":"b"}', /"key" is missing/],
    ['{"key":"a","value":"b","ttl":5}', /unknown property "ttl"/],
    ['{"key":"a","value":"b","expiresAtMs":"soon"}', /"expiresAtMs" must be/],
    ['{"key":{"hex":"0g"},"value":"b"}', /"key" must be/],
    ['{"key":"a","type":"graph","value":{}}', /"type" must be one of/],
    ['{"key":"a","type":"json","value":{}}', /the text of a JSON document must be a string/],
    ['{"key":"a","type":"zset","value":{"m":"nan"}}', /a score must be/],
    ['{"key":"a","type":"list","value":["b"],"more":true}', /truncated/],
    [`${stream}"value":[{"id":"2-0","fields":{"a":"b"}},{"id":"1-0","fields":{"a":"b"}}]}`, /ascend/],
    [`${stream}"consumer":{"name":"c"}}`, /must follow its "group"/],
  ];
  for (const [line, cause] of cases) {
    const file = Buffer.concat([Buffer.from('{"key":"a","value":"b"}\r\n\r\n'), Buffer.from(line)]);
    assert.throws(() => decoded(file), { message: new RegExp(`^line 3: .*${cause.source}`) });
  }
  const interrupted = '{"key":"a","type":"set","value":["b"],"more":true}\n{"key":"b","type":"set","value":["b"]}';
  const head = '{"key":"k","type":"list","value":["a"]';
  assert.throws(() => decoded(`${head},"more":true}\n${head},"expiresAtMs":1}`), { message: /^line 2: "expiresAtMs"/ });
  assert.throws(() => decoded('{"key":"k","incomplete":true,"ttl":1}'), { message: /^line 1: .*ttl/ });
  assert.throws(() => decoded(interrupted), { message: /^line 2: .*another key/ });
});

test('a large collection is written on several lines, which read back as one key', () => {
  const value = Array.from({ length: 2500 }, (_, at) => String(at));
  const events = decoded(JSON.stringify({ key: 'a', type: 'list', value, expiresAtMs: 5 }));
  assert.equal(encoded(events).split('\n').length - 1, 3);
  assert.deepEqual(decoded(encoded(events)), events);
});

test('a large value or stream entry of control characters is written in hexadecimal, to keep its line short', () => {
  const key = { db: 0, name: Buffer.from('a'), expiresAtMs: undefined };
  const strings = [Buffer.from('a'), Buffer.alloc(600_000), Buffer.from('b'), Buffer.alloc(600_000)];
  const entries = [{ id: { ms: 1n, sequence: 0n }, strings }];
  const files = [
    encoded([{ kind: 'string', key, value: Buffer.alloc(1_200_000, '\v') }]),
    encoded([{ kind: 'begin', key, type: 'stream' }, { kind: 'entries', entries }, { kind: 'end' }]),
  ];
  assert.deepEqual(
    files.map(({ length }) => Math.round(length / 1_200_000)),
    [2, 2],
  );
});

test("the reference page's examples are valid, and survive a round trip", () => {
  const page = readFileSync(join(root, 'docs/reference/json-lines.md'), 'utf8');
  const events = [...page.matchAll(/^```json\n(.*?)^```$/gms)].flatMap(([, lines = '']) => decoded(lines));
  const kinds = ['string', 'elements', 'fields', 'scores', 'entries', 'group', 'consumer', 'pending', 'library'];
  for (const kind of kinds)
    assert.ok(
      events.some((event) => event.kind === kind),
      kind,
    );
  assert.deepEqual(decoded(encoded(events)), events);
});
