/**
 * Connects the commands that are served without a leader (`../hints/leaderless-command.ts`) to this node's replicas,
 * hints and peers. It also serves the fetches of other nodes' such commands.
 */
import { ByteRange } from '@torc/base/byte-range';
import type { Leadership } from '@torc/cluster/leadership';
import { REPLICATION_LIMITS } from '@torc/cluster/replication/codec/limits';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { MergedReplicaAndHintRecords, encodeChangeList } from '../hints/merged-replica-and-hint-records.ts';
import { DirectHintWriter } from './direct-hint-writer.ts';
import { LeaderlessRecordOverlay } from '../hints/leaderless-record-overlay.ts';
import { type HintedWrite, HintRecordBuilder } from '../hints/hint-record-builder.ts';
import { LocalReplicaAndHintReader } from '../hints/local-replica-and-hint-reader.ts';
import { LeaderlessCommand, type LeaderlessCommandHost } from '../hints/leaderless-command.ts';
import { ReplicaSelector } from '../hints/replica-selector.ts';
import type { HintPolicy } from '../hints/hint-policy.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { CommandRunner, RequestId, RequestOutcome, RoutedRequest } from '../request.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { ForwardedRequest } from './forwarded-request.ts';
import type { ForwardingQueues } from './forwarding-queues.ts';
import type { PartitionRoutingTable } from './partition-routing-table.ts';
import type { RequestCounts } from './request-counts.ts';

export interface LeaderlessServiceDeps
  extends PickNodeDependencies<'peers' | 'ring' | 'recoveryStatus'>,
    Pick<ReplicationHost, 'appends' | 'store' | 'wake'> {
  readonly node: Pick<
    NodeParts,
    | 'advice'
    | 'engine'
    | 'evictor'
    | 'identity'
    | 'keyChanges'
    | 'keyLocks'
    | 'limits'
    | 'ports'
    | 'recordStore'
    | 'stamps'
  >;
  readonly leaders: Pick<ReplicationHost, 'leadership' | 'partitions'>;
  readonly bootId: number;
  readonly policy: HintPolicy;
  readonly counts: RequestCounts;
  readonly routes: Pick<PartitionRoutingTable, 'demandOf' | 'isReachable' | 'refusal'>;
  readonly forwarding: Pick<ForwardingQueues, 'send'>;
  runner(): CommandRunner;
  nextId(): RequestId;
}

const FETCH = {
  attempt: 0,
  firstSentStamp: 0,
  withinMs: 0,
  level: 'one',
  writes: false,
  isRetry: false,
  isFetch: true,
  gap: 0,
} as const;

/**
 * Request options for reading keys from a stand-in. A stand-in is a node that has no replica of the partition, but
 * temporarily stores the writes (hints) meant for an unreachable replica.
 */
const STAND_IN_FETCH = { ...FETCH, level: 'quorum' } as const;

export class LeaderlessService {
  /** Commands that needed a leader but were served without one. */
  fallbackCount = 0;
  readonly directWriter: DirectHintWriter;
  readonly #deps: LeaderlessServiceDeps;
  readonly #host: LeaderlessCommandHost;

  constructor(deps: LeaderlessServiceDeps) {
    this.#deps = deps;
    this.#host = this.#makeHost();
    this.directWriter = new DirectHintWriter(deps, this.#host);
  }

  get selector(): ReplicaSelector {
    return this.#host.selector;
  }

  /** Answers a peer that asks for this node's records and hints. */
  serveFetch(request: ForwardedRequest): void {
    const merged = new MergedReplicaAndHintRecords(this.#deps.node.recordStore, true);
    const keys = merged.addList(request.body);
    this.#host.localReader.read(keys, merged, (hasCompleteReplica) => {
      const showsHints = request.level === STAND_IN_FETCH.level && this.#host.hints() !== undefined;
      // The peer could copy a write that may still be restamped into a hint of its own.
      const mayShow = this.#deps.store.hinted.count === 0 || this.#deps.recoveryStatus.isAcceptedBy(request.node);
      const shown = mayShow && (hasCompleteReplica || showsHints) ? [...keys, ...merged.markKeys] : [];
      const reply = encodeChangeList(shown, (key) => merged.get(key));
      request.kind = 'fetched';
      request.answer(reply.length <= REPLICATION_LIMITS.changesBytes ? ByteRange.of(reply) : undefined);
    });
  }

