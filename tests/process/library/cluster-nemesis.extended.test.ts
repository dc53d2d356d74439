/**
 * Tests the in-process cluster under network partitions, kills and stops. Calls at level `strict` must be linearizable,
 * and so must the `sloppy` reads whose result claims to be. TORC_SEED=N reproduces the faults.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { SimRandom } from '@torc/sim/random';
import { cluster, TorcError, type Cluster, type ClusterNode, type Level } from 'torc';
import { getSetDelCommandMix } from '@torc/testkit/nemesis/command-mixes';
import { checkLinearizability, LinearizabilityLoad } from '@torc/testkit/nemesis/linearizability-load';
import { KeyPairLinearizabilityHistory, type TransactionClient } from '@torc/testkit/nemesis/slot-history';
import type { ModelReplyValue, ModelCommandArgs } from '@torc/testkit/nemesis/string-model';
import { SEED } from '@torc/testkit/seed';
import { until } from '@torc/testkit/until';

const LIMIT_MS = 60_000;
const REJECTED: ReadonlySet<string> = new Set(['unavailable', 'timed-out', 'closed']);

function callerAt({ name, store }: ClusterNode, level: Level): TransactionClient {
  const run = async ([command, key = '', value = '']: ModelCommandArgs): Promise<ModelReplyValue> => {
    if (command === 'GET') {
      const { values, met } = await store.read(key, { level });
      if (level === 'sloppy' && met === 'eventual') throw new TorcError('unavailable', 'served without a leader');
      return values[0]?.toString() ?? null;
    }
    if (command === 'DEL') return Number(await store.delete(key, { level }));
    await store.put(key, value, { level });
    return 'OK';
  };
  return {
    via: `${name} ${level}`,
    async call([words = []]) {
      try {
        return { kind: 'answered', results: [await run(words)] };
      } catch (error) {
        const code = error instanceof TorcError ? error.code : '';
        if (code === 'unknown') return { kind: 'unknown', code };
        return REJECTED.has(code) ? { kind: 'rejected', code: String(error) } : { kind: 'wrong', text: String(error) };
      }
    },
  };
}

type Fault = (ring: Cluster, victim: ClusterNode, others: readonly ClusterNode[]) => Promise<void> | void;

const FAULTS: Readonly<Record<string, Fault>> = {
  'one node cut off': (ring, victim, others) => ring.cut([victim], others),
  'a kill': (_ring, victim) => victim.kill(),
  'one link cut': (ring, victim, others) => ring.cut([victim], others.slice(0, 1)),
  'a planned stop': (_ring, victim) => victim.stop(),
  'two nodes cut off': (ring, victim, others) => ring.cut([victim, ...others.slice(0, 1)], others.slice(1)),
  'a kill behind a cut': async (ring, victim, others) => {
    ring.cut([victim], others);
    await sleep(50);
    await victim.kill();
  },
  'every link cut': (ring) => {
    for (const [n, node] of ring.nodes.entries()) ring.cut([node], ring.nodes.slice(n + 1));
  },
};

for (const nodes of [3, 5]) {
  test(`${nodes} nodes stay linearizable under network partitions, kills and stops`, async (t) => {
    t.diagnostic(`TORC_SEED=${SEED}`);
    const random = new SimRandom(`${SEED} ${nodes}`);
    const ring = await cluster({ nodes });
    const load = new LinearizabilityLoad();
    t.after(() => load.finish().then(() => ring.close()));
    for (let n = 0; n < 15; n += 1) {
      load.add(callerAt(ring.node(1 + (n % nodes)), 'strict'), getSetDelCommandMix, random.fork(`client ${n}`), 10);
    }
    for (const node of ring.nodes) {
      load.add(callerAt(node, 'sloppy'), ([key]) => [[['GET', key]]], random.fork(`reader ${node.name}`), 10);
    }
    for (const [name, fault] of [...Object.entries(FAULTS), ...Object.entries(FAULTS)]) {
      const victim = ring.node(1 + random.below(nodes));
      await fault(
        ring,
        victim,
        ring.nodes.filter((node) => node !== victim),
      );
      await sleep(100 + random.below(1500));
      ring.mend();
      if (victim.state !== 'up') await victim.start();
      const enough = load.answeredCalls + 200;
      await until(`calls are answered after ${name}`, LIMIT_MS, () => load.answeredCalls >= enough);
    }
    await load.finish();
    const disorders = await checkLinearizability(load.histories, callerAt(ring.node(1), 'strict'));
    t.diagnostic(`${load.answeredCalls} calls answered, ${load.unknown} unknown, ${load.histories.length} histories`);
    const lines = [`TORC_SEED=${SEED}`, ...disorders.map(({ text }) => text), ...(disorders[0]?.evidence ?? [])];
    assert.equal(disorders.length, 0, lines.join('\n'));
  });
}

test('the linearizability checker detects a stale read at consistency level ONE on a partitioned node', async (t) => {
  const ring = await cluster({ nodes: 3 });
  t.after(() => ring.close());
  const history = new KeyPairLinearizabilityHistory('stale');
  const answered = (number: number, level: Level, ...words: ModelCommandArgs): Promise<true> =>
    until(words.join(' '), LIMIT_MS, async () => {
      const { kind } = await history.call(callerAt(ring.node(number), level), [words]);
      return kind === 'answered';
    });
  await until('every node is a replica in use', LIMIT_MS, () =>
    ring.store.put(history.keys[1], 'v', { level: 'all' }).catch(() => undefined),
  );
  ring.cut([ring.node(1)], ring.nodes.slice(1));
  await answered(2, 'strict', 'SET', history.keys[0], 'new');
  assert.equal(history.judge(), undefined);
  await answered(1, 'one', 'GET', history.keys[0]);
  assert.match(history.judge()?.text ?? '', /no order explains .* n1 one: GET \S+ -> \[null\]/);
});
