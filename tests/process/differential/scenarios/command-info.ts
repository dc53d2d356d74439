/** Checks that COMMAND describes each command exactly as Redis does. */
import assert from 'node:assert/strict';
import { ARITY_CHANGED_SINCE_7_0, suiteOf } from '../collections/suites.ts';
import { formatReplyAsOneLine, type ReplyTree } from '@torc/testkit/clients/reply-tree';
import { ReplyComparer, type Scenario } from '../scenario.ts';
import { IN_SCRIPTS_SINCE_7_2, isTorcOnly } from '../rules.ts';

export const COMMAND_INFO_SCENARIO: Scenario = {
  name: 'COMMAND describes every command as Redis does',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    for (const command of [
      ['COMMAND', 'COUNT'],
      ['COMMAND', 'LIST'],
      ['COMMAND', 'LIST', 'FILTERBY', 'MODULE', 'x'],
      ['COMMAND', 'LIST', 'FILTERBY', 'FOO', 'x'],
      ['COMMAND', 'LIST', 'FILTERBY', 'PATTERN', 'xyz*'],
      ['COMMAND', 'LIST', 'FOO'],
      ['COMMAND', 'INFO', 'nope', 'get', 'GET'],
      ['COMMAND', 'INFO', 'config|get'],
      ['COMMAND', 'INFO', 'client|nope'],
      ['COMMAND', 'DOCS', 'nope'],
      ['COMMAND', 'DOCS', 'get'],
      ['COMMAND', 'GETKEYS', 'MSET', 'a', '1', 'b', '2'],
      ['COMMAND', 'GETKEYS', 'BITOP', 'AND', 'd', 'a', 'b'],
      ['COMMAND', 'GETKEYS', 'COPY', 'a', 'b', 'DB', '1'],
      ['COMMAND', 'GETKEYS', 'OBJECT', 'ENCODING', 'k'],
      ['COMMAND', 'GETKEYS', 'MEMORY', 'USAGE', 'k'],
      ['COMMAND', 'GETKEYS', 'EVAL', 'return 1', '2', 'a', 'b', 'c'],
      ['COMMAND', 'GETKEYS', 'EVAL', 'return 1', '0'],
      ['COMMAND', 'GETKEYS', 'GET'],
      ['COMMAND', 'GETKEYS', 'PING'],
      ['COMMAND', 'GETKEYS', 'NOPE', 'x'],
      ['COMMAND', 'GETKEYS'],
      ['COMMAND', 'GETKEYSANDFLAGS', 'SET', 'a', '1'],
      ['COMMAND', 'GETKEYSANDFLAGS', 'RENAME', 'a', 'b'],
      ['COMMAND', 'GETKEYSANDFLAGS', 'LCS', 'a', 'b'],
      ['COMMAND', 'GETKEYSANDFLAGS', 'PING'],
      ['COMMAND', 'NOPE'],
    ])
      await judge.same(...command);
    const { torc, redis } = await judge.both('COMMAND');
    const inRedis = byName(redis);
    for (const [name, row] of byName(torc)) {
      if (isTorcOnly(name)) continue;
      const theirs = inRedis.get(name);
      assert.ok(theirs !== undefined, `Redis has no ${name}`);
      const expected = description(theirs).replace(/\+"noscript" ?/, IN_SCRIPTS_SINCE_7_2.has(name) ? '' : '$&');
      assert.equal(description(row), ARITY_CHANGED_SINCE_7_0.has(name) ? expected.replace(':"3"', ':"-3"') : expected);
      const subs = byName(theirs.parts[9] as ReplyTree);
      for (const [sub, described] of byName(row.parts[9] as ReplyTree)) {
        const other = subs.get(sub);
        if (other !== undefined) assert.equal(formatReplyAsOneLine(described), formatReplyAsOneLine(other));
        else assert.ok(SINCE_7_2.has(sub), `Redis has no ${sub}`);
      }
    }
    await compareDocs(judge);
  },
};

const SINCE_7_2: ReadonlySet<string> = new Set(['client|setinfo', 'client|no-touch']);

/** Redis's texts for these start with the O(1) of finding the key, which would mislead if it stood alone. */
const OWN_COMPLEXITY: ReadonlyMap<string, string> = new Map([
  ['dump', 'O(N)'],
  ['restore', 'O(N log N)'],
]);

/**
 * Compares COMMAND DOCS. `since` and `group` must be equal. Torc's `complexity` must be a prefix of Redis's, which adds
 * an explanation. Collections are exempt, because Torc stores them in trees.
 */
async function compareDocs(judge: ReplyComparer): Promise<void> {
  const { torc, redis } = await judge.both('COMMAND', 'DOCS');
  const theirs = fieldsOf(redis);
  for (const [name, docs] of fieldsOf(torc)) {
    if (isTorcOnly(name)) continue;
    const [ours, other] = [fieldsOf(docs), fieldsOf(theirs.get(name) as ReplyTree)];
    for (const field of ['since', 'group'])
      assert.equal(ours.get(field)?.text, other.get(field)?.text, `${name}: ${field}`);
    const [complexity, explained] = [ours.get('complexity')?.text ?? '', other.get('complexity')?.text ?? ''];
    const isComparable = suiteOf(name) === undefined;
    assert.ok(
      !isComparable || (OWN_COMPLEXITY.get(name) ?? explained).startsWith(complexity),
      `${name}: ${complexity} is not the head of ${explained}`,
    );
    const has = (fields: Map<string, ReplyTree>): boolean => (fields.get('arguments')?.parts.length ?? 0) > 0;
    if (name !== 'debug') assert.equal(has(ours), has(other), `${name}: arguments`);
  }
}

function byName({ parts }: ReplyTree): Map<string, ReplyTree> {
  return new Map(parts.map((row) => [row.parts[0]?.text ?? '', row]));
}

/** Omits the subcommands, and the notes of key specifications, which each server words in its own way. */
function description(row: ReplyTree): string {
  return formatReplyAsOneLine({ ...row, parts: row.parts.slice(0, 9) }).replaceAll(/\$"notes" \$"[^"]*" /g, '');
}

function fieldsOf({ parts }: ReplyTree): Map<string, ReplyTree> {
  const fields = new Map<string, ReplyTree>();
  for (let at = 0; at + 1 < parts.length; at += 2) fields.set(parts[at]?.text ?? '', parts[at + 1] as ReplyTree);
  return fields;
}
