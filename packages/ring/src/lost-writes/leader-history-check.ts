/**
 * Checks that a new leader has the committed writes of a returning replica, before that replica is overwritten. Raft
 * guarantees this only if no disk forgets. A majority that includes an undetected old copy of a disk may lack them.
 *
 * 1. A history that lacks any committed write of the replica also lacks its newest one. So the replica asks the leader
 *    only about its newest committed keys, the *witnesses*. A write is missing if the leader's version vector of the
 *    key does not cover it, and no purge, flush or eviction explains that.
 * 2. If a witness is missing, the replica asks about all its keys, saves the missing ones, and is then compared with
 *    the leader. It rejects the leader until they are on disk.
 * 3. A missing write of the tail proves nothing, because it may never have been committed. It is remembered for a
 *    minute, and saved only if some partition proves a loss.
 * 4. An ordinary failover skips the check: the winner's log position continued the replica's, and both were connected.
 *    Positions alone do not suffice, because an old copy of a disk can lead the same term a second time.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import { decodeRecord } from '@torc/base/record/codec';
import { VECTOR_PRUNE_THRESHOLD_ENTRIES } from '@torc/base/record/prune';
import type { Sibling, TorcRecord } from '@torc/base/record/record';
import { highestStamp, vectorCoversDot } from '@torc/base/record/version-vector';
import { tombstonePurgeHorizonOf } from '@torc/cluster/replication/persisted-state';
import type { Replica } from '@torc/cluster/replication/replica';
import { compareTerms, type Term } from '@torc/cluster/replication/term';
import { runInBackground } from '@torc/storage/background-errors';
import { EngineKey, FIRST_COLLECTION_PAGE_BUCKET, KEY_PREFIX_BYTES, readBucketFromKeyPrefix } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { CheckedWrite } from '@torc/wire/peer/disk-messages';
import type { TorcNode } from '@torc/node/node';
import { KeyReadResultView } from '@torc/node/store/views';
import { sleep } from '@torc/node/time/sleep';
import { refusalReply, type ReplyBody } from '../peers/peer-request.ts';
import { ChangeListReader, decodeDistinctKeys, keyBytesToString } from '../replication/replica-store/change-list.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { keyLineOf } from './key-lines.ts';
import type { LostWritesFile } from './lost-writes-file.ts';

const WITNESS_COUNT = 8;
const SEARCHED_CHANGES = 1024;
const TAIL_COUNT = 24;
const WRITES_PER_REQUEST = 256;
const ASK_WITHIN_MS = 1000;
/** A replica that has no proof of a loss follows its leader after this time without an answer. */
const GIVE_UP_MS = 1000;
const RETRY_MS = 1000;
/** A peer that has been connected for this long has met this node's leaders, and shares their history. */
const SETTLED_MS = 5000;
const TAILS = { keptMs: 60_000, keyBytes: 64 * 1024, totalBytes: 1024 * 1024 };

export interface LeaderHistoryCheckDeps extends PickNodeDependencies<'clock' | 'probe' | 'peers'> {
  readonly node: TorcNode;
  readonly leaders: ReplicationHost;
  readonly file: LostWritesFile;
}

/** The check of one replica, from the moment that it stopped following until it follows or leads again. */
interface Check {
  readonly replica: Replica;
  readonly leaderChanges: number;
  /** The first and the latest time of the current series of probes. */
  beganMs: number;
  probedMs: number;
  /** The newest term whose leader has passed the check. */
  passed: Term | undefined;
  isRunning: boolean;
  hasProof: boolean;
  retryAtMs: number;
}

export class LeaderHistoryCheck {
  readonly #deps: LeaderHistoryCheckDeps;
  readonly #checks = new WeakMap<Replica, Check>();
  readonly #reachedMs = new Map<number, number>();
  readonly #isSkipped: boolean;
  #tailLines: string[] = [];
  #tailsUntilMs = 0;
  #provedMs: number = Number.NEGATIVE_INFINITY;

