/**
 * The clients of the replication simulation. They record requests and replies, and track the acknowledged writes that
 * must survive.
 */
import type { ReplicaConfiguration } from '@torc/cluster/replication/replica';
import type { History, Request } from '../checkers/history.ts';
import type { SimCoverageAndFaultProbe } from '../probe.ts';
import type { SimRandom } from '../random.ts';
import type { CompletedCommand, ForwardedCommand, ReplicationNode } from './replication-node.ts';
import { KEY_NAMES_IN_EACH_PARTITION } from './replica-store.ts';

/**
 * A write that was stored for hinted handoff. It may be acknowledged to the client before any leader has received it.
 */
interface HintedWrite {
  readonly partition: number;
  readonly key: string;
  readonly stamp: number;
  readonly node: number;
  /** The version number of the partition's replica set at the time of the write. */
  readonly placement: number;
  /** A lower bound on the number of disks that still hold a copy of this hinted write. */
  disks: number;
  isAnswered: boolean;
}

export interface ReplicationRunClientsOptions {
  readonly random: SimRandom;
  readonly probe: SimCoverageAndFaultProbe;
  readonly history: History;
  readonly nodes: readonly ReplicationNode[];
  readonly placements: readonly ReplicaConfiguration[];
}

export class ReplicationRunClients {
  readonly #parts: ReplicationRunClientsOptions;
  /**
   * The commands that await a reply, by operation id. `at` is the node to which the command was last sent. It is
   * undefined if that node has restarted since then.
   */
  readonly #open = new Map<number, { readonly forwarded: ForwardedCommand; at: ReplicationNode | undefined }>();
  readonly #hinted = new Map<number, HintedWrite>();
  #values = 0;

  constructor(parts: ReplicationRunClientsOptions) {
    this.#parts = parts;
  }

  request(): Request {
    const { random } = this.#parts;
    this.#values += 1;
    const value = `v${this.#values}`;
    const draw = random.fraction();
    if (draw < 0.4) return { kind: 'read' };
    if (draw < 0.65) return { kind: 'write', value };
    if (draw < 0.75) return { kind: 'delete' };
    if (draw < 0.9) return { kind: 'read-modify-write', value };
    return { kind: 'compare-and-set', expected: `v${Math.max(1, this.#values - random.below(12))}`, value };
  }

  /** Sends a command to a random node, which forwards it to the leader. */
  ask(
    leader: ReplicationNode,
    command: Omit<ForwardedCommand, 'operation' | 'name' | 'firstSent'>,
    atMs: number,
  ): number {
    const forwarded = this.#named(this.#parts.random.pick(this.#parts.nodes), command, atMs);
    this.#open.set(forwarded.operation, { forwarded, at: leader });
    leader.run(forwarded, false, atMs);
    return forwarded.operation;
  }

