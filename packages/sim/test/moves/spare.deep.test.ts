/** Tests spares that take over the replicas of an absent member, and later return them. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { moveStatus } from '@torc/node/status/move-status';
import { LWW_DB, nodesInDc, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { flushAndCompactAllMembers, convergenceProblems } from '../../src/cluster/convergence.ts';

const KEYS = Array.from({ length: 24 }, (_, n) => `key-${n}`);
const WAIT_MS = 3000;

/** A ring in one rack, with the expected value of each key according to the replies to its writes. */
class Ring {
  readonly cluster: SimRing;
  readonly #values = new Map<string, (string | undefined)[]>();
  #writes = 0;

  private constructor(cluster: SimRing) {
    this.cluster = cluster;
  }

  static async start(seed: number | string, nodes: number, spareAfterMs = WAIT_MS): Promise<Ring> {
    const members = nodesInDc('a', nodes).map((member) => ({ ...member, rack: 'r' }));
    const hintPolicy = { tombstoneGraceMs: 0 };
    const ring = new Ring(
      await SimRing.start({ ...TINY_SHARDED, seed, members, partitionBits: 2, spareAfterMs, hintPolicy }),
    );
    await ring.cluster.world.pass(2000);
    for (const key of KEYS) assert.ok(await ring.write('a1', key));
    return ring;
  }

  get replicas(): readonly { readonly id: string; readonly counted: boolean; readonly of: number }[] {
    const { classes, members } = this.cluster.world.topology;
    return (classes[0]?.placements ?? []).flatMap(({ replicas }) =>
      replicas.map(({ actor, counted }) => ({ id: members[actor - 1]?.id ?? '', counted, of: replicas.length })),
    );
  }

  /** Writes or deletes a key, and returns whether the request was acknowledged. */
  async write(at: string, key: string, deletes = false): Promise<boolean> {
    this.#writes += 1;
    const value = deletes ? undefined : `v${this.#writes}`;
    const isApplied = (await this.cluster.write(at, key, value, 'strict')).outcome === 'applied';
    this.#values.set(key, [value, ...(isApplied ? [] : (this.#values.get(key) ?? []))]);
    return isApplied;
  }

  async replaced(id: string, withinMs?: number): Promise<void> {
    await this.cluster.world.until(() => this.replicas.every((replica) => replica.id !== id && replica.of === 3), {
      withinMs,
    });
  }

  /**
   * Waits until all replicas are equal and back on their original nodes. Asserts that no key is left on another node,
   * and that each key has its latest value.
   */
  async healed(): Promise<void> {
    const { cluster } = this;
    const keys = KEYS.map((key) => ({ db: LWW_DB, key }));
    for (let n = 0; n < 120 && convergenceProblems(cluster.world, keys).length > 0; n += 1)
      await cluster.world.pass(500);
    assert.deepEqual(convergenceProblems(cluster.world, keys), []);
    await this.check('a1');
  }

  async check(at: string): Promise<void> {
    for (const [key, values] of this.#values) {
      const [value] = valuesOf(await this.cluster.read(at, key, 'strict'));
      assert.ok(values.includes(value), `${key} is ${value}, and not ${values.join(' or ')}`);
    }
  }
}

describe('a spare member', () => {
  it("takes over a dead node's replicas after a minute, and hands them back when the node returns", async () => {
    const ring = await Ring.start('minute', 4, 60_000);
    const { cluster } = ring;
    const before = ring.replicas;
    cluster.sim('a4').crash('dropped');
    await cluster.world.pass(59_000);
    assert.deepEqual(ring.replicas, before);
    await ring.replaced('a4', 15_000);
    const { displaced, spares } = moveStatus(cluster.node('a1'));
    assert.deepEqual([displaced, spares], [{ a4: 3 }, { a1: 1, a2: 1, a3: 1 }]);
    await cluster.world.pass(1000);
    cluster.sim('a3').crash('dropped');
    for (const key of KEYS) assert.ok(await ring.write('a2', key), key);
    await ring.check('a1');
    await cluster.world.settle(Promise.all([cluster.sim('a3').start(), cluster.sim('a4').start()]));
    await cluster.world.pass(25_000);
    assert.ok(ring.replicas.every(({ id }) => id !== 'a4'));
    assert.ok(KEYS.every((key) => cluster.storedValues('a4', key).length === 0));
    await ring.healed();
    assert.deepEqual(ring.replicas, before);
    const counts = cluster.world.members.map(({ running }) => running.node.engine.valueCount(LWW_DB));
    assert.equal(
      counts.reduce((sum, count) => sum + count),
      3 * KEYS.length,
    );
  });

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

  for (const how of ['killed', 'cut off', 'restored from an old copy'] as const) {
    it(`does not resurrect a key that was deleted while a member was ${how}`, async () => {
      const ring = await Ring.start(how, 4);
      const { cluster } = ring;
      const away = cluster.sim('a4');
      const image = away.copyDisk();
      away.crash('process');
      await cluster.world.settle(away.start());
      await ring.healed();
      const cut = cluster.cutOff('a4');
      if (how !== 'cut off') away.crash('dropped');
      await ring.replaced('a4');
      for (const key of KEYS.slice(0, 12)) assert.ok(await ring.write('a2', key, true));
      cut.heal();
      await cluster.world.settle(away.start());
      await ring.healed();
      await cluster.world.pass(10_000);
      await flushAndCompactAllMembers(cluster.world);
      if (how === 'restored from an old copy') away.restoreDisk(image);
      await cluster.world.settle(away.start());
      await ring.healed();
      for (const { id } of cluster.world.members)
        assert.deepEqual(
          KEYS.slice(0, 12).flatMap((key) => cluster.storedValues(id, key)),
          [],
        );
    });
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
      absent: ['a4'],
    });
    await cluster.world.pass(20_000);
    assert.equal(cluster.probe.counts.get('moves: add'), undefined);
  });
});
