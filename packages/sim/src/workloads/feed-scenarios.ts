/** One scripted schedule for each rule of the change feed on a ring. Each scenario judges only replies. */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { SimMember } from '../cluster/sim-member.ts';
import { TransactionRing, UNSHARDED_DB } from './transaction-ring.ts';

const FAILOVER_MS = 3000;
const LAYOUT_CHANGE_MS = 30_000;
const STRICT = 'TORC.LEVEL READ strict WRITE strict';

export type FeedScenarioName =
  | 'a leader is cut off'
  | 'a leader dies after its reply'
  | 'a deposed leader lacks the cursor'
  | 'a hint and a flush'
  | 'the layout changes twice'
  | 'the feed is restarted'
  | 'a reader is idle';

/** Follows the feed of one database. */
class Reader {
  cursor = '';
  readonly #ring: TransactionRing;
  readonly #select: string;

  constructor(ring: TransactionRing, db: number) {
    this.#ring = ring;
    this.#select = `SELECT ${db}`;
  }

  ask(at: SimMember, ...commands: readonly string[]): Promise<string> {
    return this.#ring.ask(at, this.#select, STRICT, ...commands);
  }

  async start(keepSeconds = 3600): Promise<this> {
    const { bystander } = this.#ring;
    this.#ring.expect('START', await this.ask(bystander, `TORC.FEED START KEEP ${keepSeconds}`), 'OK');
    this.cursor = await this.ask(bystander, 'TORC.FEED CURSOR');
    return this;
  }

  /** Returns the events and keys in alphabetical order, or the code of an error. */
  async read(at: SimMember = this.#ring.bystander): Promise<string> {
    const [first = '', , ...words] = (await this.ask(at, `TORC.FEED READ ${this.cursor}`)).trim().split(' ');
    if (/^(-?[A-Z]+|no)$/.test(first)) return first.replace('-', '');
    this.cursor = first;
    return words.sort().join(' ');
  }
}

const FEED_SCENARIOS: Readonly<Record<FeedScenarioName, (ring: TransactionRing) => Promise<void>>> = {
  async 'a leader is cut off'(ring) {
    const { world } = ring;
    const reader = await new Reader(ring, UNSHARDED_DB).start();
    const [leader, follower] = world.replicasOf({ db: UNSHARDED_DB, key: 'k' }) as [SimMember, SimMember];
    const cut = world.network.isolate([leader.host]);
    await ring.begin(leader, `SELECT ${UNSHARDED_DB}`, STRICT, 'SET uncommitted v');
    await reader.read(leader);
    leader.crash('process');
    world.network.reset([leader.host]);
    await world.pass(FAILOVER_MS);
    cut.heal();
    await reader.ask(follower, 'SET committed v');
    ring.expect('the changes', await reader.read(follower), 'committed write');
  },

  async 'a leader dies after its reply'(ring) {
    const reader = await new Reader(ring, 0).start();
    await reader.ask(ring.bystander, `SET ${ring.keys.x} v`);
    ring.leaderOf(ring.keys.x).crash('process');
    await ring.world.pass(FAILOVER_MS);
    ring.expect('the changes', await reader.read(), `write ${ring.keys.x}`);
  },

  async 'a deposed leader lacks the cursor'(ring) {
    const { world } = ring;
    const reader = await new Reader(ring, UNSHARDED_DB).start();
    const [leader, follower] = world.replicasOf({ db: UNSHARDED_DB, key: 'k' }) as [SimMember, SimMember];
    const { router } = leader.running;
    // The old leader has not noticed the cut yet.
    router.routes.to = () => leader.actor;
    world.network.isolate([leader.host]);
    while ((await reader.ask(follower, 'SET k v')) !== 'OK') await world.pass(FAILOVER_MS);
    ring.expect('the changes', await reader.read(follower), 'k write');
    ring.expect('the reply of the old leader', await reader.read(leader), 'UNAVAILABLE');
  },

  async 'a hint and a flush'(ring) {
    const reader = await new Reader(ring, 0).start();
    await ring.writeHint(ring.keys.x, 'v');
    await ring.world.pass(100);
    ring.expect('the changes', await reader.read(), `write ${ring.keys.x}`);
    await reader.ask(ring.bystander, `MSET ${Array.from({ length: 1100 }, (_, n) => `{k}${n} v`).join(' ')}`);
    while ((await reader.read()).endsWith('{k}999'));
    await reader.ask(ring.bystander, 'FLUSHDB');
    ring.expect('the changes of a flush', await reader.read(), 'all null');
  },

  async 'the layout changes twice'(ring) {
    const reader = await new Reader(ring, UNSHARDED_DB).start();
    const keys = Object.values(ring.keys).sort();
    for (const layout of ['sharded', 'unsharded']) {
      await reader.ask(ring.bystander, `TORC.DB LAYOUT ${UNSHARDED_DB} ${layout}`);
      await ring.world.pass(LAYOUT_CHANGE_MS);
      if (layout === 'sharded') await reader.ask(ring.bystander, ...keys.map((key) => `SET ${key} v`));
    }
    ring.expect('the changes', await reader.read(), `write write write ${keys.join(' ')}`);
  },

  async 'the feed is restarted'(ring) {
    const reader = await new Reader(ring, 0).start();
    await reader.ask(ring.bystander, 'TORC.FEED STOP', 'SET missed v');
    ring.expect('the reply while it is stopped', await reader.read(), 'NOFEED');
    await reader.ask(ring.bystander, 'TORC.FEED START');
    ring.expect('the reply after the restart', await reader.read(), 'RESYNC');
  },

  async 'a reader is idle'(ring) {
    const [reader, late] = [await new Reader(ring, 0).start(2), await new Reader(ring, 0).start(2)];
    await reader.ask(ring.bystander, 'SET a v');
    await reader.read();
    await ring.world.pass(10_000);
    await reader.ask(ring.bystander, 'SET a w');
    ring.expect('the changes', await reader.read(), 'a write');
    ring.expect('the reply to an overtaken reader', await late.read(), 'RESYNC');
  },
};

export async function runFeedScenario(
  name: FeedScenarioName,
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const ring = await new TransactionRing(seed, planted).start();
  await FEED_SCENARIOS[name](ring);
  return ring.violations;
}
