/** The checks of the large load find partial and repeated writes in made-up replies. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Reply } from '../../src/clients/reply-reader.ts';
import type { Answer, NemesisClient } from '../../src/nemesis/client.ts';
import { LargeKeys } from '../../src/nemesis/large-keys.ts';

const SIZE = 400;
const LIST = [3202, 'marker', 'marker'];
const UNION = ['7', 600, ['7', '14', '7'], 0];

const answered = (reply: Reply): Answer => ({ kind: 'answered', reply });

function clientWith(...answers: Answer[]): Pick<NemesisClient, 'ask' | 'askAll'> {
  const next = async (): Promise<Answer> => answers.shift() ?? assert.fail('no answer is left');
  return { ask: next, askAll: next };
}

for (const [title, reply, violations] of [
  ['the state before the first union is accepted', [null, 0, [null, null, null], 0, ...LIST], 0],
  ['a whole union is accepted', [...UNION, ...LIST], 0],
  ['a union without the rest of its transaction is a violation', ['6', ...UNION.slice(1), ...LIST], 1],
  ['a union without its expiry is a violation', [...UNION.slice(0, 3), 1, ...LIST], 1],
  ['a list in the middle of its script is a violation', [...UNION, 3201, 'marker', 'm3199'], 1],
] satisfies [string, Reply, number][]) {
  test(title, async () => {
    const keys = new LargeKeys('t', SIZE);
    await keys.observe(clientWith(answered(reply)));
    assert.equal(keys.violations.length, violations);
  });
}

for (const [answer, allowed] of [
  [answered([800, 1]), [1]],
  [{ kind: 'rejected', code: 'UNAVAILABLE' }, [0]],
  [{ kind: 'unknown', code: 'UNKNOWN' }, [0, 1]],
] satisfies [Answer, number[]][]) {
  test(`a script that was ${answer.kind} may have run ${allowed.join(' or ')} times`, async () => {
    const accepted: number[] = [];
    for (const runs of [0, 1, 2]) {
      const keys = new LargeKeys('t', SIZE);
      const client = clientWith(answer, answered([...UNION, ...LIST]), answered(runs === 0 ? null : String(runs)));
      await keys.call('SMEMBERS in a script', client, []);
      await keys.judge(client);
      if (keys.violations.length === 0) accepted.push(runs);
    }
    assert.deepEqual(accepted, allowed);
  });
}

test('an SADD of unknown outcome that leaves some of its members is a violation', async () => {
  const keys = new LargeKeys('t', SIZE);
  await keys.call('SADD', clientWith({ kind: 'unknown', code: 'UNKNOWN' }, answered([499, 1])), []);
  assert.match(keys.violations.join(), /was unknown, and left 499 members/);
});
