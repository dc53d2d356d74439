/**
 * The follower's side of replication, for all partitions. It applies the leader's appends (AppendEntries messages) and
 * acknowledges them.
 *
 * 1. Log entries are applied as soon as they arrive. If an entry is never committed, the next catch-up overwrites its
 *    keys with the leader's records.
 * 2. An append is written to disk in one batch with the follower's new position in the replication stream. It is
 *    acknowledged when that batch is durable.
 *    A heartbeat is not written to disk, so its acknowledgement waits only for earlier appends. This lets a leader
 *    confirm its leadership for a read without a disk sync.
 * 3. Once a replica has promised a term, it rejects messages of lower terms (I3). Every acknowledgement lists the
 *    partitions that are being rejected, until the leader restarts their catch-up or steps down.
 * 4. A newer replication stream from a node replaces that node's older stream. Appends that arrive late on the older
 *    stream are ignored.
 */
import { assert } from '@torc/base/assert';
import { readU32, dataViewOf } from '@torc/base/bytes';
import { Backlog } from '../backlog.ts';
import type { EncodedRecordChanges } from '../changes.ts';
import type { ReplicationProtocolContext } from '../protocol-context.ts';
import { type Entry, PACKED_INDEX_BYTES_PER_ENTRY, packEntries, unpackEntries } from '../codec/entries.ts';
import { IncomingStream, NO_STORAGE_BATCH_NUMBER } from './incoming-stream.ts';
import type { Leader } from '../leader/leader.ts';
import {
  commitPositionOf,
  compareReplicationStreamIds,
  tombstonePurgeHorizonOf,
  stateAfterLeavingReplicationStream,
  type ReplicationStreamId,
} from '../persisted-state.ts';
import type { Append, ProbeRequest, ReplicaStateForNewLeader, CatchUpMessage, FullCopyChunk } from '../messages.ts';
import { ZERO_POSITION, type LogPosition } from '../position.ts';
import type { FullCopyProgress, Replica } from '../replica.ts';
import { compareTerms, NO_TERM, type Term } from '../term.ts';

const NOTHING = new Uint8Array(0);

export class Follower {
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;
  /** Called when a leader hands over to this node. */
  readonly #startElection: (replica: Replica, released: Term) => void;
  readonly #incoming = new Map<number, IncomingStream>();
  /** The streams with a pending acknowledgement. */
  readonly #pendingAcks: IncomingStream[] = [];
  readonly #promisedIn = (partition: number): Term => this.#context.replicas.get(partition)?.promised ?? NO_TERM;
  /** For each node, the most recent replication stream from it that has ended. */
  readonly #ended = new Map<number, ReplicationStreamId>();

  constructor(
    context: ReplicationProtocolContext,
    leader: Leader,
    request: (replica: Replica, released: Term) => void,
  ) {
    this.#context = context;
    this.#leader = leader;
    this.#startElection = request;
  }

  onAppend(from: number, append: Append): void {
    const incoming = this.#streamOf(from, append);
    if (incoming === undefined) return;
    for (const partition of append.left) this.#onLeaderSteppedDown(incoming, partition);
    for (const partition of append.settled) this.#onSettled(incoming, partition, append.number);
    if (append.entries.index.length > 0) this.#onEntries(incoming, append);
    for (const probe of append.probes) this.#onProbe(incoming, probe);
    for (const piece of append.pieces) this.#onPiece(incoming, piece, append);
    for (const catchUp of append.catchUps) this.#onCatchUp(incoming, catchUp, append);
    const { store } = this.#context;
    if (incoming.advance(append)) {
      store.markStream(incoming.mark);
      if (!incoming.owesAck) this.#pendingAcks.push(incoming);
      incoming.scheduleAck(store.batch, append.number, append.sentMs);
    } else {
      incoming.scheduleAck(NO_STORAGE_BATCH_NUMBER, append.number, append.sentMs);
      this.#acknowledge(incoming, NO_STORAGE_BATCH_NUMBER);
    }
    for (const { partition, term } of append.handOvers) this.#onHandOver(incoming, partition, term);
  }

