import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wrapPage } from './wrap.ts';

const long = 'x'.repeat(114);

test('a long list item is wrapped with a hanging indent, without breaking inline code', () => {
  assert.equal(wrapPage(`- ${long} \`a b\`\n  c\n- d\n`), `- ${long}\n  \`a b\` c\n- d\n`);
});

test('tables, code blocks and short lines are not wrapped', () => {
  const page = `a\nb\n\n| ${long} ${long} |\n\n~~~\n${long} ${long}\n~~~\n`;
  assert.equal(wrapPage(page), page);
});
