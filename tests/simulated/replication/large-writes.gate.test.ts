/** Tests replicating writes and replica copies that exceed the size limit of one message between nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { decodeReplicationMessage, encodeReplicationMessage } from '@torc/cluster/replication/codec/codec';
import { REPLICATION_LIMITS } from '@torc/cluster/replication/codec/limits';
import { ReplicationNode } from '@torc/sim/replication/replication-node';

const KEYS = ['a', 'b', 'c'];
/** A value size at which two values do not fit in one message. */
const LARGE = REPLICATION_LIMITS.messageBytes / 2 + 1;

class Ring {
  readonly nodes: readonly ReplicationNode[] = [0, 1, 2].map(
    (node) => new ReplicationNode({ node, probe: NO_OP_PROBE, rate: 1, offsetMs: 0 }, 0),
  );
  readonly #gone = new Set<number>();
  #atMs = 0;
  #operations = 0;

  constructor() {
    const replicas = this.nodes.map(({ node }) => ({ node, counts: true }));
    for (const node of this.nodes) node.place(0, { number: 1, replicas }, true, 0);
    for (const { node } of this.nodes) this.connect(node);
  }

  get leader(): ReplicationNode {
    const found = this.nodes.find(({ leadership, node }) => !this.#gone.has(node) && leadership.canRun(0));
    assert.ok(found);
    return found;
  }

  connect(node: number): void {
    this.#gone.delete(node);
    for (const each of this.nodes) {
      if (each.node === node) continue;
      each.leadership.connected(node);
      this.nodes[node]?.leadership.connected(each.node);
    }
  }

  disconnect(node: number): void {
    this.#gone.add(node);
    for (const each of this.nodes) {
      each.leadership.disconnected(node, this.#atMs);
      this.nodes[node]?.leadership.disconnected(each.node, this.#atMs);
    }
  }

  /** Runs all of the writes in one event-loop turn. */
  write(node: ReplicationNode, writes: readonly (readonly [key: string, value: string])[]): void {
    for (const [key, value] of writes) {
      this.#operations += 1;
      const name = { node: node.node, boot: 1, count: this.#operations };
      const request = { kind: 'write', value } as const;
      const operation = this.#operations;
      node.run({ operation, partition: 0, key, request, isStrict: false, name, firstSent: 0 }, false, this.#atMs);
    }
  }

  /** Runs `turns` event-loop turns on every node. Returns the number of commands that were answered. */
  pass(turns: number): number {
    let answered = 0;
    for (let turn = 0; turn < turns; turn += 1) {
      this.#atMs += 2;
      for (const node of this.nodes) {
        node.leadership.tick(this.#atMs);
        node.sync(this.#atMs);
        const { sent, ended } = node.flush(this.#atMs);
        answered += ended.length;
        for (const { to, message } of sent) {
          const bytes = encodeReplicationMessage(message);
          if (!this.#gone.has(to) && !this.#gone.has(node.node))
            this.nodes[to]?.receive(node.node, decodeReplicationMessage(bytes), this.#atMs);
        }
      }
    }
    return answered;
  }
}

test('a batch of writes too large for one message is committed, and reaches a follower that reconnects', () => {
  const ring = new Ring();
  ring.pass(150);
  const { leader } = ring;
  const away = (leader.node + 1) % 3;
  ring.disconnect(away);
  ring.write(
    leader,
    KEYS.map((key) => [key, key.repeat(LARGE)]),
  );
  assert.equal(ring.pass(10), KEYS.length, 'one follower is enough');
  ring.connect(away);
  ring.pass(60);
  for (const { store } of ring.nodes) {
    for (const key of KEYS) assert.equal(store.versionOf(0, key)?.[0]?.length, LARGE);
  }
  ring.write(leader, [['a', 'small']]);
  ring.pass(10);
  assert.equal(ring.nodes[away]?.store.versionOf(0, 'a')?.[0], 'small');
});
