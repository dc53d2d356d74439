/**
 * Serves one command without the partition's leader. The command is either a read, or a write that does not depend on
 * the stored value. There are three steps:
 *
 * 1. The records of its keys are read from as many replicas as the consistency level requires. A read that needs one
 *    replica asks the nearest, and the next if that one fails or is late. Other commands ask all replicas at once.
 * 2. The command runs locally on the merged records.
 * 3. Its writes are stored as hints, for later delivery to the leader. They are always stored on the local disk, and on
 *    as many disks in total as the level requires.
 *
 * Each step waits for a peer's reply for as long as that peer is reachable. With a sloppy quorum, the command then
 * continues with the replies that it has. A sloppy quorum also uses other nodes (*stand-ins*) in place of unreachable
 * replicas. A stand-in has no replica of the partition, and only stores and returns hints.
 */
import { assert } from '@torc/base/assert';
import type { HintedHandoff } from '@torc/cluster/hints/hinted-handoff';
import type { RequestId } from '@torc/cluster/replication/messages';
import { isQuorumMet, type LeaderlessQuorum } from '@torc/cluster/quorum/requirements';
import type { EngineKey } from '@torc/storage/key';
import { OVER_BUDGET } from '@torc/node/eviction/budget';
import type { NodeParts } from '@torc/node/node-parts';
import {
  type CommandResult,
  type CommandRunner,
  type RoutedRequestInit,
  type RequestOutcome,
  unknownOutcome,
  type LeaderlessRequestProgress,
} from '../request.ts';
import { rejectedOutcome } from '../outcome.ts';
import { MergedReplicaAndHintRecords, encodeChangeList } from './merged-replica-and-hint-records.ts';
import type { HintRecordBuilder } from './hint-record-builder.ts';
import type { HintPolicy } from './hint-policy.ts';
import type { LocalReplicaAndHintReader } from './local-replica-and-hint-reader.ts';
import type { LeaderlessRecordOverlay, OverlayWrites } from './leaderless-record-overlay.ts';
import type { ReplicaSelector } from './replica-selector.ts';

/**
 * How long a sloppy-quorum command waits for peers that appear to be up. The limit applies separately to reading
 * records and to storing hints.
 */
const PEER_WAIT_MS = 500;

/** How long a command that lacks replicas waits for a link that this node has closed by choice to open again. */
const REDIAL_WAIT_MS = 100;

export interface LeaderlessCommandHost {
  readonly node: Pick<NodeParts, 'advice' | 'identity' | 'ports' | 'recordStore'>;
  readonly localReader: LocalReplicaAndHintReader;
  readonly selector: ReplicaSelector;
  readonly maker: HintRecordBuilder;
  readonly overlay: LeaderlessRecordOverlay;
  readonly policy: Pick<HintPolicy, 'hintAgeMs'>;
  runner(): CommandRunner;
  /** Returns this node's store of hinted writes, or `undefined` if the node cannot store hints at the moment. */
  hints(): HintedHandoff | undefined;
  isReachable(node: number): boolean;
  sinceRedialMs(node: number): number;
  nextId(): RequestId;
  standInsOf(partition: number): readonly number[];
  /**
   * Requests the keys' records from another node. If `isStandIn`, that node has no replica and returns the hinted
   * writes that it holds instead. The reply is passed to `fetched`.
   */
  fetch(node: number, count: number, rangeId: number, keys: Uint8Array, isStandIn: boolean): void;
  /** Schedules a call of `advance` for the end of this event-loop turn. */
  wake(): void;
}

export interface LeaderlessRequest {
  readonly command: RoutedRequestInit;
  partition(): number;
  readonly id: RequestId;
  readonly keys: readonly EngineKey[];
  readonly demand: LeaderlessQuorum;
  /**
   * If this write was already sent to a leader, which may have executed it, the logical timestamp of that send.
   * Otherwise 0.
   */
  readonly sentStamp: number;
  onEnd(outcome: RequestOutcome): void;
}

export class LeaderlessCommand implements LeaderlessRequestProgress {
  readonly #host: LeaderlessCommandHost;
  readonly #request: LeaderlessRequest;
  readonly #merged: MergedReplicaAndHintRecords;
  #step: 'reads' | 'gathers' | 'awaits-redial' | 'keeps' | 'over' = 'reads';
  #hasAwaitedRedial = false;
  /** The ids of the nodes that have completed the command's current step (reading records or storing hints). */
  #done: number[] = [];
  #awaited: number[] = [];
  #sinceMs = 0;
  /** The replicas that a read has not asked yet, nearest first, and the time at which it asks the next one. */
  #unasked: number[] = [];
  #askNextMs = 0;
  #stored: { readonly hints: HintedHandoff; readonly ids: RequestId[]; readonly result: CommandResult } | undefined;

  constructor(host: LeaderlessCommandHost, request: LeaderlessRequest) {
    this.#host = host;
    this.#request = request;
    this.#merged = new MergedReplicaAndHintRecords(host.node.recordStore);
  }

