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

test('list items and tags keep their own lines', () => {
  assert.equal(
    wrapComments(`/**\n * 1. ${long} ab\n *    c\n * 2. d\n *\n * ${long} abcde\n * @throws f\n */`),
    `/**\n * 1. ${long}\n *    ab c\n * 2. d\n *\n * ${long}\n * abcde\n * @throws f\n */`,
  );
});

test('strings, directives and comments beside code are unchanged', () => {
  const text = `const a = \`\n// ${long} ${long}\n\`;\n// oxlint-disable-next-line ${long}\nf(); // ${long} a b\n`;
  assert.equal(wrapComments(text), text);
});
