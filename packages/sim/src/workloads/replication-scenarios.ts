/**
 * Scripted sequences of replication events that random simulation reaches only once in thousands of runs. Most follow
 * one pattern:
 *
 * 1. Node A is the leader and accepts a write.
 * 2. Another node becomes leader, and the write is rolled back.
 * 3. Node A becomes leader again.
 * 4. Only then is the write retried.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { LEADER_OPTIONS } from '@torc/cluster/replication/protocol-context';
import { History, type Request } from '../checkers/history.ts';
import { checkRegister } from '../checkers/linearizability.ts';
import { ReplicationNode, type ForwardedCommand } from '../replication/replication-node.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';

/**
 * Scenario: a leader accepts a write, and is replaced by a leader that does not have it. The original leader rolls the
 * write back while catching up incrementally from its successor. It then becomes leader again, and the write is
 * retried.
 */
export function runRolledBackWriteScenario(planted: readonly PlantedBug[]): readonly string[] {
  const ring = new ScriptedRing(planted);
  const write = ring.command(ring.first, 'a', { kind: 'write', value: 'v' });
  ring.first.run(write, false, ring.nowMs);
  ring.depose();
  ring.restore(ring.replicas);
  ring.first.run(write, true, ring.nowMs);
  ring.pass(ring.replicas);
  ring.run(ring.first, 'a', { kind: 'read' }, ring.replicas);
  const judged = checkRegister(ring.history.operations());
  return judged.verdict === 'illegal' ? [`not linearizable: ${judged.explanation.text}`] : [];
}

/**
 * Scenario: a node without a replica holds a hinted write and delivers it to the leader. After a failover the write is
 * rolled back, and the hint is delivered again. Meanwhile the original leader misses so many writes that it needs a
 * full copy of the partition.
 */
export function runHintedWriteRollbackScenario(planted: readonly PlantedBug[]): readonly string[] {
  const ring = new ScriptedRing(planted);
  const { first, others, outsider, replicas } = ring;
  outsider.keepHint(ring.command(outsider, 'a', { kind: 'write', value: 'v' }), 1, []);
  ring.pass([first, outsider], 40);
  if (first.store.versionOf(0, 'a') === undefined)
    throw new Error('scenario setup failed: the leader did not merge the hint');
  ring.depose();
  for (const value of ['1', '2', '3']) {
    const leader = others.find(({ leadership }) => leadership.canRun(0)) ?? first;
    ring.run(leader, 'b', { kind: 'write', value: value.repeat(LEADER_OPTIONS.backlogBytes) }, others);
  }
  ring.restore(replicas);
  ring.pass([...replicas, outsider]);
  const isKept = outsider.leadership.hints.has(0) || first.store.versionOf(0, 'a')?.[0] === 'v';
  return isKept ? [] : ['a hint was dropped although no replica has its write'];
}

/**
 * Scenario: a lagging follower holds a hinted write and delivers it to the leader. The leader commits the write before
 * replicating it back to that follower. The follower must keep the hint until then, or its own reads would miss the
 * write.
 */
export function runLaggingFollowerHintScenario(planted: readonly PlantedBug[]): readonly string[] {
  const ring = new ScriptedRing(planted);
  const { first, others, replicas } = ring;
  const holder = others[1] as ReplicationNode;
  ring.lagging = holder;
  holder.keepHint(ring.command(holder, 'a', { kind: 'write', value: 'v' }), 1, []);
  ring.pass(replicas, 80);
  if (first.store.versionOf(0, 'a') === undefined || holder.store.versionOf(0, 'a') !== undefined)
    throw new Error('scenario setup failed: the leader must have the write, and the follower must not');
  return holder.leadership.hints.has(0) ? [] : ['a follower dropped a hint before its own copy had the write'];
}

/** Three replicas of one partition, and a fourth node without a replica. */
class ScriptedRing {
  readonly history: History = new History();
  readonly first: ReplicationNode;
  readonly others: readonly ReplicationNode[];
  readonly outsider: ReplicationNode;
  readonly replicas: readonly ReplicationNode[];
  readonly #nodes: readonly ReplicationNode[];
  nowMs = 0;
  /** A follower to which replication appends are not delivered, if any. */
  lagging: ReplicationNode | undefined;

  constructor(planted: readonly PlantedBug[]) {
    const probe = new SimCoverageAndFaultProbe({ random: new SimRandom(0), cruelty: 0, planted });
    const nodeOf = (node: number): ReplicationNode => new ReplicationNode({ node, probe, rate: 1, offsetMs: 0 }, 0);
    this.first = nodeOf(0);
    this.others = [nodeOf(1), nodeOf(2)];
    this.outsider = nodeOf(3);
    this.replicas = [this.first, ...this.others];
    this.#nodes = [...this.replicas, this.outsider];
    const replicas = this.replicas.map(({ node }) => ({ node, counts: true }));
    for (const node of this.#nodes) node.place(0, { number: 1, replicas }, true, 0);
    this.#connect(this.#nodes);
  }

  /** Runs the simulation for `forMs` milliseconds. Messages are delivered only between the nodes in `among`. */
  pass(among: readonly ReplicationNode[], forMs: number = 3000): void {
    for (const untilMs = this.nowMs + forMs; this.nowMs < untilMs; this.nowMs += 4) {
      for (const node of this.#nodes) {
        node.leadership.tick(this.nowMs);
        const { sent, ended } = node.flush(this.nowMs);
        node.sync(this.nowMs);
        for (const { operation, reply } of ended)
          this.history.reply(operation, reply ?? { outcome: 'unknown' }, this.nowMs);
        for (const { to, message } of among.includes(node) ? sent : []) {
          if (message.type === 'append' && to === this.lagging?.node) continue;
          among.find((peer) => peer.node === to)?.receive(node.node, message, this.nowMs);
        }
      }
    }
  }

  command(asked: ReplicationNode, key: string, request: Request): ForwardedCommand {
    const operation = this.history.invoke('client', key, request, this.nowMs);
    const name = { node: asked.node, boot: 1, count: operation };
    return { operation, name, request, partition: 0, key, isStrict: true, firstSent: asked.stamp() };
  }

  run(leader: ReplicationNode, key: string, request: Request, among: readonly ReplicationNode[]): void {
    leader.run(this.command(leader, key, request), false, this.nowMs);
    this.pass(among);
  }

  /** Disconnects the original leader (`first`) from the other replicas, which then elect a new leader. */
  depose(): void {
    for (const { leadership } of this.others) leadership.disconnected(this.first.node, this.nowMs);
    this.pass(this.others);
  }

  /**
   * Reconnects the nodes in `among` to each other, and transfers leadership to `first`, the node that was the leader
   * when the scenario began.
   */
  restore(among: readonly ReplicationNode[]): void {
    this.#connect(among);
    for (const { leadership } of this.others) leadership.handOver(0, this.first.node);
    this.pass(among);
  }

  #connect(among: readonly ReplicationNode[]): void {
    for (const node of among) for (const peer of among) if (peer !== node) node.leadership.connected(peer.node);
    this.pass(among);
  }
}