  constructor(deps: LeaderHistoryCheckDeps) {
    this.#deps = deps;
    // With periodic syncs, the operator has accepted that a power failure loses committed writes.
    this.#isSkipped =
      deps.probe.planted('committed-tail-overwritten') || deps.node.engine.parts.tables.options.syncEveryMs > 0;
    deps.peers.handlers.on('reached', (peer) => this.#reachedMs.set(peer, deps.clock.monotonicMs()));
    deps.peers.handlers.onRequest('check-writes', (_from, { writes }) => this.#serve(writes));
  }

  /** See `ReplicationProtocolDeps.mayFollow`. */
  mayFollow(replica: Replica, term: Term): boolean {
    const { clock, peers } = this.#deps;
    if (this.#isSkipped || !peers.protocols.has(term.node, 6)) return true;
    const nowMs = clock.monotonicMs();
    const isSettled = nowMs - (this.#reachedMs.get(term.node) ?? nowMs) >= SETTLED_MS;
    const check = this.#checkOf(replica, nowMs);
    if (isSettled && !check.hasProof && compareTerms(replica.continuedIn, term) === 0) return true;
    if (check.passed !== undefined && compareTerms(check.passed, term) === 0) return true;
    if (nowMs - check.probedMs > GIVE_UP_MS) check.beganMs = nowMs;
    check.probedMs = nowMs;
    if (!check.isRunning && nowMs >= check.retryAtMs) {
      const { witnesses, tail } = this.#recentKeysOf(replica);
      if (witnesses.length + tail.length === 0) return true;
      check.isRunning = true;
      const running = this.#run(check, term, [...witnesses, ...tail]).finally(() => {
        check.isRunning = false;
        if (check.hasProof) check.retryAtMs = clock.monotonicMs() + RETRY_MS;
      });
      void runInBackground(clock, running);
    }
    return !check.hasProof && nowMs - check.beganMs >= GIVE_UP_MS;
  }

  /**
   * Saves the writes of a dropped replica that `leader` lacks. Resolves to false unless it has answered as the leader.
   */
  async checkDropped(partition: number, leader: number): Promise<boolean> {
    const { leaders, peers } = this.#deps;
    const { bits } = leaders.partitions;
    const isCurrent = (): boolean => !peers.isClosed && leaders.partitions.bits === bits;
    try {
      return await this.#saveAllMissing(partition, leader, 0, isCurrent);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      return true;
    }
  }

  #checkOf(replica: Replica, nowMs: number): Check {
    const { leaderChanges } = replica;
    const known = this.#checks.get(replica);
    if (known?.leaderChanges === leaderChanges) return known;
    const flags = { passed: undefined, isRunning: false, hasProof: false };
    const check = { replica, leaderChanges, beganMs: nowMs, probedMs: nowMs, retryAtMs: 0, ...flags };
    this.#checks.set(replica, check);
    return check;
  }

  #recentKeysOf(replica: Replica): { witnesses: Uint8Array[]; tail: Uint8Array[] } {
    const isOwn = (key: Uint8Array): boolean => this.#isClientKeyOf(replica.partition, key);
    const textOf = (key: Uint8Array): string => keyBytesToString(key, 0, key.length);
    const tail = decodeDistinctKeys(replica.tail()).filter(isOwn);
    const seen = new Set(tail.map(textOf));
    const witnesses: Uint8Array[] = [];
    for (const keys of [
      ...replica.backlog.newest(SEARCHED_CHANGES),
      ...this.#deps.leaders.store.witnesses.of(replica.partition),
    ]) {
      for (const key of decodeDistinctKeys([keys]).reverse()) {
        if (witnesses.length < WITNESS_COUNT && isOwn(key) && !seen.has(textOf(key))) witnesses.push(key.slice());
        seen.add(textOf(key));
      }
      if (witnesses.length === WITNESS_COUNT) break;
    }
    return { witnesses, tail: tail.slice(0, TAIL_COUNT).map((key) => key.slice()) };
  }