  /** Whether the command's write may take effect, even if the client receives an error. */
  get hasWritten(): boolean {
    return this.#stored !== undefined;
  }

  begin(): void {
    const { command, demand } = this.#request;
    this.#readLocally((hasCompleteReplica) => {
      if (hasCompleteReplica) this.#done.push(this.#self);
      if (isQuorumMet(demand, this.#done)) return this.#run(hasCompleteReplica);
      this.#await('gathers', []);
      if (command.writes || demand.count > 1) return this.#fetchFrom(this.#reachable());
      this.#unasked = this.#host.selector.nearestFirst(this.#reachable(), this.#sinceMs);
      this.#askNextIfDue(this.#sinceMs);
    });
  }

  /** Handles a node's reply. `records` is undefined if the node has no complete replica. */
  fetched(node: number, records: Uint8Array | undefined): void {
    if (this.#step !== 'gathers' || !this.#awaited.includes(node)) return;
    if (records !== undefined) {
      this.#merged.addList(records);
      if (this.#request.demand.nodes.includes(node)) this.#done.push(node);
    }
    this.lost(node);
  }

  /** Stops waiting for a reply from the given node in the current step. */
  lost(node: number): void {
    this.#awaited = this.#awaited.filter((other) => other !== node);
  }

  advance(nowMs: number): void {
    const { demand } = this.#request;
    const isLate = demand.isSloppy && nowMs - this.#sinceMs >= PEER_WAIT_MS;
    if (this.#step === 'gathers' && this.#done.length === 0) this.#askNextIfDue(nowMs);
    const waits = this.#awaitsReachableNode;
    if (this.#step === 'gathers') {
      if (isQuorumMet(demand, this.#done) || !waits || (isLate && this.#mayRun())) this.#endGathering();
    } else if (this.#step === 'keeps') this.#endStoring(waits && !isLate);
    else if (this.#step === 'awaits-redial' && this.#redialled().every((node) => this.#host.isReachable(node))) {
      this.#done = [];
      this.begin();
    }
  }

  close(): void {
    this.#step = 'over';
    for (const id of this.#stored?.ids ?? []) this.#stored?.hints.release(id);
  }

  get #self(): number {
    return this.#host.node.identity.actor;
  }

  get #awaitsReachableNode(): boolean {
    return this.#awaited.some((node) => this.#host.isReachable(node));
  }

  #redialled(): number[] {
    return this.#request.demand.nodes.filter((node) => this.#host.sinceRedialMs(node) < REDIAL_WAIT_MS);
  }

  #askNextIfDue(nowMs: number): void {
    if (this.#unasked.length === 0 || (nowMs < this.#askNextMs && this.#awaitsReachableNode)) return;
    this.#unasked = this.#unasked.filter((node) => this.#host.isReachable(node));
    const next = this.#unasked.shift();
    if (next === undefined) return;
    this.#askNextMs = this.#host.selector.onSent(next, this.#request.id.count, nowMs);
    this.#fetchFrom([next]);
  }

  #fetchFrom(nodes: readonly number[]): void {
    const { command, demand, keys, id } = this.#request;
    const list = encodeChangeList(keys);
    this.#awaited.push(...nodes);
    for (const node of nodes) this.#host.fetch(node, id.count, command.rangeId, list, !demand.nodes.includes(node));
  }

  /**
   * Returns the other nodes to contact for this command: the reachable nodes that hold a replica. If there are too few
   * of these for a sloppy quorum, it adds nodes that store hinted writes in place of the unreachable replicas.
   */
  #reachable(): number[] {
    const { demand } = this.#request;
    const isReachable = (node: number): boolean => this.#host.isReachable(node);
    const replicas = demand.nodes.filter(isReachable);
    const lacking = demand.isSloppy ? demand.count - replicas.length : 0;
    const standIns =
      lacking > 0 ? this.#host.standInsOf(this.#request.partition()).filter(isReachable).slice(0, lacking) : [];
    return [...replicas, ...standIns].filter((node) => node !== this.#self);
  }

  #await(step: 'gathers' | 'keeps', nodes: number[]): void {
    this.#step = step;
    this.#awaited = nodes;
    this.#sinceMs = this.#host.node.ports.clock.monotonicMs();
    this.#host.wake();
  }

  #readLocally(onRead: (hasCompleteReplica: boolean) => void): void {
    const { keys } = this.#request;
    this.#step = 'reads';
    this.#host.localReader.read(keys, this.#merged, (hasCompleteReplica) => {
      if (this.#step !== 'over') onRead(hasCompleteReplica);
    });
  }

