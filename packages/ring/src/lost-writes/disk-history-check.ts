/**
 * Compares this node's disk with what a peer remembers of it, before each greeting (`stale-disk-check.ts`).
 *
 * 1. The disk is outdated if the peer has seen more of its commit log than it has. If that log belongs to the running
 *    process, the machine was reverted together with its memory.
 * 2. A reverted machine may have accepted writes under an old clock. Leaders would ignore these hints as delivered
 *    long ago, so they get new stamps. The hints that were already on the copy did get delivered, and must keep theirs.
 * 3. Only a hint that has never left this node is *new*, because any other copy keeps the old dot. The node must have
 *    been isolated since the hint's boot (`isolation.ts`), and that boot must follow the last one that the disk and the
 *    peer share. After a revert with memory, a hint is new if it was made after the process found all its connections
 *    closed, of which the peer's was still open in the snapshot.
 * 4. A hint below the horizon that may be either is saved as a lost write.
 * 5. The new hints of a key are restamped together, because the later ones contain or supersede the earlier dots.
 * 6. A greeting ends the isolation, and not every peer can tell that a disk is outdated. So a node with hints under a
 *    slow clock first asks all members, for a limited time.
 */
import { assert } from '@torc/base/assert';
import { readU32 } from '@torc/base/bytes';
import type { Random } from '@torc/base/ports/random';
import { decodeRecord, encodeRecord } from '@torc/base/record/codec';
import { actorIdForHintedHandoffWrites, HYBRID_CLOCK_STAMPS_PER_MS, stampFromWallMs } from '@torc/base/record/dot';
import type { Sibling, TorcRecord } from '@torc/base/record/record';
import type { Hint } from '@torc/cluster/replication/messages';
import type { DiskHistoryReply, DiskHistoryRequest } from '@torc/wire/peer/disk-messages';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import type { NodeParts } from '@torc/node/node-parts';
import { restampedRecord } from '../hints/restamped-hint.ts';
import { keyLineOf } from './key-lines.ts';
import type { LostWritesFile } from './lost-writes-file.ts';
import { engineKeyOf, textOf } from './stored-writes.ts';
import type { ReplyBody } from '../peers/peer-request.ts';
import { ChangeListReader, ChangeListWriter } from '../replication/replica-store/change-list.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { isSameBoot } from '../membership/boot-list.ts';
import type { Isolation } from '../membership/isolation.ts';
import type { LogProgressExchange } from '../membership/log-progress-exchange.ts';
import type { OwnBootHistory } from '../membership/own-boot-history.ts';
import { BOOTS_PER_PEER, type PeerBootIds } from '../membership/peer-boot-ids.ts';
import type { DiskHistory, DiskVerdict } from '../membership/stale-disk-check.ts';

const ASK_WITHIN_MS = 2000;

/** An outdated disk's new hints are also restamped above the horizon, if its clock is behind by more than this. */
const MAX_BEHIND_MS = 5000;

/** The wait of rule 6. It exceeds the longest pause between two attempts to connect. */
const HEAR_ALL_WITHIN_MS = 4000;

export interface DiskHistoryCheckDeps
  extends PickNodeDependencies<'clock' | 'probe' | 'peers' | 'recoveryStatus' | 'ring'> {
  readonly node: Pick<NodeParts, 'engine' | 'identity' | 'stamps'>;
  readonly random: Random;
  readonly start: NodeBootCountAndBootId;
  readonly isolation: Isolation;
  readonly ownBoots: OwnBootHistory;
  readonly peerBoots: PeerBootIds;
  readonly progress: LogProgressExchange;
  readonly lostWrites: LostWritesFile;
  leaders(): ReplicationHost;
}

type HintAge = 'new' | 'old' | 'unknown';

