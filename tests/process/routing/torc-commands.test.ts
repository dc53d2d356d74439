/**
 * Tests Torc-specific commands, and whole-database commands such as FLUSHDB, when they run through partition leaders.
 */
import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { MemberWithClient } from '../../support/member-with-client.ts';

describe('TORC.* and whole-database commands through leaders', () => {
  let talk: MemberWithClient;
  before(async () => {
    talk = await MemberWithClient.begin();
  });
  beforeEach(() => talk.stopIntercepting());
  after(() => talk[Symbol.asyncDispose]());

  test('TORC.PUT replaces the version whose vector it passes, and TORC.RESOLVE finds a write by its id', async () => {
    const [put = ''] = await talk.ask('TORC.PUT k one ID first');
    const dot = /^\*\[\$"dot" \$"(n1:\d+)" \$"homes" \*\[\$"n1"\]\]$/.exec(put)?.[1];
    assert.ok(dot !== undefined, put);
    const [got = ''] = await talk.ask('TORC.GET k LEVEL strict');
    const context = /^\*\[\$"([0-9a-f]+)" \$"one"\]$/.exec(got)?.[1];
    assert.ok(context !== undefined, got);
    const [resolved, strange, siblings] = await talk.ask(
      'TORC.RESOLVE k first',
      'TORC.RESOLVE k second',
      'TORC.SIBLINGS k',
    );
    assert.equal(resolved, `*[$"outcome" $"applied" $"dot" $"${dot}" $"homes" *[$"n1"]]`);
    assert.equal(strange, '*[$"outcome" $"not-seen" $"dot" $null $"homes" *[$"n1"]]');
    assert.equal(siblings, `*[*[$"${dot}" $"one" :"0" $"first"]]`);
    await talk.ask(`TORC.PUT k two CONTEXT ${context} EX 100`);
    assert.deepEqual(await talk.ask('GET k', 'TTL k', 'TORC.GET none'), ['$"two"', ':"100"', '*[$"01"]']);
    assert.deepEqual(await talk.ask('TORC.PUT k v CONTEXT no'), [
      '-"ERR invalid context: pass the context that TORC.GET returned, unchanged"',
    ]);
  });

  test('FLUSHDB deletes through the leaders, and retries deletes that time out', async () => {
    const keys = Array.from({ length: 2000 }, (_, i) => `k${i} v`);
    await talk.ask(`MSET ${keys.join(' ')}`, 'SELECT 1', 'SET kept 1', 'SELECT 0');
    const late = new Set<number>();
    talk.node.leaders.interceptor = ({ rangeId }, ended, carry) => {
      if (late.has(rangeId)) return carry();
      late.add(rangeId);
      ended({ outcome: 'rejected', code: 'timed-out', text: 'too late' });
    };
    assert.deepEqual(await talk.ask('FLUSHDB', 'DBSIZE', 'SELECT 1', 'DBSIZE', 'SELECT 0'), [
      '+"OK"',
      ':"0"',
      '+"OK"',
      ':"1"',
      '+"OK"',
    ]);
    talk.stopIntercepting();
    await talk.ask('SET a 1');
    talk.endAll({ outcome: 'rejected', code: 'unavailable', text: 'no majority' });
    const [reply = ''] = await talk.ask('FLUSHALL');
    assert.match(reply, /^-"UNAVAILABLE no majority; some keys may not have been deleted/);
  });
});
