/** Checks the worked examples in `docs/internals/formats` against the code. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { SET } from '@torc/base/record/value-type';
import { FieldValueMap } from '../src/field-value-map.ts';
import { ByteSpan } from '../src/pages/span.ts';
import { TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '../src/pages/tree-size-limits.ts';
import { emptyCollectionTemplateOf } from '../src/template.ts';
import { PagedString, pagedStringTemplate } from '../src/types/paged-string.ts';
import { MemoryStore } from './memory-store.ts';

/** Returns the bytes of each example in hex, and checks the offsets at the start of its lines. */
function documented(name: string): string[] {
  const page = new URL(`../../../docs/internals/formats/${name}.md`, import.meta.url);
  const blocks = readFileSync(page, 'utf8').match(/^0000 {2}[^`]*?\n(?=\n|```)/gm) ?? [];
  return blocks.map((block) => {
    let hex = '';
    for (const [, offset = '', bytes = ''] of block.matchAll(/^(\w{4}) ((?: [\da-f]{2}(?= |$))+)/gm)) {
      assert.equal(Number.parseInt(offset, 16), hex.length / 2);
      hex += bytes.replaceAll(' ', '');
    }
    return hex;
  });
}

function spanOf(text: string): ByteSpan {
  return new ByteSpan(Buffer.from(text), 0, text.length);
}

test('the tree pages of a field-value map match the example bytes in the format documentation', () => {
  const store = new MemoryStore(TINY_TREE_SIZE_LIMITS_FOR_TESTS, emptyCollectionTemplateOf(SET, 1));
  const set = (field: string, value: string): boolean =>
    store.run((collection) => new FieldValueMap(collection.tree(0)).set(spanOf(field), spanOf(value)));
  set('b', 'x');
  set('a', 'yz');
  const small = store.head;
  set('c', '.'.repeat(48));
  set('d', '-'.repeat(16));
  const pages = [...store.pages].filter(([number]) => number > 0).sort(([a], [b]) => a - b);
  const written = [small, store.head, ...pages.map(([, page]) => page)];
  assert.deepEqual(
    documented('collection'),
    written.map((range) => Buffer.from(range.view()).toString('hex')),
  );
});

test('a paged string matches the example bytes in the format documentation', () => {
  const store = new MemoryStore(TINY_TREE_SIZE_LIMITS_FOR_TESTS, pagedStringTemplate(2048, 0));
  store.run((collection) => {
    const value = new PagedString(collection);
    value.extendTo(40_001);
    value.write(40_000, spanOf('x'));
  });
  assert.deepEqual([...store.pages.keys()], [0, 20]);
  assert.deepEqual(
    documented('paged-string'),
    [store.head, store.pages.get(20)].map((range) => Buffer.from(range?.view() ?? []).toString('hex')),
  );
});
