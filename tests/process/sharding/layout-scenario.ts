/**
 * The life cycle of database 0 in real processes: it is filled on three nodes, sharded and spread when two nodes are
 * added, and unsharded again. Each step runs under checked load, and beside long-lived clients.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MembershipChangeStatus, DatabaseStatus } from '@torc/server/status';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { ReadVerifyingWorkload } from '@torc/testkit/load/read-verifying-workload';
import { TorcRing, fetchTorcProcessStatus } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { LongLivedClients } from '../membership/long-lived-clients.ts';

const VALUE_BYTES = 2048;
const KEYS_PER_MSET = 64;
const WRITERS = 4;
const VALUES_READ_BACK = 1024;

export interface ScenarioOptions {
  readonly sizeMib: number;
  /** Flags for the founders. */
  readonly flags?: readonly string[];
  /** Whether n1, which requests and drives each step, is killed while replicas are moving. */
  readonly kills: boolean;
  report(step: StepReport): void;
}

export interface StepReport {
  readonly name: string;
  readonly seconds: number;
  readonly requests: number;
  readonly slowestMs: number;
  /** Counts of the requests that failed and were retried, by error message. */
  readonly retried: Readonly<Record<string, number>>;
}

export async function growAndUnshard(options: ScenarioOptions): Promise<void> {
  await using ring = await TorcRing.start({ flags: options.flags ?? [] });
  const scenario = new Scenario(ring, options);
  await scenario.fill();

  await scenario.step('add two nodes', () => scenario.addNodes());
  const even = (scenario.keys * 3) / 5;
  const spread = await scenario.keyCounts();
  assert.ok(
    spread.every((count) => Math.abs(count / even - 1) < 0.1),
    `the nodes have ${spread.join(', ')} keys`,
  );

  await scenario.step('unshard', () => scenario.unshard());
  const gathered = (await scenario.keyCounts()).toSorted((a, b) => a - b);
  assert.deepEqual(gathered, [0, 0, scenario.keys, scenario.keys, scenario.keys]);
  await ring.run('torc verify');
}

class Scenario {
  readonly keys: number;
  readonly #ring: TorcRing;
  readonly #options: ScenarioOptions;
  readonly #timeoutMs: number;

  constructor(ring: TorcRing, options: ScenarioOptions) {
    this.keys = (options.sizeMib * 2 ** 20) / VALUE_BYTES;
    this.#ring = ring;
    this.#options = options;
    this.#timeoutMs = 240_000 + 500 * options.sizeMib;
  }

  async fill(): Promise<void> {
    const write = async (writer: number): Promise<void> => {
      using client = await this.#connect();
      for (let key = writer * KEYS_PER_MSET; key < this.keys; key += WRITERS * KEYS_PER_MSET) {
        const pairs = Array.from({ length: KEYS_PER_MSET }, (_, n) => [`bulk:${key + n}`, bulkValue(key + n)]);
        await until(
          'MSET succeeds',
          this.#timeoutMs,
          async () => (await client.command('MSET', ...pairs.flat())) === 'OK',
        );
      }
    };
    await Promise.all(Array.from({ length: WRITERS }, (_, writer) => write(writer)));
  }

  async step(name: string, work: () => Promise<void>): Promise<void> {
    const ring = this.#ring;
    using clients = await LongLivedClients.connect(ring.node('n2').port);
    const load = new ReadVerifyingWorkload({ ports: () => ring.servingPorts, clients: 4, thinkMs: 5, valueBytes: 100 });
    try {
      await work();
    } finally {
      await load.stop();
    }
    this.#options.report({
      name,
      seconds: load.seconds.length,
      requests: load.requests,
      slowestMs: Math.round(load.seconds.flat().reduce((max, ms) => Math.max(max, ms), 0)),
      retried: Object.fromEntries(load.retried),
    });
    await load.check();
    assert.deepEqual(load.violations, []);
    await clients.check();

    using client = await this.#connect();
    for (let key = 0; key < this.keys; key += this.keys / VALUES_READ_BACK) {
      assert.deepEqual(await client.command('GET', `bulk:${key}`), bulkValue(key));
    }
    // The next load expects its keys to be absent.
    for (const key of load.keyNames) await client.command('DEL', key);
    await ring.waitForKeyCount(this.keys);
  }

  async addNodes(): Promise<void> {
    const ring = this.#ring;
    for (const name of ['n4', 'n5']) {
      const node = await ring.standby(name);
      ring.forget(node);
      await ring.run(`torc add 127.0.0.1:${node.port} --sharded 0 --yes --no-wait`);
      await node.ready();
      ring.nodes = [...ring.nodes, node];
    }
    const replicasLeft = async (): Promise<number> =>
      (await this.#ask<MembershipChangeStatus[]>('TORC.MOVES')).reduce((sum, change) => sum + change.replicasLeft, 0);
    if (this.#options.kills) await this.#killAfterProgress(replicasLeft);
    await until('both nodes are added', this.#timeoutMs, async () =>
      (await this.#ask<MembershipChangeStatus[]>('TORC.MOVES')).every(({ state }) => state === 'done'),
    );
    await this.#waitForLayout('sharded');
  }

  async unshard(): Promise<void> {
    await this.#ring.run('torc db unshard 0 --no-wait');
    if (this.#options.kills) await this.#killAfterProgress(() => this.#partitionsLeft());
    await this.#waitForLayout('unsharded');
  }

  async keyCounts(): Promise<number[]> {
    const statuses = await Promise.all(this.#ring.nodes.map(fetchTorcProcessStatus));
    return statuses.map(({ engine }) => engine.keys);
  }

  /**
   * Kills n1 once the work that is `left` has changed, and restarts it when the others have noticed. A step takes
   * several seconds on any machine, because replicas move in rounds of sixteen.
   */
  async #killAfterProgress(left: () => Promise<number>): Promise<void> {
    const first = await left();
    assert.ok(first > 0, 'the step is unfinished before the kill');
    await until('a replica has moved', this.#timeoutMs, async () => (await left()) !== first);
    const n1 = this.#ring.node('n1');
    await n1.kill();
    assert.ok((await left()) > 0, 'the step is unfinished after the kill');
    await until('n1 is reported as down', this.#timeoutMs, async () =>
      /^ *n1 .*\bdown\b/m.test((await this.#ring.place.sh('torc status', this.#ring.node('n2').port)).text),
    );
    await n1.restart();
  }

  async #partitionsLeft(): Promise<number> {
    const { change } = await this.#database();
    return change === undefined ? 0 : change.partitions - change.placed;
  }

  async #waitForLayout(layout: string): Promise<void> {
    await until(`database 0 is ${layout}`, this.#timeoutMs, async () => {
      const database = await this.#database();
      return database.layout === layout && database.change === undefined;
    });
  }

  async #database(): Promise<DatabaseStatus> {
    return (await this.#ask<DatabaseStatus[]>('TORC.DB', 'LIST'))[0] as DatabaseStatus;
  }

  /** Pauses first, because it is used for polling, and each of these commands surveys all members. */
  async #ask<T>(...words: string[]): Promise<T> {
    await sleep(200);
    using client = await this.#connect();
    return JSON.parse(replyToText(await client.command(...words))) as T;
  }

  #connect(): Promise<RawRespClient> {
    return RawRespClient.connect(this.#ring.node('n2').port);
  }
}

/** An incompressible value that depends only on the key's number. */
function bulkValue(key: number): Buffer {
  return createHash('shake256', { outputLength: VALUE_BYTES }).update(String(key)).digest();
}
