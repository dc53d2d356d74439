import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wrapComments } from './wrap-comments.ts';

const long = 'x'.repeat(112);

test('an overlong one-line block comment is wrapped at the same indentation', () => {
  assert.equal(wrapComments(`  /** ${long} a b */\n  f();`), `  /**\n   * ${long} a\n   * b\n   */\n  f();`);
});

test('consecutive line comments are wrapped as one paragraph', () => {
  assert.equal(wrapComments(`// ${long} abcde\n// f\nf();\n// g`), `// ${long}\n// abcde f\nf();\n// g`);
});

test('wrapping a comment does not join list items or JSDoc tags to the previous line', () => {
  assert.equal(
    wrapComments(`/**\n * 1. ${long} ab\n *    c\n * 2. d\n *\n * ${long} abcde\n * @throws f\n */`),
    `/**\n * 1. ${long}\n *    ab c\n * 2. d\n *\n * ${long}\n * abcde\n * @throws f\n */`,
  );
});

test('comment wrapping leaves strings, lint directives and trailing comments unchanged', () => {
  const text = `const a = \`\n// ${long} ${long}\n\`;\n// oxlint-disable-next-line ${long}\nf(); // ${long} a b\n`;
  assert.equal(wrapComments(text), text);
});
