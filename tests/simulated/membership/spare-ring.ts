/** A simulated ring for the tests of spares. */
import assert from 'node:assert/strict';
import { LWW_DB, nodesInDc, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { flushAndCompactAllMembers, convergenceProblems } from '@torc/sim/cluster/convergence';

export const KEYS: readonly string[] = Array.from({ length: 24 }, (_, n) => `key-${n}`);
export const WAIT_MS = 3000;

/** A ring in one rack, with the expected value of each key according to the replies to its writes. */
export class Ring {
  readonly cluster: SimRing;
  readonly #values = new Map<string, (string | undefined)[]>();
  #writes = 0;

  private constructor(cluster: SimRing) {
    this.cluster = cluster;
  }

  static async start(seed: number | string, nodes: number, spareAfterMs: number = WAIT_MS): Promise<Ring> {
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

/** Deletes keys while a spare holds a member's replicas, and asserts that they stay deleted when the member returns. */
export async function checkNoResurrection(how: 'killed' | 'cut off' | 'restored from an old copy'): Promise<void> {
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
}
