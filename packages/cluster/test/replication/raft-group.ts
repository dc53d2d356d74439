/**
 * The replicas of one partition, on small in-memory disks. Time advances in steps of 1 ms: messages sent in one step
 * arrive in the next, and then the disks sync. Node 0 is the preferred leader.
 */
import assert from 'node:assert/strict';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { decodeReplicationMessage, encodeReplicationMessage } from '@torc/cluster/replication/codec/codec';
import type { ElectionMessage, Append, Message, VoteRequest } from '@torc/cluster/replication/messages';
import type { LogPosition } from '@torc/cluster/replication/position';
import { LEADER_OPTIONS, type LeaderOptions } from '@torc/cluster/replication/protocol-context';
import type { ReplicaConfiguration } from '@torc/cluster/replication/replica';
import type { Term } from '@torc/cluster/replication/term';
import { ReplicationNode } from '@torc/sim/replication/replication-node';

export const LEASE_MS = LEADER_OPTIONS.leaseMs;

interface Envelope {
  readonly from: number;
  readonly to: number;
  readonly message: Message;
}

interface GroupOptions extends Partial<LeaderOptions> {
  readonly size?: number;
  /** Replicas that do not count towards a majority. */
  readonly learners?: readonly number[];
}

export function term(count: number, node: number, placement = 1): Term {
  return { placement, count, node };
}

export class RaftGroup {
  /** Every message sent, delivered or not. */
  readonly sent: Envelope[] = [];
  /** Nodes whose disks do not sync. */
  readonly stalledDisks = new Set<number>();
  /** Messages for which this is true are lost. */
  drops: (envelope: Envelope) => boolean = () => false;
  readonly #nodes: readonly ReplicationNode[];
  readonly #placement: ReplicaConfiguration;
  readonly #isolated = new Set<number>();
  readonly #answered = new Set<number>();
  #inFlight: Envelope[] = [];
  /** Appends that wait at their sender for the next message to the same node. */
  #deferred: Envelope[] = [];
  #operations = 0;
  #nowMs = 0;

  constructor({ size = 3, learners = [], ...options }: GroupOptions = {}) {
    const ids = Array.from({ length: size }, (_, node) => node);
    this.#placement = { number: 1, replicas: ids.map((node) => ({ node, counts: !learners.includes(node) })) };
    this.#nodes = ids.map(
      (node) => new ReplicationNode({ node, options, probe: NO_OP_PROBE, rate: 1, offsetMs: 0 }, 0),
    );
    for (const node of ids) {
      this.#node(node).place(0, this.#placement, true, 0);
      for (const peer of this.#peersOf(node)) this.#node(node).leadership.connected(peer);
    }
  }

  /**
   * Creates a group in which node 0 leads in term 1, every replica has `a` set to "first", and all leases have expired.
   */
  static elected(options?: GroupOptions): RaftGroup {
    const group = new RaftGroup(options);
    group.until(() => group.serves(0));
    group.commit(0, 'a', 'first');
    group.pass(2 * LEASE_MS);
    group.sent.length = 0;
    return group;
  }

  pass(durationMs: number): void {
    for (let step = 0; step < durationMs; step += 1) {
      this.#nowMs += 1;
      for (const { from, to, message } of this.#inFlight.splice(0)) this.deliver(from, to, message);
      for (const { node } of this.#nodes) {
        if (!this.stalledDisks.has(node)) this.#turn(node, (it) => it.sync(this.#nowMs));
        if (this.#nowMs % 10 === 0) this.#turn(node, (it) => it.leadership.tick(this.#nowMs));
      }
    }
  }

  /** Advances time in one step, as if every node had a long turn. */
  stall(durationMs: number): void {
    this.#nowMs += durationMs;
    this.pass(10);
  }

  /** Advances time until the condition holds. Returns the elapsed time in ms. */
  until(condition: () => boolean): number {
    const startMs = this.#nowMs;
    while (!condition()) {
      assert.ok(this.#nowMs - startMs < 5000, `timed out: ${String(condition)}`);
      this.pass(1);
    }
    return this.#nowMs - startMs;
  }

  deliver(from: number, to: number, message: Message): void {
    this.#turn(to, (it) => it.receive(from, message, this.#nowMs));
  }

  /** Closes all connections of a node. Messages in flight are lost. */
  isolate(node: number): void {
    this.#inFlight = this.#inFlight.filter(({ from, to }) => from !== node && to !== node);
    this.#deferred = this.#deferred.filter(({ from, to }) => from !== node && to !== node);
    this.#isolated.add(node);
    for (const peer of this.#peersOf(node)) {
      this.#turn(node, (it) => it.leadership.disconnected(peer, this.#nowMs));
      this.#turn(peer, (it) => it.leadership.disconnected(node, this.#nowMs));
    }
  }

  reconnect(node: number): void {
    this.#isolated.delete(node);
    for (const peer of this.#peersOf(node)) {
      this.#turn(node, (it) => it.leadership.connected(peer));
      this.#turn(peer, (it) => it.leadership.connected(node));
    }
  }

  /** The node stays isolated until `reconnect`. */
  restart(node: number, disk: 'kept' | 'lost'): void {
    this.isolate(node);
    void this.#node(node).restart(this.#nowMs, disk === 'lost');
    this.#turn(node, (it) => it.place(0, this.#placement, false, this.#nowMs));
  }

  /** Starts a write, and returns a function that says whether it has been acknowledged. */
  write(node: number, key: string, value: string): () => boolean {
    return this.#begin(node, key, { kind: 'write', value });
  }

  /** Starts a read that does not rely on leases, and returns a function that says whether it has been answered. */
  readStrictly(node: number, key: string): () => boolean {
    return this.#begin(node, key, { kind: 'read' });
  }

  #begin(node: number, key: string, request: Parameters<ReplicationNode['run']>[0]['request']): () => boolean {
    assert.ok(this.serves(node));
    this.#operations += 1;
    const operation = this.#operations;
    const command = { operation, partition: 0, key, isStrict: request.kind === 'read', firstSent: 0 };
    const name = { node, boot: 1, count: operation };
    this.#turn(node, (it) => it.run({ ...command, name, request }, false, this.#nowMs));
    return () => this.#answered.has(operation);
  }

  commit(node: number, key: string, value: string): void {
    this.until(this.write(node, key, value));
  }

  /** Returns the nodes that have all committed entries. This is the query that `WAIT` uses. */
  replicasWithAll(leader: number): readonly number[] {
    return this.#node(leader).leadership.replicasWith(0);
  }

  /** Like `pass`, while the node also starts the transfers of leadership that are due. */
  passWithHandOvers(node: number, durationMs: number): void {
    for (let passedMs = 0; passedMs < durationMs; passedMs += 10) {
      this.#turn(node, (it) => it.leadership.handOvers.tick());
      this.pass(10);
    }
  }

  handOver(from: number, to: number): void {
    this.#turn(from, (it) => it.leadership.handOver(0, to));
  }

  /** Simulates a damaged block: the node loses the key and stops trusting its copy of the partition. */
  damage(node: number, key: string): void {
    this.#turn(node, ({ leadership, store }) => {
      leadership.maintenance.discard(0);
      store.put(0, new TextEncoder().encode(JSON.stringify({ [key]: null })), this.positionOf(node));
    });
  }

