/**
 * Tells a replica which of its writes this node lacks, as the leader of their partition or a possible successor. A
 * write is missing if the key's version vector does not cover it, and no purge or flush explains that.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import { actorIdForHintedHandoffWrites } from '@torc/base/record/dot';
import { VECTOR_PRUNE_THRESHOLD_ENTRIES } from '@torc/base/record/prune';
import { highestStamp, vectorCoversDot } from '@torc/base/record/version-vector';
import { databaseOfBucket, KEY_PREFIX_BYTES } from '@torc/storage/key';
import type { CheckedWrite, CheckWritesRequest } from '@torc/wire/peer/disk-messages';
import type { TorcNode } from '@torc/node/node';
import { refusalReply, type ReplyBody } from '../peers/peer-request.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { PeerRestarts } from './peer-restarts.ts';
import { engineKeyOf, isAbsentRecord, type StoredWrites } from './stored-writes.ts';

export interface WriteCheckServerDeps {
  readonly node: TorcNode;
  readonly leaders: ReplicationHost;
  readonly stored: StoredWrites;
  readonly restarts: PeerRestarts;
}

export class WriteCheckServer {
  readonly #deps: WriteCheckServerDeps;

  constructor(deps: WriteCheckServerDeps) {
    this.#deps = deps;
  }

  async serve({ writes: received, mayBeFollower }: CheckWritesRequest): Promise<ReplyBody> {
    const { leaders, node, restarts, stored } = this.#deps;
    const writes = received.map((write) => ({ ...write, key: write.key.slice() }));
    if (writes.some(({ key }) => key.length < KEY_PREFIX_BYTES)) return refusalReply('bad-message', 'invalid key');
    try {
      await stored.load(writes.map(({ key }) => key));
      const missing: number[] = [];
      let replicas: readonly number[] = [];
      for (const [index, write] of writes.entries()) {
        const [leadership, partition] = [leaders.trusted, leaders.partitions.ofKey(write.key, 0)];
        const mayAnswer =
          partition !== undefined &&
          (leadership?.leaderOf(partition) === node.identity.actor ||
            (mayBeFollower && leadership?.maintenance.isWhole(partition) === true));
        if (!mayAnswer) return refusalReply('placement-unknown', 'this node does not lead the partition');
        if (!this.#lacks(write)) continue;
        if (missing.push(index) === 1) replicas = leaders.partitions.countedOf(partition);
      }
      return { kind: 'writes-checked', missing, boots: restarts.bootsOf(replicas) };
    } catch (error) {
      if (error instanceof DamageError) return refusalReply('damaged', error.message);
      if (error instanceof DiskError) return refusalReply('stopped', error.message);
      throw error;
    }
  }

  #lacks({ key, actor, dotStamp: stamp, isValue }: CheckedWrite): boolean {
    const { leaders, node, stored } = this.#deps;
    const { engine, evictor } = node;
    const engineKey = engineKeyOf(key);
    if (stamp <= engine.flushMarks.stampOf(engineKey)) return false;
    // The asking replica may have missed a delete whose tombstone has been purged: in a cache, or as an old copy.
    const mayBeEvicted = stamp <= evictor.settings.horizonOf(databaseOfBucket(engineKey.bucket));
    const mayBePurged = mayBeEvicted || stamp <= (engine.parts.compactor.purgedStamps.get(engineKey.bucket) ?? 0);
    const record = stored.recordOf(key);
    if (record === undefined || isAbsentRecord(record))
      return !mayBePurged && (isValue || stamp > leaders.store.highestHorizon);
    if (mayBePurged && highestStamp(record.vector) > stamp) return false;
    // A hint with an older stamp can arrive after the purge.
    if (mayBeEvicted && record.siblings.some(({ dot }) => dot.actor >= actorIdForHintedHandoffWrites(0))) return false;
    // A long vector may have been pruned.
    return record.vector.length < VECTOR_PRUNE_THRESHOLD_ENTRIES && !vectorCoversDot(record.vector, { actor, stamp });
  }
}
