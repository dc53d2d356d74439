/**
 * Runs random kills, restarts and network cuts on a simulated ring. After each burst of faults has settled:
 *
 * 1. A node without a majority reports the master as down.
 * 2. All nodes with a majority name the same master, which has a majority too.
 * 3. Each node's events form a chain that ends at the master that it names.
 * 4. The master has not changed if the same majority could reach it throughout. The exception is a master that must
 *    forward every command, which yields to a member with a replica.
 *
 * A majority is counted by members, or by replicas once a failure has made the ring do so
 * (`docs/internals/majorities.md`).
 */
import assert from 'node:assert/strict';
import { memberOf, type Topology } from '@torc/cluster/topology/topology';
import { SimRandom } from '@torc/sim/random';
import { SimRing } from '@torc/testkit/sim-ring';
import { ONE_PARTITION, SHARDED } from '../../support/sharded-ring.ts';

const NAMES: readonly string[] = ['n1', 'n2', 'n3', 'n4', 'n5'];
const BURSTS = 12;
/** Long enough for a stalled connection to recover or be replaced. */
const SETTLE_MS = 20_000;

export async function checkAgreement(seed: number): Promise<void> {
  const names = NAMES.slice(0, 3 + (seed % 3));
  const hasOnePartition = seed % 2 === 0;
  const ring = await SimRing.start({
    ...(hasOnePartition ? ONE_PARTITION : { ...SHARDED, partitionBits: 1 }),
    nodes: names.length,
  });
  // A new ring first moves replicas, which may change the master.
  await ring.world.pass(SETTLE_MS);
  await new FaultRun(ring, names, hasOnePartition, seed).run();
}

class FaultRun {
  readonly #ring: SimRing;
  readonly #names: readonly string[];
  readonly #hasOnePartition: boolean;
  readonly #random: SimRandom;
  readonly #history: string[];
  /** For each running node, the old and the new master of its events since the last check. */
  readonly #switches = new Map<string, (readonly [from: string, to: string])[]>();
  /** The master that each node has last named or announced. */
  readonly #named = new Map<string, string>();
  readonly #cuts = new Set<string>();

  constructor(ring: SimRing, names: readonly string[], hasOnePartition: boolean, seed: number) {
    this.#ring = ring;
    this.#names = names;
    this.#hasOnePartition = hasOnePartition;
    this.#random = new SimRandom(seed);
    this.#history = [`seed ${seed}`];
  }

  async run(): Promise<void> {
    for (const name of this.#names) await this.#subscribe(name);
    let master = await this.#check();
    for (let burst = 0; burst < BURSTS; burst += 1) {
      let supporters = this.#neighboursOf(master);
      const before = this.#ring.world.topology;
      for (let left = this.#random.below(3); left >= 0; left -= 1) {
        await this.#fault(master);
        const reached = this.#neighboursOf(master);
        supporters = supporters.filter((name) => reached.includes(name));
        await this.#ring.world.pass(this.#random.pick([1, 3, 50, 1000, 1200]));
      }
      await this.#ring.world.pass(SETTLE_MS);
      if (isMajority(supporters, before) && isMajority(supporters, this.#ring.world.topology)) {
        const others = [...this.#switches.values()].flat().map(([, to]) => to);
        for (const to of others) {
          const isFitter = this.#mustForward(master) && !this.#mustForward(to);
          this.#require(to === master || isFitter, `${to} has replaced the healthy master ${master}`);
        }
      }
      master = await this.#check();
    }
  }

  async #fault(master: string | undefined): Promise<void> {
    const [ring, random] = [this.#ring, this.#random];
    const stopped = this.#names.filter((one) => !this.#switches.has(one));
    const target = master !== undefined && random.chance(0.4) ? master : random.pick(this.#names);
    const name = stopped.length > 0 && random.chance(0.5) ? random.pick(stopped) : target;
    const kind = stopped.includes(name) ? 'start' : random.pick(['kill', 'stop', 'cut', 'isolate', 'heal', 'heal']);
    this.#history.push(`${kind} ${name}`);
    if (kind === 'start') {
      await ring.startNode(name);
      await this.#subscribe(name);
    } else if (kind === 'kill' || kind === 'stop') {
      if (kind === 'kill') ring.sim(name).crash('process');
      else await ring.stopNode(name);
      this.#switches.delete(name);
      this.#named.delete(name);
    } else if (kind === 'heal') {
      ring.world.network.heal();
      this.#cuts.clear();
    } else {
      const others = this.#names.filter((one) => one !== name && (kind === 'isolate' || random.chance(0.5)));
      ring.world.network.cut([name], others, random.pick(['stall', 'refuse'] as const));
      for (const other of others) this.#cuts.add(`${name} ${other}`).add(`${other} ${name}`);
    }
  }

  async #subscribe(name: string): Promise<void> {
    this.#switches.set(name, []);
    await this.#ring.pipeline(name, (push) => {
      const [, from = '', , to = ''] = String((push as string[])[2]).split(' ');
      this.#switches.get(name)?.push([from, to]);
    })('SUBSCRIBE +switch-master');
  }

  /** Returns the master, if any node has a majority. */
  async #check(): Promise<string | undefined> {
    let agreed: string | undefined;
    for (const [name, switches] of this.#switches) {
      const [fields] = (await this.#ring.pipeline(name)('SENTINEL master mymaster')) as [string[]];
      const [master, isHealthy] = [fields[3] as string, fields[9] === 'master'];
      for (const [from, to] of switches.splice(0)) {
        this.#require(from === (this.#named.get(name) ?? from), `${name} has not announced ${from}`);
        this.#named.set(name, to);
      }
      this.#require(master === (this.#named.get(name) ?? master), `${name} has not announced ${master}`);
      const reached = this.#reachedBy(name);
      const hasMajority = this.#hasMajority(name);
      this.#require(isHealthy === (hasMajority && reached.includes(master)), `${name} calls ${master} ${fields[9]}`);
      if (!hasMajority) continue;
      this.#named.set(name, master);
      agreed ??= master;
      this.#require(master === agreed, `${name} names ${master} instead of ${agreed}`);
      this.#require(this.#hasMajority(master), `the master ${master} has no majority`);
    }
    this.#history.push(`master ${agreed}`);
    return agreed;
  }

  /** The running nodes that a node reaches directly or through relays. */
  #reachedBy(name: string): string[] {
    const reached = new Set(this.#neighboursOf(name));
    for (const relay of reached) for (const other of this.#neighboursOf(relay)) reached.add(other);
    return [...reached];
  }

  #neighboursOf(name: string | undefined): string[] {
    if (name === undefined || !this.#switches.has(name)) return [];
    return [...this.#switches.keys()].filter((other) => !this.#cuts.has(`${name} ${other}`));
  }

  #mustForward(name: string | undefined): boolean {
    return this.#hasOnePartition && !this.#ring.replicas('any key', 0).some((replica) => replica === name);
  }

  #hasMajority(name: string): boolean {
    return this.#switches.has(name) && isMajority(this.#reachedBy(name), this.#ring.node(name).ring.topology);
  }

  #require(holds: boolean, problem: string): void {
    assert.ok(holds, `${problem}, after: ${this.#history.join(', ')}`);
  }
}

function isMajority(names: readonly string[], topology: Topology): boolean {
  const replicas = topology.classes.flatMap(({ placements }) => placements.flatMap((one) => one.replicas));
  const votes = replicas.filter(({ counted }) => counted);
  return 2 * votes.filter(({ actor }) => names.includes(memberOf(topology, actor)?.id ?? '')).length > votes.length;
}