  /**
   * Ends the replication stream from `node`. The partitions that `node` led become leaderless. The lease granted to
   * `node` stays valid until it expires.
   */
  disconnected(node: number): void {
    const incoming = this.#incoming.get(node);
    if (incoming === undefined) return;
    this.#incoming.delete(node);
    assert(incoming.owesAck === this.#pendingAcks.includes(incoming), 'exactly the streams that owe an ack are listed');
    if (incoming.owesAck) this.#pendingAcks.splice(this.#pendingAcks.indexOf(incoming), 1);
    this.#ended.set(node, incoming.mark.name);
    const { nowMs, options, replicas } = this.#context;
    const leaseLeftMs = Math.max(incoming.leaseEndMs - nowMs, 0);
    for (const replica of replicas.values()) {
      // All followers detect the leader's disconnection at the same time. Stagger their elections even if the lease has
      // expired, to avoid a split vote.
      if (this.#follows(replica, incoming))
        this.#context.stopFollowing(replica, leaseLeftMs + options.leaseMs * replica.electionOrder(this.#context.node));
    }
  }

  /** Whether an acknowledgement waits for a sync. */
  get owesAcks(): boolean {
    return this.#pendingAcks.length > 0;
  }

  durable(batch: number): void {
    const owing = this.#pendingAcks;
    let kept = 0;
    for (const incoming of owing) {
      this.#acknowledge(incoming, batch);
      if (incoming.owesAck) owing[kept++] = incoming;
    }
    while (owing.length > kept) owing.pop();
  }

  #acknowledge(incoming: IncomingStream, durableBatch: number): void {
    const { conditions, node, nowMs, options, outbox } = this.#context;
    for (const ack of incoming.acks(durableBatch, this.#promisedIn, options.messageBytes, conditions.get(node) ?? 0)) {
      incoming.leaseEndMs = nowMs + options.leaseMs;
      outbox.acknowledge(incoming.from, ack);
    }
  }

  /**
   * Resends the last acknowledgements, so that idle leaders also learn of a change in this node's condition (such as a
   * full disk) or of a rejected partition.
   */
  acknowledgeAgain(): void {
    const { store } = this.#context;
    for (const incoming of this.#incoming.values()) {
      store.markStream(incoming.mark);
      if (!incoming.owesAck) this.#pendingAcks.push(incoming);
      incoming.repeatAck(store.batch);
    }
  }

  /**
   * Promises to reject messages of lower terms. From then on, only the leader of this term or a later one can change
   * the replica (I3).
   */
  promise(replica: Replica, term: Term): void {
    const { flaws } = this.#context;
    assert(compareTerms(term, replica.promised) >= 0 || flaws.lowerTermsTaken, 'I1: the promised term never falls');
    assert(term.placement === replica.placement.number, 'I1: a term belongs to the current placement');
    this.#leader.stepDown(replica);
    if (compareTerms(term, replica.promised) > 0) replica.electionAttempts += 1;
    replica.promised = term;
    replica.observeTerm(term);
    // Abandon any pre-vote that this node has started. Otherwise late replies to it could make this node start an
    // election that disrupts the term just promised.
    replica.preVote = undefined;
    this.#context.stopFollowing(replica, this.#context.electionMs(replica));
    assert(replica.copy.stream === undefined || flaws.positionRises, 'I3: a promise freezes the position');
  }

  inventoryOf(replica: Replica): ReplicaStateForNewLeader {
    const { store, options } = this.#context;
    const { state } = replica.copy;
    if (state === 'old') return this.#oldInventory(replica);
    const commit = commitPositionOf(replica.copy);
    assert(
      state !== 'whole' || replica.backlog.reaches(commit) || this.#context.flaws.inventoryUnpromised,
      'I6: a backlog has every change that may be undone',
    );
    const tail = store.keysOf(replica.tail());
    // If the list of uncommitted keys does not fit into a message, report the replica as `behind`, so that the leader
    // sends a full copy.
    if (tail.length > options.messageBytes) return { state: 'behind', commit, tail: NOTHING, base: 0 };
    return { state, commit, tail, base: 0 };
  }

  /**
   * Builds the report that a replica in state `old` (restored, or written by an earlier release) sends to a new leader.
   * The report has the digest of the replica's contents at startup, and the keys changed since then. If the list of
   * keys is incomplete or too large, both the digest and the list are omitted.
   */
  #oldInventory({ backlog, base }: Replica): ReplicaStateForNewLeader {
    const { store, options } = this.#context;
    const tail = store.keysOf(backlog.after(ZERO_POSITION));
    const isKnown = backlog.reaches(ZERO_POSITION) && tail.length <= options.messageBytes;
    return { state: 'old', commit: ZERO_POSITION, tail: isKnown ? tail : NOTHING, base: isKnown ? base : 0 };
  }

  #streamOf(from: number, { stream }: Append): IncomingStream | undefined {
    const known = this.#incoming.get(from);
    if (known !== undefined) {
      const order = compareReplicationStreamIds(known.mark.name, stream);
      if (order === 0) return known;
      if (order > 0) return undefined;
      this.disconnected(from);
    }
    const ended = this.#ended.get(from);
    if (ended !== undefined && compareReplicationStreamIds(ended, stream) >= 0) return undefined;
    const incoming = new IncomingStream(from, stream);
    this.#incoming.set(from, incoming);
    return incoming;
  }

