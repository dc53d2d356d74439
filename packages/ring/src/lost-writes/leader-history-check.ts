/**
 * Checks that a new leader has the committed writes of a returning replica, before that replica is overwritten. Raft
 * guarantees this only if no disk forgets. A majority that includes an undetected old copy of a disk may lack them.
 *
 * 1. A history that lacks any committed write of the replica also lacks its newest one. So the replica asks the leader
 *    only about its newest committed keys, the *witnesses*.
 * 2. If a witness is missing, the replica asks about all its keys, saves the missing ones, and is then compared with
 *    the leader. It rejects the leader until they are on disk.
 * 3. A missing write of the tail may never have been committed, so `TailSaver` decides whether to save it. If the
 *    leader does not answer, the witnesses are treated alike.
 * 4. An ordinary failover skips the check: the winner's log position continued the replica's, and both were connected.
 *    Positions alone do not suffice, because an old copy of a disk can lead the same term a second time.
 * 5. A peer that has connected only recently is asked as soon as the leader is lost. If it has the writes, step 4
 *    applies to it too.
 * 6. After a fork, witnesses and log positions can agree while records differ. So a proof is reported to the voters,
 *    which start a new generation. A replica of an earlier generation always takes step 2.
 */
import { compareKeys } from '@torc/storage/key';
import { assert } from '@torc/base/assert';
import { DamageError } from '@torc/base/errors';
import { logPositionOf, tombstonePurgeHorizonOf } from '@torc/cluster/replication/persisted-state';
import type { Replica, ReplicaConfiguration } from '@torc/cluster/replication/replica';
import { compareTerms, type Term } from '@torc/cluster/replication/term';
import { generationOf } from '@torc/cluster/topology/forks';
import { runInBackground } from '@torc/storage/background-errors';
import type { CheckedWrite, MemberBoot } from '@torc/wire/peer/disk-messages';
import type { TorcNode } from '@torc/node/node';
import { sleep } from '@torc/node/time/sleep';
import { decodeDistinctKeys } from '../replication/replica-store/change-list.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { ForkReporter } from './fork-reporter.ts';
import type { LostWritesFile } from './lost-writes-file.ts';
import type { PeerRestarts } from './peer-restarts.ts';
import { StoredWrites, textOf } from './stored-writes.ts';
import { type LeaderAnswer, otherReplicasOf, TAILS_KEPT_MS, TailSaver } from './tail-saver.ts';
import { WriteCheckServer } from './write-check-server.ts';

const WRITES_PER_REQUEST = 256;
const ASK_WITHIN_MS = 3000;
/** Without an answer for this long and to two requests, a replica saves its newest writes as uncertain, and follows. */
const GIVE_UP_MS = 1000;
const RETRY_MS = 1000;
/** A peer that has been connected for this long has met this node's leaders, and shares their history. */
const SETTLED_MS = 5000;
/** A replaced replica that has found no leader for this long saves its newest writes as uncertain, and waits on. */
const REPLACED_REPORT_MS = 60_000;

export interface LeaderHistoryCheckDeps extends PickNodeDependencies<'clock' | 'probe' | 'peers' | 'ring'> {
  readonly node: TorcNode;
  readonly leaders: ReplicationHost;
  readonly file: LostWritesFile;
  readonly uncertainFile: LostWritesFile;
  readonly restarts: PeerRestarts;
  readonly forks: Pick<ForkReporter, 'report'>;
}

/** The check of one replica, from the moment that it stopped following until it follows or leads again. */
interface Check {
  readonly replica: Replica;
  readonly leaderChanges: number;
  /** The first request that the leader of a term has not answered. */
  unanswered: { readonly term: Term; readonly askedMs: number } | undefined;
  /** The newest term whose leader has passed the check. */
  passed: Term | undefined;
  /** The peers that had the replica's newest writes before the election, each with the time of its connection. */
  readonly upToDatePeers: Map<number, number | undefined>;
  isRunning: boolean;
  hasProof: boolean;
  retryAtMs: number;
  /** It outlasts the term, because a leader steps down while it waits for this replica. */
  scan: Scan | undefined;
}

