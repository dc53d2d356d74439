/**
 * Stores a blind write of one key as a hint without routing it, if its level needs only this node and the key's record
 * is in memory here. Any other write, and any that fails here, is routed (`../hints/leaderless-command.ts`).
 *
 * 1. At the leader the command runs on the records themselves, and its log entry is copied into a hint. The record has
 *    the actor of this node's hints, so if the entry is undone, the hint is like any other.
 * 2. That requires the leader's log to have all earlier hints of this node, because the new version vector covers them.
 * 3. Otherwise the command runs on an overlay of the local replica and hints, like a routed command.
 */
import { assert } from '@torc/base/assert';
import { equalBytes } from '@torc/base/bytes';
import type { Level } from '@torc/base/consistency-level';
import { actorIdForHintedHandoffWrites } from '@torc/base/record/dot';
import { winningSiblingStamp } from '@torc/base/record/encoded-record';
import { copyToSlab } from '@torc/base/slab';
import type { HintedHandoff } from '@torc/cluster/hints/hinted-handoff';
import { type RecordChangesByteRange, recordChangesInByteRange } from '@torc/cluster/replication/changes';
import type { Hint } from '@torc/cluster/replication/messages';
import type { NodeParts } from '@torc/node/node-parts';
import type { Keyspace } from '@torc/node/store/keyspace';
import { ENTRY_HEADER_BYTES } from '@torc/storage/commit-log/entry';
import { type EngineKey, KEY_PREFIX_BYTES, readBucketFromKeyPrefix } from '@torc/storage/key';
import { ChangeListReader } from '../replication/replica-store/change-list.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { DirectHintWriterApi } from '../request.ts';
import type { PartitionRoutingTable } from './partition-routing-table.ts';
import type { RequestCounts } from './request-counts.ts';
import type { HintPolicy } from '../hints/hint-policy.ts';
import type { LeaderlessCommandHost } from '../hints/leaderless-command.ts';
import { MergedReplicaAndHintRecords } from '../hints/merged-replica-and-hint-records.ts';

export interface DirectHintWriterDeps extends Pick<ReplicationHost, 'appends' | 'store' | 'wake'> {
  readonly node: Pick<NodeParts, 'engine' | 'identity' | 'keyLocks' | 'ports' | 'recordStore' | 'stamps'>;
  readonly policy: HintPolicy;
  readonly counts: Pick<RequestCounts, 'localWrites'>;
  readonly routes: Pick<PartitionRoutingTable, 'demandOf' | 'refusal'>;
  readonly leaders: Pick<ReplicationHost, 'leadership' | 'partitions'>;
}

type Host = Pick<LeaderlessCommandHost, 'hints' | 'localReader' | 'nextId' | 'overlay'>;

interface RunningWrite {
  readonly key: EngineKey;
  readonly partition: number;
  readonly hints: HintedHandoff;
  readonly isAtLeader: boolean;
}

export class DirectHintWriter implements DirectHintWriterApi {
  readonly #deps: DirectHintWriterDeps;
  readonly #host: Host;
  #running: RunningWrite | undefined;

  constructor(deps: DirectHintWriterDeps, host: Host) {
    this.#deps = deps;
    this.#host = host;
  }