export class DiskHistoryCheck implements DiskHistory {
  readonly #deps: DiskHistoryCheckDeps;
  /** The wall clock at monotonic time 0. It keeps the error that the clock had at the start, even once corrected. */
  readonly #wallOriginMs: number;
  readonly #startedMs: number;
  readonly #ignoresProgress: boolean;
  readonly #keepsStamps: boolean;
  readonly #restampsAll: boolean;
  readonly #restampsShared: boolean;
  /** By peer, the boots of this node that its last reply listed, and whether this disk had none of them. */
  readonly #answers = new Map<number, { boots: readonly NodeBootCountAndBootId[]; knowsNoBoot: boolean }>();
  #hasCorrectedClock = false;
  #firstAnswerMs: number | undefined;

  constructor(deps: DiskHistoryCheckDeps) {
    const { clock, peers, probe } = deps;
    this.#deps = deps;
    this.#startedMs = clock.monotonicMs();
    this.#wallOriginMs = clock.wallMs() - this.#startedMs;
    this.#ignoresProgress = probe.planted('running-snapshot-trusted');
    this.#keepsStamps = probe.planted('reverted-hints-keep-stamps');
    this.#restampsAll = probe.planted('delivered-hints-restamped');
    this.#restampsShared = probe.planted('shared-hints-restamped');
    peers.handlers.onRequest('ask-history', (from, request) => this.#serve(from, request));
  }

  async ask(peer: number): Promise<DiskVerdict> {
    const { clock, node, ownBoots, peers, progress, ring } = this.#deps;
    const request = { kind: 'ask-history', boots: ownBoots.all.slice(-BOOTS_PER_PEER) } as const;
    const history = await peers.ask(peer, request, clock.monotonicMs() + ASK_WITHIN_MS);
    if (typeof history === 'string' || history.kind !== 'history') return 'unknown';
    const { boots } = history;
    this.#answers.set(peer, { boots, knowsNoBoot: !boots.some((boot) => ownBoots.knows(boot)) });
    if (history.epoch === ring.epoch && history.topologyCrc !== this.#topologyCrc())
      peers.send(peer, { kind: 'want-topology', stamp: node.stamps.last, epoch: 0 });
    const verdict = this.#verdictOf(peer, history);
    this.#firstAnswerMs ??= clock.monotonicMs();
    if (this.#awaitsEvidence(history, verdict)) return 'unknown';
    if (!this.#keepsStamps && !(await this.#rescueHints(peer, history, verdict))) return 'unknown';
    if (verdict !== 'reverted-with-memory') progress.resume(peer);
    return verdict;
  }

  knowsNoBoot(peer: number): boolean {
    return this.#answers.get(peer)?.knowsNoBoot === true;
  }

  bootsKnownTo(peer: number): readonly NodeBootCountAndBootId[] | undefined {
    return this.#answers.get(peer)?.boots;
  }

  async saveUndeliveredHints(): Promise<string | undefined> {
    const hints = this.#ownHints();
    await this.#saveAsLost(hints);
    return hints.length === 0 ? undefined : this.#deps.lostWrites.saved?.file;
  }

  #serve(from: number, request: DiskHistoryRequest): ReplyBody {
    const { clock, peerBoots } = this.#deps;
    const progress = this.#deps.progress.receivedFrom(from);
    peerBoots.offer(from, request.boots);
    return {
      kind: 'history',
      boots: peerBoots.allOf(from),
      horizon: this.#deps.leaders().store.highestHorizon,
      wallMs: Math.floor(clock.wallMs()),
      epoch: this.#deps.ring.epoch,
      topologyCrc: this.#topologyCrc(),
      ...(progress && { progress }),
    };
  }

  #topologyCrc(): number {
    const { bytes } = this.#deps.ring;
    // The encoding ends with its own checksum.
    return readU32(bytes, bytes.length - 4);
  }

  #verdictOf(peer: number, { progress: seen }: DiskHistoryReply): DiskVerdict {
    const { node, ownBoots, progress, recoveryStatus, start } = this.#deps;
    if (seen === undefined || this.#ignoresProgress) return 'current';
    if (seen.bootId === start.bootId) {
      const { connection = 0, frame = 0 } = progress.reportedTo(peer) ?? {};
      return seen.connection > connection || seen.frame > frame ? 'reverted-with-memory' : 'current';
    }
    // The list can also have a boot of a lost disk under this number, whose frames say nothing about this log.
    const previous = ownBoots.all.filter(({ boot }) => boot === start.boot - 1);
    const isPrevious = previous.length === 1 && previous[0]?.bootId === seen.bootId;
    return isPrevious && seen.frame >= node.engine.log.firstBatch && !recoveryStatus.isCleared ? 'outdated' : 'current';
  }

  #showsOutdated({ boots }: DiskHistoryReply, verdict: DiskVerdict): boolean {
    const latest = boots.at(-1);
    return verdict !== 'current' || (latest !== undefined && !this.#deps.ownBoots.knows(latest));
  }

  #behindMs({ wallMs }: DiskHistoryReply): number {
    return wallMs - this.#wallOriginMs - this.#deps.clock.monotonicMs();
  }

  #awaitsEvidence(history: DiskHistoryReply, verdict: DiskVerdict): boolean {
    const { clock, isolation, ring, start } = this.#deps;
    if (this.#hasCorrectedClock || this.#showsOutdated(history, verdict)) return false;
    if (this.#behindMs(history) <= MAX_BEHIND_MS || !isolation.includes(start.bootId)) return false;
    const hasHeardAll = ring.others.every((actor) => this.#answers.has(actor));
    if (hasHeardAll || clock.monotonicMs() - (this.#firstAnswerMs ?? 0) >= HEAR_ALL_WITHIN_MS) return false;
    return this.#ownHints().some(({ id }) => isolation.includes(id.boot));
  }

  #ownHints(): Hint[] {
    const { actor } = this.#deps.node.identity;
    return this.#deps.leaders().store.hints.filter(({ id }) => id.node === actor);
  }

  /** Returns false if it must be repeated. */
  async #rescueHints(peer: number, history: DiskHistoryReply, verdict: DiskVerdict): Promise<boolean> {
    const { clock } = this.#deps;
    const behindMs = this.#behindMs(history);
    const correctsClock = this.#showsOutdated(history, verdict) && behindMs > MAX_BEHIND_MS && !this.#hasCorrectedClock;
    const nowStamp = stampFromWallMs(history.wallMs);
    const below = correctsClock ? nowStamp - MAX_BEHIND_MS * HYBRID_CLOCK_STAMPS_PER_MS : 0;
    const lateBelow = Math.max(history.horizon, below);
    const own = this.#ownHints();
    if (own.every(({ stamp }) => stamp >= lateBelow)) return true;
    const byAge = Map.groupBy(own, this.#ageTestOf(peer, history, verdict));
    const byKey = Map.groupBy((byAge.get('new') ?? []).map(decodedHint), ({ key }) => textOf(key));
    const lateKeys = [...byKey.values()].filter((ofKey) => ofKey.some(({ hint }) => hint.stamp < lateBelow));
    const startStamp = stampFromWallMs(Math.max(history.wallMs - (clock.monotonicMs() - this.#startedMs), 0));
    const rankOf = (stamp: number): number => {
      if (stamp >= lateBelow) return stamp;
      const corrected = stamp + Math.round(Math.max(behindMs, 0) * HYBRID_CLOCK_STAMPS_PER_MS);
      // The clock of an earlier boot may have had another error. Its writes precede this start.
      return Math.max(Math.min(corrected >= history.horizon ? corrected : startStamp, nowStamp), history.horizon);
    };
    const unknown = (byAge.get('unknown') ?? []).filter(({ stamp }) => stamp < history.horizon);
    if (!this.#restamp(lateKeys, rankOf, Math.max(nowStamp, history.horizon))) return false;
    this.#hasCorrectedClock ||= correctsClock;
    await this.#saveAsLost(unknown);
    return this.#deps.leaders().replaceHints(unknown, []);
  }

  #ageTestOf(peer: number, history: DiskHistoryReply, verdict: DiskVerdict): (hint: Hint) => HintAge {
    const { isolation, node, ownBoots, progress, start } = this.#deps;
    const shared = ownBoots.all.findLastIndex((own) => history.boots.some((boot) => isSameBoot(boot, own)));
    const later = new Set(ownBoots.all.slice(shared + 1).map(({ bootId }) => bootId));
    const reported = progress.reportedTo(peer);
    const wasOpen = verdict === 'reverted-with-memory' && history.progress?.connection === reported?.connection;
    return ({ id, stamp }) => {
      if (this.#restampsAll) return 'new';
      const isUnshared = isolation.includes(id.boot) || this.#restampsShared;
      if (id.boot !== start.bootId) {
        if (!later.has(id.boot)) return 'old';
        if (!isUnshared) return 'unknown';
        // Without a shared boot, the peer has forgotten where the histories part.
        return shared >= 0 ? 'new' : history.boots.length > 0 ? 'unknown' : 'old';
      }
      if ((isUnshared && later.has(id.boot)) || (wasOpen && stamp >= progress.allClosedAtStamp)) return 'new';
      // A refused batch can bring back a hint that was delivered.
      return verdict === 'current' && node.engine.refusedBatches > 0 ? 'old' : 'unknown';
    };
  }

  /** `highest` is an upper bound on the corrected ranks. Returns false if the disk refused the new hints. */
  #restamp(byKey: readonly DecodedHint[][], rankOf: (stamp: number) => number, highest: number): boolean {
    if (byKey.length === 0) return true;
    const { node, probe, random } = this.#deps;
    const { identity, stamps } = node;
    const seen = { highest: Math.max(highest, stamps.highest) };
    const nextStamp = (): number => {
      stamps.prepare(seen);
      return stamps.next(seen);
    };
    const actor = actorIdForHintedHandoffWrites(identity.actor);
    // New ids keep a late confirmation of an old hint from counting for its replacement.
    const boot = random.uint32();
    const added = byKey.map((ofKey, index): Hint => {
      const { hint, key } = ofKey[0] as DecodedHint;
      const firstStamp = ofKey.reduce((lowest, one) => Math.min(lowest, one.hint.stamp), hint.stamp);
      assert(hint.id.node === identity.actor, 'a node restamps only its own hints');
      const records = ofKey.map(({ record }) => record);
      const changes = new ChangeListWriter();
      changes.record(key, encodeRecord(restampedRecord(records, { actor, firstStamp, rankOf, nextStamp })));
      const id = { node: identity.actor, boot, count: index + 1 };
      const stamp = ofKey.reduce((lowest, one) => Math.min(lowest, rankOf(one.hint.stamp)), highest);
      return { id, partition: hint.partition, stamp, changes: changes.written.slice() };
    });
    probe.reached('hints: restamped');
    const removed = byKey.flat().map(({ hint }) => hint);
    return this.#deps.leaders().replaceHints(removed, added);
  }

  #saveAsLost(hints: readonly Hint[]): Promise<void> {
    const lines = hints
      .toSorted((a, b) => a.stamp - b.stamp)
      .map((hint) => (maxBytes: number): string => {
        const { key, record } = decodedHint(hint);
        const version = record.siblings[0] as Sibling;
        return keyLineOf({ key: engineKeyOf(key), version }, maxBytes);
      });
    return this.#deps.lostWrites.save(lines);
  }
}

interface DecodedHint {
  readonly hint: Hint;
  /** The engine key, with its prefix. */
  readonly key: Uint8Array;
  readonly record: TorcRecord;
}

function decodedHint(hint: Hint): DecodedHint {
  const reader = new ChangeListReader(hint.changes);
  reader.next();
  const { bytes, keyStart, keyEnd, end } = reader;
  return { hint, key: bytes.subarray(keyStart, keyEnd), record: decodeRecord(bytes, keyEnd, end) };
}
