/** Tests spares under load, with crashes at each step of a move, and in the cases in which they must not act. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';
import { checkNoResurrection, KEYS, Ring, WAIT_MS } from './spare-ring.ts';

describe('a spare member', () => {
  it('takes over and returns replicas without failing a strict write', async () => {
    const ring = await Ring.start('load', 5);
    const { cluster } = ring;
    const writeWhile = async (goesOn: () => boolean): Promise<void> => {
      for (let n = 0; goesOn(); n += 1) {
        assert.ok(n < 3000 && (await ring.write(`a${1 + (n % 4)}`, cluster.random.pick(KEYS))), `write ${n}`);
        await cluster.world.pass(20);
      }
    };
    const before = JSON.stringify(ring.replicas);
    await cluster.world.settle(cluster.sim('a5').stop());
    await writeWhile(() => ring.replicas.some(({ id }) => id === 'a5'));
    await cluster.world.settle(cluster.sim('a5').start());
    await writeWhile(() => JSON.stringify(ring.replicas) !== before);
    await ring.healed();
  });

  for (const how of ['killed', 'cut off'] as const) {
    it(`does not resurrect a key that was deleted while a member was ${how}`, () => checkNoResurrection(how));
  }

  const STEPS = {
    added: (ring: Ring) => ring.replicas.some(({ counted }) => !counted),
    counted: (ring: Ring) => ring.replicas.some(({ of }) => of === 4) && ring.replicas.every(({ counted }) => counted),
  };
  for (const way of ['out', 'home'] as const) {
    for (const [step, isReached] of Object.entries(STEPS)) {
      it(`finishes ${way === 'out' ? 'taking over' : 'handing back'} replicas if a node loses power when a new replica is ${step === 'added' ? 'added' : 'counted in quorums'}`, async () => {
        // a1 is the leader for topology changes. Each of the other nodes sends one partition and receives another.
        for (const victim of way === 'out' ? ['a1', 'a2', 'a3', 'a4'] : ['a1', 'a2', 'a3', 'a5']) {
          const ring = await Ring.start(`${way} ${step} ${victim}`, 5);
          const { cluster } = ring;
          cluster.sim('a5').crash('dropped');
          if (way === 'home') await ring.replaced('a5').then(() => cluster.world.settle(cluster.sim('a5').start()));
          await cluster.world.until(() => isReached(ring));
          cluster.sim(victim).crash('dropped');
          for (const key of KEYS.slice(0, 3)) await ring.write(victim === 'a2' ? 'a3' : 'a2', key, key === KEYS[0]);
          await cluster.world.settle(cluster.sim(victim).start());
          if (way === 'out') await ring.replaced('a5').then(() => cluster.world.settle(cluster.sim('a5').start()));
          await ring.healed();
        }
      });
    }
  }

  it('takes over no replica when spares are disabled, or when two of five members are isolated', async () => {
    for (const [spareAfterMs, ids] of [
      [Number.POSITIVE_INFINITY, ['a5']],
      [WAIT_MS, ['a4', 'a5']],
      [WAIT_MS, ['a1', 'a2']],
    ] as const) {
      const ring = await Ring.start('none', 5, spareAfterMs);
      const cut = ring.cluster.cutOff(...ids);
      await ring.cluster.world.pass(20_000);
      cut.heal();
      await ring.healed();
      assert.equal(ring.cluster.probe.counts.get('moves: add'), undefined, ids.join());
    }
  });

  it('takes over no replica of a member that has never started', async () => {
    const members = nodesInDc('a', 4).map((member) => ({ ...member, rack: 'r' }));
    const cluster = await SimRing.start({
      ...TINY_SHARDED,
      seed: 'early',
      members,
      partitionBits: 2,
      spareAfterMs: WAIT_MS,
      // A real ring is founded with these formats, and allows moves only once it has seen every member.
      formats: 'oldest',
      absent: ['a4'],
    });
    await cluster.world.pass(20_000);
    assert.equal(cluster.probe.counts.get('moves: add'), undefined);
  });
});