  begin(key: EngineKey, level: Level, own: Keyspace): Keyspace | undefined {
    const { identity, recordStore, stamps } = this.#deps.node;
    const hints = this.#host.hints();
    const partition = this.#deps.leaders.partitions.openAt(key.bucket, key.position);
    if (hints === undefined || partition === undefined || !this.#admits(partition, level, hints)) return undefined;
    const isAtLeader = this.#mayWriteAsLeader(partition, hints);
    if (isAtLeader) {
      this.#running = { key, partition, hints, isAtLeader };
      // Like every hint, it must exceed the stamps of a clock that is far ahead, or a flush's cutoff could drop it.
      stamps.exceed(stamps.highest);
      recordStore.running.begin(0);
      recordStore.writer.setActor(actorIdForHintedHandoffWrites(identity.actor));
      return own;
    }
    const merged = new MergedReplicaAndHintRecords(recordStore);
    if (this.#host.localReader.readCached([key], merged) !== true) return undefined;
    this.#running = { key, partition, hints, isAtLeader };
    return this.#host.overlay.begin(merged, true, 0);
  }

  end(): boolean {
    const write = this.#running;
    assert(write !== undefined, 'a hinted write ends after it has begun');
    this.#running = undefined;
    const isStored = write.isAtLeader ? this.#append(write) : this.#keep(write);
    if (isStored) this.#deps.counts.localWrites += 1;
    this.#deps.wake();
    return isStored;
  }

  #admits(partition: number, level: Level, hints: HintedHandoff): boolean {
    const { policy, routes, store } = this.#deps;
    const demand = routes.demandOf(partition, level);
    if ('impossible' in demand || demand.leaderless?.isFallback !== false || demand.leaderless.count > 1) return false;
    if (this.#deps.leaders.partitions.isSwitching(partition) || routes.refusal(partition) !== undefined) return false;
    return store.hinted.memoryBytes < policy.hintBytes && hints.waitedMs(partition) < policy.hintAgeMs;
  }

  /** A hint does not wait for locks, so it takes the overlay while there are any. */
  #mayWriteAsLeader(partition: number, hints: HintedHandoff): boolean {
    const { keyLocks, recordStore } = this.#deps.node;
    if (this.#deps.leaders.leadership?.hasRecentQuorum(partition) !== true) return false;
    return !keyLocks.any && !recordStore.slotLocks.any && hints.areInLog(partition);
  }

  #keep({ hints, partition }: RunningWrite): boolean {
    const { changes: written, isOverBudget, stamp } = this.#host.overlay.end();
    const [changes] = written;
    if (changes === undefined || isOverBudget || hints !== this.#host.hints()) return false;
    assert(written.length === 1, 'the command writes one key');
    hints.keep({ id: this.#host.nextId(), partition, stamp, changes });
    this.#deps.node.ports.probe.reached('hints: stored without routing');
    return true;
  }

  #append({ hints, key, partition }: RunningWrite): boolean {
    const { engine, identity, ports, recordStore } = this.#deps.node;
    recordStore.writer.setActor(identity.actor);
    const range = recordStore.running.end();
    if (range === undefined) return false;
    // Replication is stopped if a full disk has rolled a log batch back during the command.
    const leadership = this.#deps.leaders.leadership;
    const entry = leadership && copyEntryOf(key, range);
    const number =
      entry === undefined
        ? (leadership?.wrote(partition, range) ?? Number.POSITIVE_INFINITY)
        : hints.appendAndKeep(range, {
            id: this.#host.nextId(),
            partition,
            stamp: entry.stamp,
            changes: entry.changes,
          });
    this.#deps.appends.wrote(engine.openBatch, number);
    ports.probe.reached('hints: appended by their coordinator');
    return entry !== undefined;
  }
}

/** A command may also log other entries, such as the key count of a flush mark. They are no part of its hint. */
function copyEntryOf(key: EngineKey, range: RecordChangesByteRange): Pick<Hint, 'changes' | 'stamp'> | undefined {
  const list = recordChangesInByteRange(range);
  for (const entry = new ChangeListReader(list); entry.next();) {
    const { keyStart, keyEnd, end } = entry;
    if (readBucketFromKeyPrefix(list, keyStart) !== key.bucket) continue;
    if (!equalBytes(list, keyStart + KEY_PREFIX_BYTES, keyEnd, key.bytes, key.start, key.end)) continue;
    assert(!entry.isPatch, 'a blind write logs a whole record');
    return { changes: copyToSlab(list, keyStart - ENTRY_HEADER_BYTES, end), stamp: winningSiblingStamp(list, keyEnd) };
  }
  return undefined;
}