/** The check of all records of a replica against one leader. */
interface Scan {
  readonly leader: number;
  /** The next page. */
  from?: Uint8Array;
  /** The keys whose missing writes are only uncertain. */
  readonly tail?: ReadonlySet<string>;
}

export class LeaderHistoryCheck {
  readonly #deps: LeaderHistoryCheckDeps;
  readonly #stored: StoredWrites;
  readonly #tails: TailSaver;
  readonly #checks = new WeakMap<Replica, Check>();
  /** The checks of the replicas that have lost their leader in this turn. */
  readonly #leaderless = new Set<Check>();
  readonly #reachedMs = new Map<number, number>();
  readonly #isSkipped: boolean;
  /** The horizon from before the latest reconnects. An outdated leader raises its own as soon as gossip resumes. */
  #earlierHorizon = { stamp: 0, untilMs: Number.NEGATIVE_INFINITY };

  constructor(deps: LeaderHistoryCheckDeps) {
    const stored = new StoredWrites(deps);
    const server = new WriteCheckServer({ ...deps, stored });
    this.#deps = deps;
    this.#stored = stored;
    this.#tails = new TailSaver({ ...deps, stored });
    // With periodic syncs, the operator has accepted that a power failure loses committed writes.
    this.#isSkipped =
      deps.probe.planted('committed-tail-overwritten') || deps.node.engine.parts.tables.options.syncEveryMs > 0;
    deps.peers.handlers.on('reached', (peer) => this.#onReached(peer));
    deps.peers.handlers.onRequest('check-writes', (_from, request) => server.serve(request));
  }

  /** Whether the leader of `term` may overwrite the replica. If that is unknown, this starts the check. */
  mayFollow(replica: Replica, term: Term): boolean {
    assert(replica.copy.state === 'whole', 'only a complete replica checks a leader');
    assert(term.placement === replica.placement.number, 'only a leader of the current placement is checked');
    return !this.#isNeeded(replica, term) || this.#begin(replica, term);
  }

  /** Checks the possible successors while the lease runs out, so that the election does not wait for the check. */
  onLeaderLost(replica: Replica): void {
    if (this.#isSkipped || this.#unsettledPeersOf(replica).length === 0) return;
    if (this.#leaderless.size === 0) this.#deps.clock.setTimer(0, () => this.#checkSuccessors());
    this.#leaderless.add(this.#checkOf(replica));
  }

  /**
   * Saves the writes of a dropped replica that `leader` lacks. Resolves to false unless it has answered as the leader.
   */
  async checkDropped(partition: number, leader: number): Promise<boolean> {
    const { leaders, peers } = this.#deps;
    const { bits } = leaders.partitions;
    const isCurrent = (): boolean => !peers.isClosed && leaders.partitions.bits === bits;
    try {
      return await this.#saveAllMissing(partition, { leader }, 0, isCurrent);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      return true;
    }
  }

  /**
   * Checks a dropped replica against whichever replica of `next` leads, however long that takes. Its records must stay
   * until this resolves. Resolves to false if a stop or a doubling has interrupted the check.
   */
  async checkReplaced(replica: Replica, next: ReplicaConfiguration): Promise<boolean> {
    if (this.#isSkipped) return true;
    const { clock, forks, leaders, peers } = this.#deps;
    const { partition } = replica;
    const [{ witnesses, tail }, { bits }] = [this.#stored.recentKeysOf(replica), leaders.partitions];
    const horizon = tombstonePurgeHorizonOf(replica.copy);
    const hasForked = isOfEarlierGeneration(replica, { placement: next.number });
    const tailKeys = new Set(decodeDistinctKeys(replica.tail()).map(textOf));
    const isInterrupted = (): boolean => peers.isClosed || leaders.partitions.bits !== bits;
    const isCurrent = (): boolean => !isInterrupted() && !leaders.store.holds(partition);
    let reportAtMs = clock.monotonicMs() + REPLACED_REPORT_MS;
    try {
      await Promise.resolve();
      await this.#stored.load([...witnesses, ...tail]);
      const writes = this.#stored.writesOf([...witnesses, ...tail]);
      for (; (writes.length > 0 || hasForked) && isCurrent(); await sleep(clock, RETRY_MS)) {
        for (const leader of leaders.partitions.countedOf(partition)) {
          const answer = await this.#ask(leader, horizon, writes);
          if (answer === undefined || !isCurrent()) continue;
          const hasProof = provesLoss(answer, witnesses, horizon);
          if (hasProof) {
            forks.report([...replica.placement.replicas, ...next.replicas].map((one) => one.node));
            await this.#tails.saveKeptTails(true);
          } else if (!hasForked) {
            await this.#tails.keepTail(replica, leader, answer);
            return true;
          }
          const scan = hasProof ? { leader } : { leader, tail: tailKeys };
          if (await this.#saveAllMissing(partition, scan, horizon, isCurrent)) return true;
        }
        if (clock.monotonicMs() < reportAtMs || !isCurrent()) continue;
        reportAtMs = Infinity;
        await this.#tails.saveUncertain(replica, 0, writes, undefined);
      }
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
    }
    return !isInterrupted();
  }

  #onReached(peer: number): void {
    const nowMs = this.#deps.clock.monotonicMs();
    const { stamp, untilMs } = this.#earlierHorizon;
    this.#reachedMs.set(peer, nowMs);
    this.#earlierHorizon = {
      stamp: nowMs < untilMs ? stamp : this.#deps.leaders.store.highestHorizon,
      untilMs: nowMs + TAILS_KEPT_MS,
    };
  }

  #isSettled(peer: number): boolean {
    const nowMs = this.#deps.clock.monotonicMs();
    return nowMs - (this.#reachedMs.get(peer) ?? nowMs) >= SETTLED_MS;
  }

  #unsettledPeersOf(replica: Replica): number[] {
    const { peers, ring } = this.#deps;
    return otherReplicasOf(replica, ring.actor).filter((peer) => !this.#isSettled(peer) && peers.isConnected(peer));
  }

  #checkSuccessors(): void {
    const { clock, peers } = this.#deps;
    for (const check of this.#leaderless)
      if (!peers.isClosed && this.#isCurrent(check)) void runInBackground(clock, this.#findUpToDatePeers(check));
    this.#leaderless.clear();
  }

  /** A peer that lacks a write proves nothing, because it may not become the leader. */
  async #findUpToDatePeers({ replica, upToDatePeers }: Check): Promise<void> {
    const { witnesses, tail } = this.#stored.recentKeysOf(replica);
    const { writes } = await this.#newestWritesOf(replica, [...witnesses, ...tail]);
    const ask = async (peer: number): Promise<void> => {
      const reachedMs = this.#reachedMs.get(peer);
      const answer = await this.#ask(peer, tombstonePurgeHorizonOf(replica.copy), writes, true);
      if (answer?.missing.length === 0) upToDatePeers.set(peer, reachedMs);
    };
    await Promise.all(this.#unsettledPeersOf(replica).map(ask));
  }

  #isNeeded(replica: Replica, term: Term): boolean {
    if (this.#isSkipped) return false;
    const check = this.#checkOf(replica);
    const isUpToDate = check.upToDatePeers.get(term.node) === (this.#reachedMs.get(term.node) ?? Number.NaN);
    const isContinued = compareTerms(replica.continuedIn, term) === 0;
    const mayHaveForked = check.hasProof || isOfEarlierGeneration(replica, term);
    if ((isUpToDate || this.#isSettled(term.node)) && isContinued && !mayHaveForked) return false;
    return check.passed === undefined || compareTerms(check.passed, term) !== 0;
  }

  /** Starts the check, unless it is running or waits for a retry. Returns true if there is nothing to check. */
  #begin(replica: Replica, term: Term): boolean {
    const { clock } = this.#deps;
    const check = this.#checkOf(replica);
    if (check.isRunning || clock.monotonicMs() < check.retryAtMs) return false;
    const { witnesses, tail } = this.#stored.recentKeysOf(replica);
    if (witnesses.length + tail.length === 0 && !isOfEarlierGeneration(replica, term)) return true;
    const run = async (): Promise<void> => {
      let hasFailed = true;
      try {
        await this.#run(check, term, [...witnesses, ...tail]);
        hasFailed = false;
      } finally {
        check.isRunning = false;
        if (check.hasProof || hasFailed) check.retryAtMs = clock.monotonicMs() + RETRY_MS;
      }
    };
    check.isRunning = true;
    void runInBackground(clock, run());
    return false;
  }

  #checkOf(replica: Replica): Check {
    const { leaderChanges } = replica;
    const known = this.#checks.get(replica);
    if (known?.leaderChanges === leaderChanges) return known;
    const flags = { isRunning: false, hasProof: false, scan: undefined, upToDatePeers: new Map() };
    const check = { replica, leaderChanges, unanswered: undefined, passed: undefined, retryAtMs: 0, ...flags };
    this.#checks.set(replica, check);
    return check;
  }

  /** A damaged replica has no writes to check. It is repaired from its leader, whatever it held. */
  async #newestWritesOf(
    replica: Replica,
    likely: readonly Uint8Array[],
  ): Promise<{ witnesses: Uint8Array[]; writes: CheckedWrite[] }> {
    try {
      // The first wait also moves the reads out of the protocol's call.
      await Promise.resolve();
      await this.#stored.load(likely);
      if (!this.#isCurrent(this.#checkOf(replica))) return { witnesses: [], writes: [] };
      // The replica may still get entries from its previous leader, so the keys are chosen as their records are read.
      const { witnesses, tail } = this.#stored.recentKeysOf(replica);
      return { witnesses, writes: this.#stored.writesOf([...witnesses, ...tail]) };
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      return { witnesses: [], writes: [] };
    }
  }

  async #run(check: Check, term: Term, likely: readonly Uint8Array[]): Promise<void> {
    const { clock, forks, leaders, probe } = this.#deps;
    const { replica } = check;
    const hasForked = isOfEarlierGeneration(replica, term);
    try {
      const { witnesses, writes } = await this.#newestWritesOf(replica, likely);
      if (!this.#isCurrent(check)) return;
      const askedMs = clock.monotonicMs();
      const horizon = tombstonePurgeHorizonOf(replica.copy);
      const answer = await this.#ask(term.node, horizon, writes);
      if (!this.#isCurrent(check)) return;
      if (answer !== undefined && !check.hasProof && provesLoss(answer, witnesses, horizon)) {
        probe.reached('lost writes: a leader lacks a committed write');
        if (!hasForked) forks.report(otherReplicasOf(replica, this.#deps.ring.actor));
        check.hasProof = true;
      }
      if (answer === undefined) {
        if (hasForked || !this.#givesUp(check, term, askedMs)) return;
        await this.#tails.saveUncertain(replica, term.node, writes, undefined);
      } else if (!check.hasProof && !hasForked) await this.#tails.keepTail(replica, term.node, answer);
      else {
        if (!(await this.#saveMissing(check, term.node))) return;
        leaders.leadership?.maintenance.discard(replica.partition);
        leaders.wake();
      }
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
    }
    check.passed = term;
  }

  #givesUp(check: Check, term: Term, askedMs: number): boolean {
    const { unanswered, hasProof } = check;
    if (unanswered !== undefined && compareTerms(unanswered.term, term) === 0)
      return !hasProof && this.#deps.clock.monotonicMs() - unanswered.askedMs >= GIVE_UP_MS;
    check.unanswered = { term, askedMs };
    return false;
  }

  /** Whether the replica still has the records that it had when the check began. */
  #isCurrent({ replica, leaderChanges }: Check): boolean {
    const isHeld = this.#deps.leaders.trusted?.maintenance.isCurrent(replica) === true;
    return isHeld && replica.leaderChanges === leaderChanges && replica.copy.state === 'whole';
  }

  /** Returns false if it must be repeated, because the leader did not answer. */
  async #saveMissing(check: Check, leader: number): Promise<boolean> {
    const { replica, hasProof } = check;
    await this.#tails.saveKeptTails(hasProof);
    if (check.scan?.leader !== leader)
      check.scan = { leader, tail: new Set(hasProof ? [] : decodeDistinctKeys(replica.tail()).map(textOf)) };
    const horizon = tombstonePurgeHorizonOf(replica.copy);
    return this.#saveAllMissing(replica.partition, check.scan, horizon, () => this.#isCurrent(check));
  }

  async #saveAllMissing(partition: number, scan: Scan, horizon: number, isCurrent: () => boolean): Promise<boolean> {
    const { clock, file, leaders, uncertainFile } = this.#deps;
    const isUncertain = ({ key, dotStamp }: CheckedWrite): boolean =>
      dotStamp < horizon || scan.tail?.has(textOf(key)) === true;
    for (; isCurrent(); await sleep(clock, 0)) {
      const page = leaders.store.page(partition, scan.from);
      if (page === undefined) await sleep(clock, 1);
      else {
        const answer = await this.#ask(scan.leader, horizon, this.#stored.writesIn(partition, page.changes));
        if (answer === undefined || !isCurrent()) return false;
        await file.save(this.#stored.linesOf(answer.missing.filter((write) => !isUncertain(write))));
        await uncertainFile.save(this.#stored.linesOf(answer.missing.filter(isUncertain)));
        if (page.next === undefined) return isCurrent();
        assert(scan.from === undefined || compareKeys(scan.from, page.next) < 0, 'the check of all records advances');
        scan.from = page.next;
      }
    }
    return false;
  }

  /** Returns the writes that the leader lacks, or `undefined` if it did not answer. */
  async #ask(
    leader: number,
    horizon: number,
    stored: readonly CheckedWrite[],
    mayBeFollower = false,
  ): Promise<LeaderAnswer | undefined> {
    const { clock, peers } = this.#deps;
    const { stamp, untilMs } = this.#earlierHorizon;
    const lowest = clock.monotonicMs() < untilMs ? Math.min(stamp, horizon) : horizon;
    const all = stored.filter(({ dotStamp }) => dotStamp >= lowest);
    const missing: CheckedWrite[] = [];
    let boots: readonly MemberBoot[] = [];
    for (let at = 0; at < all.length; at += WRITES_PER_REQUEST) {
      const writes = all.slice(at, at + WRITES_PER_REQUEST);
      const request = { kind: 'check-writes', writes, mayBeFollower } as const;
      const reply = await peers.ask(leader, request, clock.monotonicMs() + ASK_WITHIN_MS);
      if (typeof reply === 'string' || reply.kind !== 'writes-checked') return undefined;
      missing.push(...reply.missing.flatMap((index) => writes[index] ?? []));
      boots = reply.boots;
    }
    return { missing, boots };
  }
}

/** A write below the replica's horizon proves nothing, because the leader may have purged it. */
function provesLoss({ missing }: LeaderAnswer, witnesses: readonly Uint8Array[], horizon: number): boolean {
  return missing.some(({ key, dotStamp }) => dotStamp >= horizon && witnesses.includes(key));
}

function isOfEarlierGeneration({ copy }: Replica, term: Pick<Term, 'placement'>): boolean {
  const { placement } = logPositionOf(copy).term;
  return placement > 0 && generationOf(placement) < generationOf(term.placement);
}