  /** See `LeaderlessRequestsDeps.prepareLeaderless`. */
  prepare(request: RoutedRequest, onEnd: (outcome: RequestOutcome) => void): LeaderlessCommand | 'never' | 'later' {
    const demand = request.demand.leaderless;
    if (demand === undefined) return 'never';
    if (this.#host.hints() === undefined) return 'later';
    const keys = this.#deps.runner().hintableKeys(request.body);
    const sentStamp = request.mayHaveWritten ? request.firstSentStamp : 0;
    // Without a leader, writes are stored as hints and delivered later. That is impossible in two cases, in which only
    // a leader can serve the command:
    // - The command does not support hints (`hintableKeys` returned undefined).
    // - A leader may already have run the write, and the database keeps concurrent versions (siblings). A hint could
    //   then make the write appear twice.
    if (keys === undefined || (sentStamp > 0 && keys.some((key) => this.#host.maker.keepsSiblings(key))))
      return 'never';
    if (demand.isFallback) this.fallbackCount += 1;
    if (!request.writes)
      for (const key of keys) this.#deps.node.keyChanges.listener?.readWithoutLeader(key, request.client);
    return new LeaderlessCommand(this.#host, {
      command: request,
      partition: () => request.partition,
      id: { node: this.#deps.node.identity.actor, boot: this.#deps.bootId, count: request.count },
      keys,
      demand,
      sentStamp,
      onEnd,
    });
  }

  #makeHost(): LeaderlessCommandHost {
    const deps = this.#deps;
    const { store, node, recoveryStatus } = deps;
    // While the node's disk may have been restored from an older copy, the node must not serve reads from that disk or
    // generate ids for new writes.
    const trusted = (): Leadership | undefined =>
      recoveryStatus.state === 'sound' ? deps.leaders.leadership : undefined;
    const hasCompleteReplica = ({ bucket, position }: EngineKey): boolean => {
      const partition = deps.leaders.partitions.at(bucket, position);
      return partition !== undefined && trusted()?.hasCompleteReplica(partition) === true;
    };
    const maker = new HintRecordBuilder(node, () => store.hinted.memoryBytes >= deps.policy.hintBytes);
    const hasRoomFor = ({ key, next }: Pick<HintedWrite, 'key' | 'next'>): boolean =>
      next.tombstone || node.evictor.hasRoomForHint(key, next.expiresAtMs !== 0, store.hinted);
    return {
      node,
      policy: deps.policy,
      runner: () => deps.runner(),
      nextId: () => deps.nextId(),
      wake: () => deps.wake(),
      localReader: new LocalReplicaAndHintReader({ node, hasCompleteReplica, hinted: () => store.hinted }),
      selector: new ReplicaSelector(deps.ring, deps.counts.replicaReads),
      maker,
      overlay: new LeaderlessRecordOverlay({ node, maker, hasRoomFor }),
      hints: () => (trusted()?.isPlaced === true && deps.ring.keepsHints ? trusted()?.hints : undefined),
      isReachable: (peer) => deps.routes.isReachable(peer),
      sinceRedialMs: (peer) => deps.peers.sinceRedialMs(peer),
      standInsOf: (partition) => deps.leaders.partitions.standInsOf(partition),
      fetch: (to, count, rangeId, body, isStandIn) =>
        deps.forwarding.send(to, { ...(isStandIn ? STAND_IN_FETCH : FETCH), count, rangeId, body }),
    };
  }
}
