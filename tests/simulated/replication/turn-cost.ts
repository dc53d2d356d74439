/**
 * Counts the blocks of the protocol's code that writes and ticks execute, by V8's precise coverage. It runs in its
 * own process, because coverage applies to a whole isolate, and only to code that is compiled after it has started.
 * It takes the sizes as a JSON argument, and prints the costs as JSON.
 */
import assert from 'node:assert/strict';
import { Session } from 'node:inspector/promises';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import type { OutgoingMessage } from '@torc/cluster/replication/outbox';
import type { ReplicationNode } from '@torc/sim/replication/replication-node';

export interface TurnCost {
  readonly writes: number;
  readonly ticks: number;
}

interface RingSize {
  readonly nodes: number;
  readonly partitions: number;
}

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
const { decodeReplicationMessage, encodeReplicationMessage } = await import('@torc/cluster/replication/codec/codec');
const simulated = await import('@torc/sim/replication/replication-node');

/** Nodes 0 and 1 lead half of the partitions each, and every node follows one of them. */
class Ring {
  readonly #nodes: ReplicationNode[];
  readonly #inFlight: (OutgoingMessage & { readonly from: number })[] = [];
  #nowMs = 0;
  #operations = 0;
  answered = 0;

  constructor({ nodes, partitions }: RingSize) {
    const parts = { options: {}, probe: NO_OP_PROBE, rate: 1, offsetMs: 0 };
    this.#nodes = Array.from({ length: nodes }, (_, node) => new simulated.ReplicationNode({ ...parts, node }, 0));
    for (const one of this.#nodes) {
      for (let partition = 0; partition < partitions; partition += 1) {
        const followers = [0, 1].map((step) => 2 + (((partition >> 1) + step) % (nodes - 2)));
        const replicas = [partition % 2, ...followers].map((node) => ({ node, counts: true }));
        one.place(partition, { number: 1, replicas }, true, 0);
      }
      for (const { node } of this.#nodes) if (node !== one.node) one.leadership.connected(node);
    }
  }

  get isIdle(): boolean {
    return this.#nodes.every(({ leadership }) => leadership.isIdle);
  }

  /** Writes to partition 0, and delivers all messages. */
  write(): void {
    this.#operations += 1;
    const command = { operation: this.#operations, partition: 0, key: 'a', isStrict: false, firstSent: 0 };
    const name = { node: 0, boot: 1, count: this.#operations };
    this.#turn(0, (node) => node.run({ ...command, name, request: { kind: 'write', value: 'v' } }, false, this.#nowMs));
    this.#deliver();
  }

  /** Advances time by one tick on the first `count` nodes. */
  tick(count: number = this.#nodes.length): void {
    this.#nowMs += 10;
    for (let node = 0; node < count; node += 1) {
      this.#turn(node, ({ leadership }) => {
        leadership.tick(this.#nowMs);
        leadership.handOvers.tick();
      });
    }
    this.#deliver();
  }

  #deliver(): void {
    for (let sent = this.#inFlight.shift(); sent !== undefined; sent = this.#inFlight.shift()) {
      const { from, to, message } = sent;
      this.#turn(to, (node) => node.receive(from, message, this.#nowMs));
    }
  }

  #turn(from: number, act: (node: ReplicationNode) => void): void {
    const node = this.#nodes[from] as ReplicationNode;
    for (const step of [() => act(node), () => node.sync(this.#nowMs)]) {
      step();
      const { sent, ended } = node.flush(this.#nowMs);
      this.answered += ended.length;
      for (const { to, message } of sent)
        this.#inFlight.push({ from, to, message: decodeReplicationMessage(encodeReplicationMessage(message)) });
    }
  }
}

async function blocksOf(step: () => void): Promise<number> {
  await session.post('Profiler.takePreciseCoverage');
  for (let count = 0; count < 100; count += 1) step();
  const { result } = await session.post('Profiler.takePreciseCoverage');
  const scripts = result.filter(({ url }) => url.includes('/cluster/src/'));
  const ranges = scripts.flatMap(({ functions }) => functions.flatMap((one) => one.ranges));
  return ranges.reduce((sum, { count }) => sum + count, 0);
}

async function costOf(size: RingSize): Promise<TurnCost> {
  const ring = new Ring(size);
  // Wait until idle: leaders keep checking their replication backlogs for a few seconds after the elections.
  for (let count = 0; count < 500; count += 1) ring.tick();
  assert.ok(ring.isIdle, 'all partitions have their preferred leaders');
  // Node 0 leads, and node 2 follows it.
  const ticks = await blocksOf(() => ring.tick(3));
  const writes = await blocksOf(() => ring.write());
  assert.equal(ring.answered, 100);
  return { writes, ticks };
}

const costs: TurnCost[] = [];
for (const size of JSON.parse(process.argv[2] as string) as RingSize[]) costs.push(await costOf(size));
process.stdout.write(JSON.stringify(costs));
