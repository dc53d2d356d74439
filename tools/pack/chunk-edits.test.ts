import assert from 'node:assert/strict';
import { test } from 'node:test';
import { topLevelVariables, withConstants, withoutMemberComments } from './chunk-edits.ts';

test('top-level constants and classes become const, and variables stay assignable under any unique name', () => {
  const source =
    'const LIMIT = 1;\nlet first = LIMIT, count = 0;\nexport let cache: Cache | undefined;\nlet [low, high] = [0, 1];\n';
  const variables = ['var count2 = 0;', 'var cache;', 'var [low, high3] = [0, 1];', '  var inner = 1;'];
  const constants = ['LIMIT = 1;', '[A, B] = [1, 2];', 'Store = class {'];
  const code = [...variables, ...constants.map((text) => `var ${text}`)].join('\n');
  const lines = withConstants(code, new Set(topLevelVariables(source))).split('\n');
  assert.deepEqual(lines, [...variables, ...constants.map((text) => `const ${text}`)]);
});

test('comments of members become empty lines, and text that only looks like a comment stays', () => {
  const chunk = (comments: string): string =>
    `// file.ts\nclass A {\n  sign = "→";\n${comments}  help = \`\n  // text\n\`;\n  map = /* @__PURE__ */ new Map();\n}\n`;
  assert.equal(withoutMemberComments(chunk('  /**\n   * 2 × 3\n   */\n  // why\n')), chunk('\n\n\n\n'));
});