  /**
   * Whether enough replicas were read to run the command. With a sloppy quorum, the command may run even if no replica
   * was read, except in two cases:
   *
   * - The command is a read, and no record is known for one of its keys. It would wrongly report that key as absent.
   * - The database keeps concurrent versions (siblings). A write cannot supersede versions that it has not read.
   */
  #mayRun(): boolean {
    const { command, demand, keys } = this.#request;
    if (!demand.isSloppy) return isQuorumMet(demand, this.#done);
    if (this.#done.length > 0) return true;
    return keys.every((key) => !this.#host.maker.keepsSiblings(key) && (command.writes || this.#merged.get(key)));
  }

  #endGathering(): void {
    const { command, demand } = this.#request;
    // Read the local records again before running the command. Other commands may have changed them while this one was
    // waiting for replies from other nodes.
    if (this.#mayRun()) return this.#readLocally((hasCompleteReplica) => this.#run(hasCompleteReplica));
    if (!this.#hasAwaitedRedial && this.#redialled().length > 0) {
      this.#hasAwaitedRedial = true;
      this.#step = 'awaits-redial';
      return;
    }
    this.#refuse(
      `${this.#done.length} of the key's replicas replied, but level ${command.level} requires ${demand.count}`,
    );
  }

  #run(hasCompleteReplica: boolean): void {
    const { node, overlay } = this.#host;
    const { command, sentStamp } = this.#request;
    const keyspace = overlay.begin(this.#merged, hasCompleteReplica, sentStamp);
    const nowMs = node.ports.clock.monotonicMs();
    const result = this.#host.runner().run(command.body, this.#request.partition(), nowMs, keyspace);
    const written = overlay.end();
    const hasWritten = written.changes.length > 0;
    assert(typeof result === 'object' && 'reply' in result, 'a command on gathered records must not wait');
    // A write that was sent to a leader may already have run, so it cannot be rejected.
    if (written.isOverBudget && sentStamp === 0)
      return this.#request.onEnd(rejectedOutcome('memory-full', OVER_BUDGET));
    const hints = this.#host.hints();
    const { hintAgeMs } = this.#host.policy;
    if (hasWritten && (hints?.waitedMs(this.#request.partition()) ?? 0) >= hintAgeMs) {
      const problem = `hints for the key's partition have waited longer than ${node.advice.hintAgeLimit} for a leader`;
      const text = `${problem}: bring back a majority of its replicas`;
      return this.#refuse(sentStamp > 0 ? text : `${text}; nothing was written`);
    }
    if (hasWritten && hints !== undefined) return this.#storeHints(hints, written, result);
    // Return an error if the command's writes cannot be stored as hints. Do the same if the command wrote nothing here
    // but was sent to a leader earlier. That leader may have executed it, so the local result (possibly an error) must
    // not be reported as final.
    if (hasWritten || sentStamp > 0)
      return this.#refuse('this node cannot store the write as a hint (for later delivery to a leader) at the moment');
    this.#answer(result);
  }

  #storeHints(hints: HintedHandoff, { changes: written, stamp }: OverlayWrites, result: CommandResult): void {
    const { id } = this.#request;
    const ids = written.map((_, at) => (at === 0 ? id : this.#host.nextId()));
    const counts = new Map<number, number>();
    const onKept = (node: number): void => {
      counts.set(node, (counts.get(node) ?? 0) + 1);
      if (counts.get(node) !== ids.length) return;
      this.#done.push(node);
      this.lost(node);
    };
    this.#stored = { hints, ids, result };
    this.#done = [];
    this.#await('keeps', this.#isEnough([this.#self]) ? [] : this.#reachable());
    for (const [at, changes] of written.entries()) {
      const hint = { id: ids[at] as RequestId, partition: this.#request.partition(), stamp, changes };
      hints.keepOn(hint, this.#awaited, onKept);
    }
    if (this.#host.node.ports.probe.planted('hint-reply-before-sync')) this.#answer(result);
  }

  #isEnough(holders: readonly number[]): boolean {
    const { demand } = this.#request;
    return demand.isSloppy ? holders.length >= demand.count : isQuorumMet(demand, holders);
  }

  #endStoring(waits: boolean): void {
    assert(this.#stored !== undefined, 'hints must exist in this step');
    const { result, hints } = this.#stored;
    if (hints !== this.#host.hints())
      return this.#request.onEnd(unknownOutcome('this node could not write the hint to its disk'));
    // Wait for the local disk even if enough others replied. Otherwise a local read after a crash could miss this
    // write.
    if (!this.#done.includes(this.#self)) return;
    if (this.#isEnough(this.#done) || (!waits && this.#request.demand.isSloppy)) this.#answer(result);
    else if (!waits) this.#request.onEnd(unknownOutcome('too few replicas stored the write as a hint'));
  }

  #answer({ heldBy, reply }: CommandResult): void {
    const holders = this.#done;
    const mayBeStale = !this.#host.node.ports.probe.planted('exec-trusts-leaderless-read');
    this.#request.onEnd({ outcome: 'answered', reply: heldBy?.(holders) ?? reply, disks: holders.length, mayBeStale });
  }

  #refuse(why: string): void {
    this.#request.onEnd(this.#request.sentStamp > 0 ? unknownOutcome(why) : rejectedOutcome('unavailable', why));
  }
}