  #onLeaderSteppedDown(incoming: IncomingStream, partition: number): void {
    const { replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica !== undefined && this.#follows(replica, incoming)) {
      // The leader has stepped down. Wait before starting an election here, because its successor may already be
      // campaigning.
      this.#context.stopFollowing(replica, this.#context.options.leaseMs + this.#context.timeouts.extraMs);
    }
    // Release this replica from the lease that it granted to the leader that stepped down, even if it no longer follows
    // that leader. All partitions replicated from one node share one lease. If this replica stayed bound to it, that
    // node's messages for other partitions would keep renewing it forever.
    if (replica?.lease === incoming) replica.lease = undefined;
    incoming.rejected.delete(partition);
  }

  /** Applies the entries of all caught-up partitions in one call to storage. Usually that is all of the entries. */
  #onEntries(incoming: IncomingStream, { requests, entries, number, stamp }: Append): void {
    const { store, options, replicas } = this.#context;
    const { changes, index } = entries;
    const words = dataViewOf(changes);
    let areAll = true;
    for (let at = 0, start = 0; at < index.length; at += PACKED_INDEX_BYTES_PER_ENTRY) {
      const partition = readU32(index, at);
      const end = readU32(index, at + 4);
      const backlog = incoming.replicating.get(partition);
      if (backlog === undefined) {
        areAll = false;
        this.#onEarlyEntry(incoming, { partition, changes: changes.subarray(start, end) }, number);
      } else {
        backlog.addRange(number, words, start, end);
        if (backlog.isOver(options.backlogBytes)) replicas.get(partition)?.trim(options.backlogBytes);
      }
      start = end;
    }
    const termIn = (partition: number): Term | undefined => replicatedTerm(replicas.get(partition), incoming);
    const taken = areAll
      ? entries
      : packEntries(unpackEntries(entries).filter(({ partition }) => termIn(partition) !== undefined));
    store.putAll(taken, (partition) => ({ term: termIn(partition) as Term, number }));
    for (const request of requests) {
      const replica = replicas.get(request.partition);
      const term = replicatedTerm(replica, incoming);
      if (term !== undefined) replica?.logRequest(request, { term, number }, stamp, options);
      this.#context.replyBudget.added(request.reply.length);
    }
  }

  /**
   * Handles an entry for a partition that is not caught up. The entry is accepted if this stream is sending the
   * partition a full copy; otherwise the partition is reported to the leader as rejected.
   */
  #onEarlyEntry(incoming: IncomingStream, { partition, changes }: Entry, number: number): void {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.kind !== 'follower' || role.incoming !== incoming || role.copying === undefined) {
      incoming.rejected.add(partition);
      return;
    }
    assert(
      role.copying.staged !== undefined || this.#context.replicas.get(partition)?.copy.state !== 'whole',
      'I4: a copy that is being overwritten cannot be elected',
    );
    const at = { term: role.term, number };
    const { recent, staged } = role.copying;
    recent.add(at, changes);
    // `recent` lists the keys that changed while the full copy was being received. Trim it, but keep all uncommitted
    // entries. All of its entries came from the current leader, so that leader's commit index shows which of them are
    // committed.
    const { backlogBytes } = this.#context.options;
    if (recent.isOver(backlogBytes)) recent.trim({ ...at, number: incoming.mark.committed }, backlogBytes);
    this.#putOrStage(partition, changes, at, staged);
  }

  /**
   * Answers a leader's probe for this replica's state. It first promises the leader's term, so that no earlier leader
   * can change the replica before the catch-up arrives.
   */
  #onProbe(incoming: IncomingStream, { partition, term, from }: ProbeRequest): void {
    const replica = this.#replicaIfAccepted(incoming, partition, term);
    if (replica === undefined) return;
    if (!this.#context.flaws.inventoryUnpromised) this.promise(replica, term);
    incoming.rejected.delete(partition);
    const { store } = this.#context;
    if (from === undefined) return incoming.reportInventory(store.batch, partition, term, this.inventoryOf(replica));
    const page = store.pageToMerge(partition, from.length === 0 ? undefined : from);
    // The page of records is undefined while its disk blocks are being loaded. Send nothing then; the leader will ask
    // again.
    if (page !== undefined) incoming.reportOffer(store.batch, { partition, term, ...page });
  }

  /**
   * Turns a replica in state `old` into a normal replica. An `old` replica was restored from a backup or written by an
   * earlier release. This is called when the leader reports that it has merged the `old` replicas' records and
   * committed the result.
   */
  #onSettled(incoming: IncomingStream, partition: number, number: number): void {
    const replica = this.#context.replicas.get(partition);
    if (replica?.copy.state !== 'old' || replica.role.kind !== 'follower' || !this.#follows(replica, incoming)) return;
    const { copying, term } = replica.role;
    if (copying !== undefined) return this.#markBehind(replica, incoming, { term, number });
    replica.copy = { ...replica.copy, state: 'whole' };
    this.#context.store.markPartition(partition, replica.mark);
  }

  /**
   * Puts a replica in the state `behind` before the leader overwrites its records in place. In that state the replica's
   * log position no longer describes its records, so elections must not rely on it.
   */
  #markBehind(replica: Replica, { mark }: IncomingStream, at: LogPosition): void {
    assert(replica.role.kind === 'follower', 'I3: only its leader replaces a copy');
    const { commit, horizon } = stateAfterLeavingReplicationStream(replica.copy);
    replica.copy = { state: 'behind', at, commit, horizon, stream: mark };
    this.#context.store.markPartition(replica.partition, replica.mark);
  }

  #onPiece(
    incoming: IncomingStream,
    { partition, term, changes, inPlace, isFirst }: FullCopyChunk,
    { number, settled }: Append,
  ): void {
    const replica = this.#replicaIfAccepted(incoming, partition, term);
    if (replica === undefined) return;
    const at = { term, number };
    if (isFirst) {
      // If this replica could still be elected leader with its existing data, that data must stay intact. In that case,
      // buffer the incoming full copy and apply it atomically at the end. Otherwise overwrite the data directly.
      const isStaged = !inPlace && (replica.copy.state === 'whole' || replica.copy.state === 'old');
      this.#becomeFollower(replica, incoming, term, {
        firstAppend: number,
        staged: isStaged ? [] : undefined,
        recent: new Backlog(this.#context.store, at),
      });
      replica.base = 0;
      // A replica in state `old` was restored from a backup or written by an earlier release. By this point the leader
      // has merged that replica's records into its own. The incoming copy therefore includes them, and overwriting the
      // replica loses nothing. The replica stays `old` until the leader reports that the merge is committed.
      const isMerged = replica.copy.state === 'old' && !settled.includes(partition);
      if (inPlace && !isMerged) this.#markBehind(replica, incoming, at);
      else if (!inPlace && !isStaged) {
        replica.copy = { ...replica.copy, stream: incoming.mark };
        this.#context.store.markPartition(partition, replica.mark);
      }
    }
    const { role } = replica;
    if (role.kind !== 'follower' || role.incoming !== incoming) incoming.rejected.add(partition);
    else this.#putOrStage(partition, changes, at, role.copying?.staged);
  }

  #putOrStage(
    partition: number,
    changes: EncodedRecordChanges,
    at: LogPosition,
    staged: EncodedRecordChanges[] | undefined,
  ): void {
    if (changes.length === 0) return;
    if (staged === undefined) this.#context.store.put(partition, changes, at);
    else staged.push(changes.slice());
  }

  #onCatchUp(incoming: IncomingStream, catchUp: CatchUpMessage, { number, settled, stamp }: Append): void {
    const { partition, term, since, changes, requests } = catchUp;
    const replica = this.#replicaIfAccepted(incoming, partition, term);
    if (replica === undefined) return;
    const { store, flaws } = this.#context;
    // The leader computed this catch-up from the state that this replica reported earlier. If the replica has promised
    // another term since then, that report may be out of date, so reject the catch-up.
    if (compareTerms(replica.promised, term) !== 0 && !flaws.inventoryUnpromised && !flaws.lowerTermsTaken) {
      incoming.rejected.add(partition);
      return;
    }
    const { role } = replica;
    const at = { term, number };
    const isFollowing = role.kind === 'follower' && role.incoming === incoming;
    const isOld = replica.copy.state === 'old';
    if (replica.copy.state !== 'whole' && !isOld && !isFollowing) {
      incoming.rejected.add(partition);
      return;
    }
    const copying = isFollowing ? role.copying : undefined;
    assert(
      role.kind !== 'leader' || flaws.inventoryUnpromised || flaws.lowerTermsTaken,
      'I3: a catch-up never changes a leader',
    );
    for (const part of copying?.staged ?? []) store.put(partition, part, at);
    this.#putOrStage(partition, changes, at, undefined);
    if (copying === undefined) replica.backlog.replaceAfter(since, at, changes);
    else {
      copying.recent.begin(since);
      if (changes.length > 0) copying.recent.add(at, changes);
      replica.backlog = copying.recent;
    }
    // The replica stores the ids of forwarded requests in order to recognize retries. `known` is the timestamp from
    // which it has all such ids. A full copy of the partition does not include earlier ids, so after one, `known` is
    // the timestamp of the current message.
    const known = copying === undefined ? catchUp.requestsSince : stamp;
    // The replica stores the ids of executed requests in order to recognize retries. Its stored ids remain valid up to
    // the log position `trusted`. After receiving a full copy of the partition, none remain valid: the copy may have
    // undone local writes at any position, even before the commit position `since`.
    const trusted = copying === undefined || flaws.requestsOutliveCopy ? since : ZERO_POSITION;
    replica.requests.replaceAfter(flaws.undoneRepliesKept ? at : trusted, at, requests, known);
    const state = isOld && !settled.includes(partition) ? 'old' : 'whole';
    replica.copy = { state, at, commit: since, horizon: tombstonePurgeHorizonOf(replica.copy), stream: incoming.mark };
    this.#becomeFollower(replica, incoming, term, undefined);
    store.markPartition(partition, replica.mark);
    this.#context.onCatchUp?.(copying === undefined && changes.length === 0 ? 'equal' : 'complete');
  }

  #onHandOver(incoming: IncomingStream, partition: number, term: Term): void {
    const replica = this.#context.replicas.get(partition);
    const isFollowing = replica !== undefined && this.#follows(replica, incoming);
    this.#onLeaderSteppedDown(incoming, partition);
    if (isFollowing && compareTerms(replica.promised, term) === 0) this.#startElection(replica, term);
  }

  #becomeFollower(replica: Replica, incoming: IncomingStream, term: Term, copying: FullCopyProgress | undefined): void {
    const isCurrent = compareTerms(term, replica.promised) >= 0;
    assert(isCurrent || this.#context.flaws.lowerTermsTaken, 'I3: a leader of a lower term is not followed');
    this.#leader.stepDown(replica);
    if (compareTerms(term, replica.promised) > 0) replica.promised = term;
    replica.observeTerm(term);
    replica.role = { kind: 'follower', incoming, term, copying };
    this.#context.reviewed.add(replica);
    replica.electionAttempts = 0;
    replica.lease = incoming;
    replica.preVote = undefined;
    incoming.rejected.delete(replica.partition);
  }

  /**
   * Returns the local replica if the leader of `term` may change it. Otherwise returns `undefined`, and adds the
   * partition to those reported to the leader as rejected.
   */
  #replicaIfAccepted(incoming: IncomingStream, partition: number, term: Term): Replica | undefined {
    const { flaws, isDamaged, outbox, replicas, tables } = this.#context;
    const replica = replicas.get(partition);
    const isCurrent = replica?.placement.number === term.placement;
    // An incomplete replica rejects catch-up data while SSTables are being installed in it. It also rejects the data
    // while it still has a damaged block, because dropping that block later could make older records visible again.
    const isReady = replica?.copy.state === 'whole' || !(isDamaged(partition) || tables.isInstalling(partition));
    if (
      replica !== undefined &&
      isCurrent &&
      isReady &&
      (flaws.lowerTermsTaken || compareTerms(term, replica.promised) >= 0) &&
      this.#trusts(replica, incoming, term)
    )
      return replica;
    if (!isCurrent) outbox.notify({ type: 'placement', partition, node: incoming.from });
    incoming.rejected.add(partition);
    return undefined;
  }

  /** Whether the leader of `term` is known to have the replica's committed writes, or they no longer matter. */
  #trusts(replica: Replica, incoming: IncomingStream, term: Term): boolean {
    const { copy, trusted } = replica;
    if (trusted?.incoming === incoming && compareTerms(trusted.term, term) === 0) return true;
    if (copy.state === 'whole' && !this.#context.mayFollow(replica, term)) return false;
    replica.trusted = { incoming, term };
    return true;
  }

  #follows({ role }: Replica, incoming: IncomingStream): boolean {
    return role.kind === 'follower' && role.incoming === incoming;
  }
}

/**
 * Returns the leader's term if the replica follows the leader of the `incoming` stream and is not receiving a full
 * copy. Otherwise returns `undefined`.
 */
function replicatedTerm(replica: Replica | undefined, incoming: IncomingStream): Term | undefined {
  const role = replica?.role;
  return role?.kind === 'follower' && role.incoming === incoming && role.copying === undefined ? role.term : undefined;
}
