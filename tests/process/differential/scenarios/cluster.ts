/** Compares the CLUSTER subcommands with a single-node Redis Cluster. */
import assert from 'node:assert/strict';
import { formatReplyAsOneLine, formatReplyElementTypes } from '@torc/testkit/clients/reply-tree';
import { ReplyComparer, type Scenario } from '../scenario.ts';

/** Against a Redis of one node with `cluster-enabled yes`, which has all slots. */
export const CLUSTER_SCENARIO: Scenario = {
  name: 'CLUSTER subcommands on a single node',
  async run(context) {
    using judge = await ReplyComparer.open(context);
    for (const key of ['a', '{t}1', '', 'foo{bar}{zap}', '{}x', 'k\0\xff']) {
      await judge.same('CLUSTER', 'KEYSLOT', Buffer.from(key, 'latin1'));
    }
    await judge.same('MSET', '{t}1', '1', '{t}2', '2', '{t}3', '3');
    const { torc: slot } = await judge.same('CLUSTER', 'KEYSLOT', '{t}');
    await judge.same('CLUSTER', 'COUNTKEYSINSLOT', slot.text ?? '');
    for (const count of ['0', '100', '-1', 'x']) {
      const { torc, redis } = await judge.both('CLUSTER', 'GETKEYSINSLOT', slot.text ?? '', count);
      assert.deepEqual(torc.parts.map(formatReplyAsOneLine).sort(), redis.parts.map(formatReplyAsOneLine).sort());
      assert.equal(
        torc.kind === '-' ? formatReplyAsOneLine(torc) : '',
        redis.kind === '-' ? formatReplyAsOneLine(redis) : '',
      );
    }
    for (const command of [
      ['CLUSTER', 'COUNTKEYSINSLOT', '16384'],
      ['CLUSTER', 'COUNTKEYSINSLOT', 'x'],
      ['CLUSTER', 'GETKEYSINSLOT', '-1', '1'],
      ['CLUSTER', 'NOPE'],
      ['CLUSTER'],
      ['CLUSTER', 'HELP'],
    ])
      await judge.same(...command);
    await judge.same('ASKING');
    await judge.same('READONLY');
    await judge.same('READWRITE');
    for (const name of ['SLOTS', 'SHARDS', 'NODES', 'MYID']) {
      const { torc, redis } = await judge.both('CLUSTER', name);
      assert.equal(
        formatReplyElementTypes(torc),
        formatReplyElementTypes(redis),
        `CLUSTER ${name}: ${formatReplyAsOneLine(torc)} ${formatReplyAsOneLine(redis)}`,
      );
    }
  },
};