  /**
   * Picks an unanswered command of the partition and retries it at `leader`. The node that it was last sent to may
   * still be running it. Returns false if there is no command to retry.
   */
  sendAgain(leader: ReplicationNode, partition: number, atMs: number): boolean {
    const unanswered = [...this.#open.values()].filter(({ forwarded, at }) => {
      return forwarded.partition === partition && at !== leader;
    });
    if (unanswered.length === 0) return false;
    const open = this.#parts.random.pick(unanswered);
    this.#parts.probe.reached('sent again');
    open.at = leader;
    leader.run(open.forwarded, true, atMs);
    return true;
  }

  /**
   * Stores a write for hinted handoff, and returns the node that holds it. The write is either a new one at consistency
   * level `one`, or an earlier one that the leader has not answered.
   */
  writeHint(partition: number, runs: (node: ReplicationNode) => boolean, atMs: number): ReplicationNode | undefined {
    const { nodes, probe, random } = this.#parts;
    const { number, replicas } = this.#placementOf(partition);
    const silent = [...this.#open.values()].find(({ forwarded: { name, partition: of, request } }) => {
      const isPlain = request.kind === 'write' || request.kind === 'delete';
      return of === partition && isPlain && replicas.some(({ node }) => node === name.node);
    });
    const mayHaveRun = silent !== undefined && random.chance(0.4);
    const asked = nodes[mayHaveRun ? silent.forwarded.name.node : random.pick(replicas).node] as ReplicationNode;
    if (!runs(asked)) return undefined;
    const forwarded = mayHaveRun ? silent.forwarded : this.#write(asked, partition, atMs);
    const { operation, key, firstSent } = forwarded;
    const disks = 1 + random.below(Math.min(2, replicas.length));
    const others = replicas.map(({ node }) => node).filter((node) => node !== asked.node);
    asked.keepHint(forwarded, disks, others);
    this.#open.set(operation, { forwarded, at: asked });
    this.#hinted.set(operation, {
      partition,
      key,
      stamp: firstSent,
      node: asked.node,
      placement: number,
      disks,
      isAnswered: false,
    });
    probe.reached(mayHaveRun ? 'hints of unanswered writes' : 'hints');
    return asked;
  }

  /**
   * Records replies in the history. A command that was retried after a failover may be answered by both the old and the
   * new leader. Only the first reply is recorded.
   */
  end(ended: readonly CompletedCommand[], atMs: number): void {
    for (const { operation, reply } of ended) {
      const hinted = this.#hinted.get(operation);
      // `hinted` is set if the write has fallen back to hinted handoff. In that case, ignore a leader's reply to the
      // write. Record only the reply for the stored hint, which is recognized by its outcome `unknown`.
      if (hinted !== undefined && reply?.outcome !== 'unknown') continue;
      if (!this.#open.delete(operation) || reply === undefined) continue;
      if (hinted !== undefined) hinted.isAnswered = true;
      this.#parts.history.reply(operation, reply, atMs);
    }
  }

  /** Returns the timestamp of the oldest unanswered write that a node forwarded. */
  oldestOf({ node }: ReplicationNode): number | undefined {
    const writes = [...this.#open.values()].filter(({ forwarded: { name, request } }) => {
      return name.node === node && request.kind !== 'read';
    });
    return writes.length === 0 ? undefined : Math.min(...writes.map(({ forwarded }) => forwarded.firstSent));
  }

  restarted(node: ReplicationNode, isLost: boolean): void {
    for (const open of this.#open.values()) if (open.at === node) open.at = undefined;
    if (isLost) for (const hinted of this.#hinted.values()) hinted.disks -= 1;
  }

  /**
   * Checks that a leaderless read at the node that accepted a write sees that write or a newer one. Returns the
   * violation, if any.
   */
  checkReadYourWrites(): string | undefined {
    // Select the acknowledged writes to check. Skip a write if the replica that accepted it is still receiving its
    // initial copy of the data, because such a replica serves no reads.
    const hinted = [...this.#hinted.values()].filter(({ node, partition, placement, isAnswered }) => {
      const { number, replicas } = this.#placementOf(partition);
      return isAnswered && number === placement && replicas.some((replica) => replica.node === node && replica.counts);
    });
    if (hinted.length === 0) return undefined;
    const { partition, key, stamp, node } = this.#parts.random.pick(hinted);
    const asked = this.#parts.nodes[node] as ReplicationNode;
    if (!asked.leadership.hasCompleteReplica(partition) || asked.newest(partition, key) >= stamp) return undefined;
    return `a read at n${node} misses that node's own write to ${partition}/${key}`;
  }

  /**
   * Returns a violation for each acknowledged hinted write that was lost, meaning that some replica has neither that
   * write nor a newer version of its key.
   */
  checkHintsSurvived(): string[] {
    const gone = [...this.#hinted.values()].filter(({ partition, key, stamp, disks, isAnswered }) => {
      const { replicas } = this.#placementOf(partition);
      const isThere = replicas.every(({ node }) => {
        return (this.#parts.nodes[node] as ReplicationNode).newest(partition, key) >= stamp;
      });
      return isAnswered && disks > 0 && !isThere;
    });
    return gone.map(({ partition, key }) => `an acknowledged hint of ${partition}/${key} vanished`);
  }

  #placementOf(partition: number): ReplicaConfiguration {
    return this.#parts.placements[partition] as ReplicaConfiguration;
  }

  #write(asked: ReplicationNode, partition: number, atMs: number): ForwardedCommand {
    const { random } = this.#parts;
    this.#values += 1;
    const key = random.pick(KEY_NAMES_IN_EACH_PARTITION);
    const value = `v${this.#values}`;
    const request: Request = random.chance(0.7) ? { kind: 'write', value } : { kind: 'delete' };
    // Advance the node's clock, so that the new write's timestamp exceeds every version that a read at this node could
    // see.
    asked.observe(asked.newest(partition, key));
    return this.#named(asked, { partition, key, request, isStrict: false }, atMs);
  }

  #named(
    asked: ReplicationNode,
    command: Omit<ForwardedCommand, 'operation' | 'name' | 'firstSent'>,
    atMs: number,
  ): ForwardedCommand {
    const { partition, key, request } = command;
    const operation = this.#parts.history.invoke(`n${asked.node}`, `${partition}/${key}`, request, atMs);
    // Build the request id from the operation number, which is unique across the whole simulation. The id is therefore
    // unique even after a node has lost its disk.
    const name = { node: asked.node, boot: 1, count: operation };
    return { ...command, operation, name, firstSent: asked.stamp() };
  }
}