  #isClientKeyOf(partition: number, key: Uint8Array): boolean {
    const isClientKey = readBucketFromKeyPrefix(key, 0) < FIRST_COLLECTION_PAGE_BUCKET;
    return isClientKey && this.#deps.leaders.partitions.ofKey(key, 0) === partition;
  }

  async #run(check: Check, term: Term, likely: readonly Uint8Array[]): Promise<void> {
    const { leaders, node, probe } = this.#deps;
    try {
      // The first wait also moves the reads out of the protocol's call.
      await Promise.resolve();
      await node.load(likely.map(engineKeyOf));
      if (!this.#isCurrent(check)) return;
      // The replica may still get entries from its previous leader, so the keys are chosen as their records are read.
      const { witnesses, tail } = this.#recentKeysOf(check.replica);
      const keys = [...witnesses, ...tail];
      const writes = keys.flatMap((key) => checkedWriteOf(key, this.#recordOf(key)));
      const missing = await this.#missingAt(term.node, tombstonePurgeHorizonOf(check.replica.copy), writes);
      if (missing === undefined || !this.#isCurrent(check)) return;
      check.hasProof ||= missing.some((key) => witnesses.includes(key));
      if (!check.hasProof) await this.#rememberTail(missing);
      else {
        probe.reached('lost writes: a leader lacks a committed write');
        if (!(await this.#saveMissing(check, term.node))) return;
        leaders.leadership?.maintenance.discard(check.replica.partition);
        leaders.wake();
      }
    } catch (error) {
      // A damaged replica is repaired from its leader, whatever it held.
      if (!(error instanceof DamageError)) throw error;
    }
    check.passed = term;
  }

  /** Whether the replica still has the records that it had when the check began. */
  #isCurrent({ replica, leaderChanges }: Check): boolean {
    const isHeld = this.#deps.leaders.trusted?.maintenance.isCurrent(replica) === true;
    return isHeld && replica.leaderChanges === leaderChanges && replica.copy.state === 'whole';
  }

  async #rememberTail(keys: readonly Uint8Array[]): Promise<void> {
    const { clock, file } = this.#deps;
    const nowMs = clock.monotonicMs();
    if (nowMs - this.#provedMs < TAILS.keptMs) return file.save(keys.map((key) => (max) => this.#lineOf(key, max)));
    if (keys.length === 0) return;
    if (nowMs >= this.#tailsUntilMs) this.#tailLines = [];
    this.#tailsUntilMs = nowMs + TAILS.keptMs;
    let leftBytes = this.#tailLines.reduce((left, { length }) => left - length, TAILS.totalBytes);
    for (const key of keys) {
      const line = leftBytes > 0 ? this.#lineOf(key, TAILS.keyBytes) : '';
      leftBytes -= line.length;
      if (line !== '') this.#tailLines.push(line);
    }
  }

  /** Returns false if it must be repeated, because the leader did not answer. */
  async #saveMissing(check: Check, leader: number): Promise<boolean> {
    const { clock, file } = this.#deps;
    const { partition, copy } = check.replica;
    this.#provedMs = clock.monotonicMs();
    const tailLines = this.#provedMs < this.#tailsUntilMs ? this.#tailLines : [];
    this.#tailLines = [];
    await file.save(tailLines.map((line) => () => line));
    return this.#saveAllMissing(partition, leader, tombstonePurgeHorizonOf(copy), () => this.#isCurrent(check));
  }

  async #saveAllMissing(
    partition: number,
    leader: number,
    horizon: number,
    isCurrent: () => boolean,
  ): Promise<boolean> {
    const { clock, file, leaders } = this.#deps;
    for (let from: Uint8Array | undefined; isCurrent(); await sleep(clock, 0)) {
      const page = leaders.store.page(partition, from);
      if (page === undefined) await sleep(clock, 1);
      else {
        const missing = await this.#missingAt(leader, horizon, this.#writesIn(partition, page.changes));
        if (missing === undefined || !isCurrent()) return false;
        await file.save(missing.map((key) => (maxBytes) => this.#lineOf(key, maxBytes)));
        if (page.next === undefined) return isCurrent();
        from = page.next;
      }
    }
    return false;
  }

  #writesIn(partition: number, changes: Uint8Array): CheckedWrite[] {
    const writes: CheckedWrite[] = [];
    for (const reader = new ChangeListReader(changes); reader.next(); ) {
      const key = changes.slice(reader.keyStart, reader.keyEnd);
      if (reader.isRange || reader.isAbsent || !this.#isClientKeyOf(partition, key)) continue;
      writes.push(...checkedWriteOf(key, decodeRecord(changes, reader.keyEnd, reader.end)));
    }
    return writes;
  }

  /** Returns the keys of the writes that the leader lacks, or `undefined` if it did not answer. */
  async #missingAt(
    leader: number,
    horizon: number,
    stored: readonly CheckedWrite[],
  ): Promise<Uint8Array[] | undefined> {
    const { clock, peers } = this.#deps;
    // A write below this replica's horizon has reached all others, which may have purged it.
    const all = stored.filter(({ dotStamp }) => dotStamp >= horizon);
    const keys: Uint8Array[] = [];
    for (let at = 0; at < all.length; at += WRITES_PER_REQUEST) {
      const writes = all.slice(at, at + WRITES_PER_REQUEST);
      const reply = await peers.ask(leader, { kind: 'check-writes', writes }, clock.monotonicMs() + ASK_WITHIN_MS);
      if (typeof reply === 'string' || reply.kind !== 'writes-checked') return undefined;
      keys.push(...reply.missing.flatMap((index) => writes[index]?.key ?? []));
    }
    return keys;
  }

  #lineOf(encoded: Uint8Array, maxBytes: number): string {
    const { engine, keyspace } = this.#deps.node;
    const key = engineKeyOf(encoded);
    const version = this.#recordOf(encoded)?.siblings[0];
    if (version === undefined) return '';
    return engine.withLoaded(() => {
      const collection =
        version.type === undefined
          ? undefined
          : keyspace.openCollection(key.bucket, key.bytes, key.start, key.end, new KeyReadResultView());
      return keyLineOf({ key, version, collection }, maxBytes);
    });
  }

  #recordOf(key: Uint8Array): TorcRecord | undefined {
    const { engine } = this.#deps.node;
    const view = new RecordView();
    const isFound = engine.withLoaded(() => engine.read(engineKeyOf(key), view));
    return isFound ? decodeRecord(view.bytes, view.start, view.end) : undefined;
  }

  async #serve(received: readonly CheckedWrite[]): Promise<ReplyBody> {
    const { leaders, node } = this.#deps;
    const writes = received.map((write) => ({ ...write, key: write.key.slice() }));
    if (writes.some(({ key }) => key.length < KEY_PREFIX_BYTES)) return refusalReply('bad-message', 'invalid key');
    try {
      await node.load(writes.map(({ key }) => engineKeyOf(key)));
      const missing: number[] = [];
      for (const [index, write] of writes.entries()) {
        const [leadership, partition] = [leaders.trusted, leaders.partitions.ofKey(write.key, 0)];
        if (partition === undefined || leadership?.leaderOf(partition) !== node.identity.actor)
          return refusalReply('placement-unknown', 'this node does not lead the partition');
        if (this.#lacks(write)) missing.push(index);
      }
      return { kind: 'writes-checked', missing };
    } catch (error) {
      if (error instanceof DamageError) return refusalReply('damaged', error.message);
      if (error instanceof DiskError) return refusalReply('stopped', error.message);
      throw error;
    }
  }

  #lacks({ key, actor, dotStamp: stamp, isValue }: CheckedWrite): boolean {
    const { engine, evictor } = this.#deps.node;
    const engineKey = engineKeyOf(key);
    if (evictor.horizons.purgingEarly().includes(engineKey.bucket)) return false;
    if (stamp <= engine.flushMarks.stampOf(engineKey)) return false;
    const record = this.#recordOf(key);
    const isAbsent = record === undefined || isAbsentRecord(record);
    // The asking replica may itself be an old copy, and have missed a delete whose tombstone has been purged.
    const mayBePurged = stamp <= (engine.parts.compactor.purgedStamps.get(engineKey.bucket) ?? 0);
    if (isAbsent) return isValue && !mayBePurged;
    if (mayBePurged && highestStamp(record.vector) > stamp) return false;
    // A long vector may have been pruned.
    return record.vector.length < VECTOR_PRUNE_THRESHOLD_ENTRIES && !vectorCoversDot(record.vector, { actor, stamp });
  }
}

function engineKeyOf(key: Uint8Array): EngineKey {
  return new EngineKey().pointAtEncoded(key, 0, key.length);
}

function isAbsentRecord({ siblings }: TorcRecord): boolean {
  return siblings[0]?.dot.actor === 0;
}

function checkedWriteOf(key: Uint8Array, record: TorcRecord | undefined): CheckedWrite[] {
  if (record === undefined || isAbsentRecord(record)) return [];
  const { dot, tombstone } = record.siblings[0] as Sibling;
  return [{ key, actor: dot.actor, dotStamp: dot.stamp, isValue: tombstone !== true }];
}
