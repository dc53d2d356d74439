/** Changes the replication factor of a ring of processes, under a load at `strict` that checks every reply. */
import assert from 'node:assert/strict';
import type { ReplicationStatus } from '@torc/server/status';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { ReadVerifyingWorkload } from '@torc/testkit/load/read-verifying-workload';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { fetchTorcProcessStatus, type TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

export const TIMEOUT_MS = 300_000;
const REQUESTS_PER_STAGE = 100;

export async function ask({ port }: TorcProcess, line: string): Promise<string> {
  using client = await RawRespClient.connect(port);
  return replyToText(await client.command(...line.split(' ')));
}

export class ReplicasScenario implements AsyncDisposable {
  readonly #ring: TorcRing;
  readonly #load: ReadVerifyingWorkload;
  /** A request is retried only once, so it must not go from one dying node to another. */
  #lostPorts: readonly number[] = [];

  constructor(ring: TorcRing, clients: number = 2) {
    this.#ring = ring;
    const ports = (): number[] => ring.servingPorts.filter((port) => !this.#lostPorts.includes(port));
    this.#load = new ReadVerifyingWorkload({ ports, clients, thinkMs: 30, valueBytes: 100 });
  }

  /** Waits until the load has made further requests. None so far may have failed. */
  async serves(): Promise<void> {
    const wanted = this.#load.requests + REQUESTS_PER_STAGE;
    const { violations } = this.#load;
    await until('the load is served', TIMEOUT_MS, () => this.#load.requests >= wanted || violations.length > 0);
    assert.deepEqual(violations, []);
  }

  /** Changes the factor, and kills and restarts a node once the first replicas have changed. Returns the plan. */
  async changeWithKill(count: number, victim: string): Promise<string> {
    const ring = this.#ring;
    const { text } = await ring.run(`torc replicas ${count} --yes --no-wait`);
    const status = async (): Promise<ReplicationStatus> =>
      JSON.parse(await ask(ring.node(5), 'TORC.REPLICAS')) as ReplicationStatus;
    await until('the change is under way', TIMEOUT_MS, async () => {
      const { change } = await status();
      return change !== null && change.replicasLeft < change.replicas;
    });
    await ring.node(victim).kill();
    assert.notEqual((await status()).change, null, 'the kill has interrupted the change');
    await this.serves();
    await ring.node(victim).restart();
    await until('the change is done', TIMEOUT_MS, async () => (await status()).change === null);
    const { minReplicas, maxReplicas } = await status();
    assert.deepEqual([minReplicas, maxReplicas], [count, count]);
    return text;
  }

  /** Kills the nodes together, requires the others to serve, and restarts them. */
  async survivesLossOf(...names: readonly string[]): Promise<void> {
    const lost = names.map((name) => this.#ring.node(name));
    await waitUntilReplicasCaughtUp(this.#ring.nodes);
    this.#lostPorts = lost.map(({ port }) => port);
    await Promise.all(lost.map((node) => node.kill()));
    this.#lostPorts = [];
    await this.#ring.waitForFailover();
    await this.serves();
    await Promise.all(lost.map((node) => node.restart()));
    await waitUntilReplicasCaughtUp(this.#ring.nodes);
  }

  /** Ends the load, reads every key, and waits until each is stored exactly `count` times. */
  async assertNothingLost(count: number): Promise<void> {
    await this.#load.check();
    assert.deepEqual(this.#load.violations, []);
    await until(`each key is stored ${count} times`, TIMEOUT_MS, async () => {
      const statuses = await Promise.all(this.#ring.nodes.map(fetchTorcProcessStatus));
      return statuses.reduce((sum, { engine }) => sum + engine.keys, 0) === count * this.#load.keys;
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#load.stop();
  }
}

/** Takes a ring of five nodes from 3 replicas to 5 and back. */
export async function raiseAndLower(ring: TorcRing, clients?: number): Promise<void> {
  await waitUntilReplicasCaughtUp(ring.nodes);
  await using scenario = new ReplicasScenario(ring, clients);
  await scenario.serves();
  assert.match(await scenario.changeWithKill(5, 'n1'), /Afterwards, a majority survives the loss of any 2 hosts\./);
  await scenario.survivesLossOf('n1', 'n2');
  assert.match(await scenario.changeWithKill(3, 'n3'), /Replication factor: 5 -> 3\..*To drop: \d+ replicas/s);
  await scenario.assertNothingLost(3);
}
