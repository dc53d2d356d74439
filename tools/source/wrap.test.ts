import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wrapPage } from './wrap.ts';

const long = 'x'.repeat(114);

test('a list item is filled under its marker, and inline code stays whole', () => {
  assert.equal(wrapPage(`- ${long} \`a b\`\n  c\n- d\n`), `- ${long}\n  \`a b\` c\n- d\n`);
});

test('tables, code and short lines stay as they are', () => {
  const page = `a\nb\n\n| ${long} ${long} |\n\n~~~\n${long} ${long}\n~~~\n`;
  assert.equal(wrapPage(page), page);
});
