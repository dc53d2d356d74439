/** Checks the worked examples of `docs/internals/formats/collection.md` against the code. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { SET } from '@torc/base/record/value-type';
import { FieldValueMap } from '../src/field-value-map.ts';
import { ByteSpan } from '../src/pages/span.ts';
import { TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '../src/pages/tree-size-limits.ts';
import { emptyCollectionTemplateOf } from '../src/template.ts';
import { MemoryStore } from './memory-store.ts';

const PAGE = new URL('../../../docs/internals/formats/collection.md', import.meta.url);

/** Returns the bytes of each example in hex, and checks the offsets at the start of its lines. */
function documented(): string[] {
  const blocks = readFileSync(PAGE, 'utf8').match(/^0000 {2}[^`]*?\n(?=\n|```)/gm) ?? [];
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
    documented(),
    written.map((range) => Buffer.from(range.view()).toString('hex')),
  );
});
