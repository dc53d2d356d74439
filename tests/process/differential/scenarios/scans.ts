/** Compares SCAN with various options, as well as KEYS, RANDOMKEY, DBSIZE, FLUSHDB and FLUSHALL. */
import assert from 'node:assert/strict';
import type { CommandToSend } from '../../../support/differential/pair.ts';
import type { ReplyTree } from '@torc/testkit/clients/reply-tree';
import { ReplyComparer, scanAll, type Scenario } from '../scenario.ts';

export const SCAN_SCENARIO: Scenario = {
  name: 'SCAN, KEYS and RANDOMKEY cover all keys',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    await judge.same('SELECT', '7');
    await judge.same('FLUSHDB');
    await judge.same('RANDOMKEY');
    assert.deepEqual(await scanAll(judge, 'torc'), []);
    const pairs: string[] = [];
    for (let n = 0; n < 300; n += 1) pairs.push(`key:${n}`, `${n}`, `{tag}:${n}`, `${n}`);
    await judge.same('MSET', ...pairs, '', 'the empty key');
    const options: CommandToSend[] = [
      [],
      ['COUNT', '1'],
      ['COUNT', '7'],
      ['COUNT', '100000'],
      ['MATCH', '{tag}:1*'],
      ['TYPE', 'string'],
    ];
    for (const option of [
      ...options,
      ['TYPE', 'list'],
      ['TYPE', 'x'],
      ['MATCH', '*9', 'COUNT', '50', 'TYPE', 'string'],
    ]) {
      const torc = await scanAll(judge, 'torc', ...option);
      const redis = [...new Set(await scanAll(judge, 'redis', ...option))];
      assert.deepEqual(torc, redis, `SCAN 0 ${option.join(' ')}`);
    }
    for (const command of [
      ['SCAN', 'x'],
      ['SCAN', '99999999999999999999999'],
      ['SCAN', '0', 'COUNT', '0'],
      ['SCAN', '0', 'COUNT', '-1'],
      ['SCAN', '0', 'COUNT', 'x'],
      ['SCAN', '0', 'COUNT'],
      ['SCAN', '0', 'FOO', 'x'],
      ['SCAN'],
      ['KEYS', '*'],
      ['KEYS', 'key:1?'],
      ['DBSIZE'],
      ['RANDOMKEY'],
      ['FLUSHDB', 'FOO'],
      ['FLUSHALL', 'SYNC', 'x'],
      ['FLUSHDB', 'ASYNC'],
      ['DBSIZE'],
      ['FLUSHALL', 'SYNC'],
    ])
      await judge.same(...command);
    judge.noted('scan');
    judge.noted('randomkey');
    await judge.same('MSET', 'one', '1', 'two', '2');
    const [some] = (await judge.pair.torc.send([['RANDOMKEY']])) as [ReplyTree];
    assert.ok(['one', 'two'].includes(some.text ?? ''));
    await judge.same('FLUSHALL');
  },
};
