/** Compares deletions, merges and layouts with the same operations on parsed values. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { applySplices, outermost, removals, replacement, writeMerged } from '../src/edit.ts';
import { writeWithLayout } from '../src/layout.ts';
import { JsonLimitError, MAX_DOCUMENT_BYTES } from '../src/limits.ts';
import { parsePath } from '../src/path.ts';
import { select } from '../src/select.ts';
import { finish } from '../src/steps.ts';
import { JsonWriter } from '../src/writer.ts';
import { bytesOf, stringOf, textOf } from './texts.ts';

const SEEDED = { seed: 1, numRuns: 1000 };

const name = fc.constantFrom('a', 'b', ',"]\\');
const { value: document } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.constantFrom(0, 1, null, '{:,', '\\'),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(name, tie('value')),
  ),
}));

const isObject = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

function withoutZerosOrA(value: unknown): unknown {
  if (Array.isArray(value)) return value.filter((element) => element !== 0).map(withoutZerosOrA);
  if (!isObject(value)) return value;
  const kept = Object.entries(value).filter(([key, member]) => key !== 'a' && member !== 0);
  return Object.fromEntries(kept.map(([key, member]) => [key, withoutZerosOrA(member)]));
}

function merged(target: unknown, patch: unknown): unknown {
  if (!isObject(patch)) return patch;
  const members = new Map(Object.entries(isObject(target) ? target : {}));
  for (const [key, change] of Object.entries(patch)) {
    if (change === null) members.delete(key);
    else members.set(key, merged(members.get(key), change));
  }
  return Object.fromEntries(members);
}

test('removing nested, adjacent and repeated matches leaves the other values', async () => {
  const { steps } = parsePath(bytesOf("$..[?(@ == 0), 'a']"));
  const property = fc.property(document, (value) => {
    const text = textOf(JSON.stringify(value));
    const splices = finish(removals(text, finish(outermost(text, finish(select(text, steps))))));
    assert.equal(stringOf(finish(applySplices(text, splices))), JSON.stringify(withoutZerosOrA(value)));
  });
  await fc.assert(property, SEEDED);
});

test('a merge follows RFC 7396', async () => {
  const property = fc.property(document, document, (target, patch) => {
    const [text, patchText] = [textOf(JSON.stringify(target)), textOf(JSON.stringify(patch))];
    const output = new JsonWriter(0);
    finish(writeMerged(output, text, text.root, patchText, patchText.root));
    assert.equal(stringOf(output.written), JSON.stringify(merged(target, patch)));
  });
  await fc.assert(property, SEEDED);
});

test('a layout with newlines and tabs equals that of JSON.stringify', async () => {
  const layout = { newline: bytesOf('\n'), indent: bytesOf('\t'), space: bytesOf(' ') };
  const property = fc.property(document, (value) => {
    const output = new JsonWriter(0);
    finish(writeWithLayout(output, bytesOf(JSON.stringify(value)), layout));
    assert.equal(stringOf(output.written), JSON.stringify(value, undefined, '\t'));
  });
  await fc.assert(property, SEEDED);
});

test('an edit that multiplies its value stops at the size limit', () => {
  const text = textOf(JSON.stringify(Array.from({ length: 10_000 }, () => 0)));
  const large = new Uint8Array(MAX_DOCUMENT_BYTES / 4);
  const splices = finish(select(text, parsePath(bytesOf('$.*')).steps)).map((span) => replacement(span, large));
  assert.throws(() => finish(applySplices(text, splices)), JsonLimitError);
});