  /** Signals that a request at `node` has waited too long for the leader. */
  suspectLeader(node: number): void {
    this.#turn(node, (it) => it.leadership.suspect(0, this.#nowMs));
  }

  /**
   * Sends `voter` a vote request from the candidate `term.node`, by default with the voter's own log position. The
   * candidate never sees the reply. Returns `granted`, the reason for a refusal, or `silent`.
   */
  requestVote(voter: number, term: Term, fields: Partial<VoteRequest> = {}): string {
    const request = { partition: 0, term, position: this.positionOf(voter), isPreVote: false, released: undefined };
    const start = this.sent.length;
    const drops = this.drops;
    this.drops = (envelope) => envelope.message.type === 'ballot' || drops(envelope);
    this.deliver(term.node, voter, {
      type: 'ballot',
      voteRequests: [{ ...request, ...fields }],
      votes: [],
      refusals: [],
    });
    this.pass(1);
    this.drops = drops;
    const replies = this.ballots(voter, term.node, start);
    if (replies.some(({ votes }) => votes.length > 0)) return 'granted';
    return replies.flatMap(({ refusals }) => refusals)[0]?.reason ?? 'silent';
  }

  serves(node: number): boolean {
    return this.#node(node).leadership.canRun(0);
  }

  /** The term in which the node leads or follows. */
  termOf(node: number): Term | undefined {
    return this.#node(node).leadership.termOf(0);
  }

  isCaughtUp(leader: number, follower: number): boolean {
    return this.#node(leader).leadership.maintenance.leaderReportOf(0)?.caughtUp.includes(follower) === true;
  }

  dataStatusOf(node: number): string | undefined {
    return this.#node(node).leadership.maintenance.stateOf(0);
  }

  positionOf(node: number): LogPosition {
    const report = this.#node(node).leadership.maintenance.reportOf(0);
    assert.ok(report !== undefined);
    return report.position;
  }

  valueAt(node: number, key: string): string | undefined {
    return this.#node(node).store.versionOf(0, key)?.[0] ?? undefined;
  }

  appends(from: number, to: number): Append[] {
    return this.#messages(from, to, 0).filter((message) => message.type === 'append');
  }

  ballots(from: number, to: number, start = 0): ElectionMessage[] {
    return this.#messages(from, to, start).filter((message) => message.type === 'ballot');
  }

  #messages(from: number, to: number, start: number): Message[] {
    return this.sent.slice(start).flatMap((sent) => (sent.from === from && sent.to === to ? [sent.message] : []));
  }

  #turn(from: number, act: (node: ReplicationNode) => void): void {
    act(this.#node(from));
    const { sent, ended } = this.#node(from).flush(this.#nowMs);
    for (const { operation } of ended) this.#answered.add(operation);
    for (const { to, message, isDeferred } of sent) {
      const envelope = { from, to, message: decodeReplicationMessage(encodeReplicationMessage(message)) };
      this.sent.push(envelope);
      if (this.#isolated.has(from) || this.#isolated.has(to) || this.drops(envelope)) continue;
      this.#deferred.push(envelope);
      if (isDeferred === true) continue;
      const isOnLink = (other: Envelope): boolean => other.from === from && other.to === to;
      this.#inFlight.push(...this.#deferred.filter(isOnLink));
      this.#deferred = this.#deferred.filter((other) => !isOnLink(other));
    }
  }

  #node(node: number): ReplicationNode {
    return this.#nodes[node] as ReplicationNode;
  }

  #peersOf(node: number): number[] {
    return this.#nodes.map((peer) => peer.node).filter((peer) => peer !== node);
  }
}
