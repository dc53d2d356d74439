/** The checks of the large load find partial and repeated writes in made-up replies. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Reply } from '../../src/clients/reply-reader.ts';
import type { CommandCallOutcome, NemesisClient } from '../../src/nemesis/client.ts';
import { LargeCollectionChecker } from '../../src/nemesis/large-keys.ts';

const SIZE = 400;
const LIST = [3202, 'marker', 'marker'];
const UNION = ['7', 600, ['7', '14', '7'], 0];

const answered = (reply: Reply): CommandCallOutcome => ({ kind: 'answered', reply });

function clientWith(...answers: CommandCallOutcome[]): Pick<NemesisClient, 'ask' | 'askAll'> {
  const next = async (): Promise<CommandCallOutcome> => answers.shift() ?? assert.fail('no answer is left');
  return { ask: next, askAll: next };
}

for (const [title, reply, violations] of [
  ['a read before the first ZUNIONSTORE is accepted', [null, 0, [null, null, null], 0, ...LIST], 0],
  ['a read that sees a complete ZUNIONSTORE transaction is accepted', [...UNION, ...LIST], 0],
  [
    'a read that sees a ZUNIONSTORE without the rest of its transaction is a violation',
    ['6', ...UNION.slice(1), ...LIST],
    1,
  ],
  ['a read that sees a ZUNIONSTORE without its EXPIRE is a violation', [...UNION.slice(0, 3), 1, ...LIST], 1],
  ['a read that sees a list half-modified by a script is a violation', [...UNION, 3201, 'marker', 'm3199'], 1],
] satisfies [string, Reply, number][]) {
  test(title, async () => {
    const keys = new LargeCollectionChecker('t', SIZE);
    await keys.observe(clientWith(answered(reply)));
    assert.equal(keys.violations.length, violations);
  });
}

for (const [answer, allowed] of [
  [answered([800, 1]), [1]],
  [{ kind: 'rejected', code: 'UNAVAILABLE' }, [0]],
  [{ kind: 'unknown', code: 'UNKNOWN' }, [0, 1]],
] satisfies [CommandCallOutcome, number[]][]) {
  test(`the checker accepts that a script ran ${allowed.join(' or ')} times if its outcome is ${answer.kind}`, async () => {
    const accepted: number[] = [];
    for (const runs of [0, 1, 2]) {
      const keys = new LargeCollectionChecker('t', SIZE);
      const client = clientWith(answer, answered([...UNION, ...LIST]), answered(runs === 0 ? null : String(runs)));
      await keys.call('SMEMBERS in a script', client, []);
      await keys.judge(client);
      if (keys.violations.length === 0) accepted.push(runs);
    }
    assert.deepEqual(accepted, allowed);
  });
}

test('an SADD with an unknown outcome that added only some of its members is a violation', async () => {
  const keys = new LargeCollectionChecker('t', SIZE);
  await keys.call('SADD', clientWith({ kind: 'unknown', code: 'UNKNOWN' }, answered([499, 1])), []);
  assert.match(keys.violations.join(), /was unknown, and left 499 members/);
});

test('a read that sees only some SETRANGEs of a transaction is a violation', async () => {
  const keys = new LargeCollectionChecker('t', SIZE);
  const id = '00000007';
  await keys.observeText(clientWith(answered([id, 2_500_000, id, id, id])));
  assert.deepEqual(keys.violations, []);
  await keys.observeText(clientWith(answered([id, 2_500_000, id, '00000000', id])));
  assert.equal(keys.violations.length, 1);
});
