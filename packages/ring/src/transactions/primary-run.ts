/**
 * Runs one command across slots on the leader of its primary slot, and answers its sender. It starts transactions until
 * one commits or is validated, or until the deadline.
 *
 * 1. No reply, error, message or event leaves a transaction before that. One whose lock has ended may have seen a state
 *    that never existed.
 * 2. One entry has the primary's own writes, the commit record, the request id and the reply.
 * 3. The reply is sent when all participants have applied their writes, so an acknowledged write is an ordinary record.
 * 4. Once that entry is logged, the sender is never told that the command has not run.
 * 5. The deadline counts from the arrival, or from the last success of a command that this one waited for in the
 *    admission queue. A moving queue thus causes no timeout, and the waiters of a stuck key fail together.
 * 6. The age counts from the last wait for admission. Otherwise the whole backlog of one node would have precedence
 *    over the commands of other nodes, and over commands within one slot.
 * 7. If a command needs several slices of steps, the short deadline is extended by twice the time that it took to reach
 *    its furthest step, which allows for one more attempt. An attempt that gets no further does not extend it.
 * 8. A final reply may wait for its turn on a watched key. The command then holds nothing, and can no longer fail.
 * 9. Nothing is prepared before the topology allows transactions, because members of release 0.6 back up single
 *    partitions until then. A read stores nothing, so it does not wait for that.
 * 10. After a failed read without locks, every attempt takes locks, so writes cannot starve it.
 */
import { assert } from '@torc/base/assert';
import { ByteRange } from '@torc/base/byte-range';
import { MIN_PROTOCOL } from '@torc/base/protocol';
import { MIN_FORMAT_FOR_TRANSACTIONS } from '@torc/cluster/topology/topology';
import { databaseOfSlot, type Refused, type SlotId } from '@torc/cluster/transactions/messages';
import {
  type SendSteps,
  Transaction,
  TRANSACTION_ABORTED,
  type TransactionPorts,
} from '@torc/cluster/transactions/transaction';
import type { NodeParts } from '@torc/node/node-parts';
import { keyNameOf } from '@torc/node/store/slot-locks';
import { sleep } from '@torc/node/time/sleep';
import { obstacleToFormats } from '../membership/agreed-formats.ts';
import type { Partitions } from '../replication/partitions.ts';
import type { RoutedRequest } from '../request.ts';
import type { ResultKind, WithdrawalScope } from '../routing/command-codec.ts';
import type { ForwardedRequest } from '../routing/forwarded-request.ts';
import type { TransactionExecutor } from '../routing/transaction-handler.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { AcquiredRecords, type AcquiredRecordsDeps } from './acquired-records.ts';
import type { AdmissionQueue, AdmissionTicket } from './admission-queue.ts';
import { OUTCOME_ENCODING } from './codec.ts';
import type { CommandEffects } from './command-effects.ts';
import type { CrossSlotCommand } from './cross-slot-command.ts';
import { CHECK_INTERVAL_MS, DEADLINE_MS, LARGE_BYTES, MAX_ADMITTED_KEYS, MAX_UNLOCKED_KEYS } from './limits.ts';
import { type Participant, requireIntentFits } from './participant.ts';
import { refusalOf, refused } from './refusal.ts';
import type { Resolver } from './resolver.ts';
import { admitChanges, applyChanges } from './slot-changes.ts';
import type { SlotMessenger } from './slot-messenger.ts';
import type { StoredRecord, StoredRecords } from './stored-records.ts';
import type { WatchTurns } from './watch-turns.ts';

/** Release 0.6 knows neither `read` nor `verify`. */
const PROTOCOL_OF_UNLOCKED_READS = 7;

const TIMED_OUT = refused('unavailable', 'the keys could not all be locked before the deadline; nothing was written');
const TOO_MANY_WAITERS = refused('unavailable', 'too many commands across slots are waiting; nothing was written');

/** Counters since the node started, for the commands whose primary it was. */
export interface TransactionCounts {
  committed: number;
  readOnly: number;
  /** Transactions that were aborted, and followed by another. */
  conflicts: number;
  failed: number;
}

export interface PrimaryRunDeps extends PickNodeDependencies<'peers' | 'ring'> {
  readonly node: Pick<
    NodeParts,
    | 'advice'
    | 'broker'
    | 'clock'
    | 'engine'
    | 'evictor'
    | 'expirer'
    | 'identity'
    | 'keyLocks'
    | 'ports'
    | 'recordStore'
    | 'stamps'
    | 'waits'
  >;
  readonly executor: TransactionExecutor;
  readonly messenger: SlotMessenger;
  readonly participant: Participant;
  readonly records: StoredRecords;
  readonly resolver: Resolver;
  readonly counts: TransactionCounts;
  /** The ids of the transactions that have been started here, and have not ended. */
  readonly open: Map<string, Transaction>;
  readonly admission: AdmissionQueue;
  readonly watchTurns: WatchTurns;
  partitions(): Partitions;
  pauseOf(db: number): Promise<undefined> | undefined;
  uniqueId(): string;
  onEnd(run: PrimaryRun): void;
}

/** Thousands of commands may wait for admission. Their reports only need to renew the senders' deadlines. */
const WAITER_REPORT_MS = 10 * CHECK_INTERVAL_MS;

export class PrimaryRun {
  /** The latest attempt of the sender. A retry replaces it. */
  request: ForwardedRequest;
  readonly #deps: PrimaryRunDeps;
  readonly #command: CrossSlotCommand;
  #ticket: AdmissionTicket;
  #takesLocks: boolean;
  readonly #skipsKeyAdmission: boolean;
  readonly #pending = new Map<RoutedRequest, SlotId>();
  /** Releases the locks of all attempts, so that one limit on slices in flight applies to them together. */
  #release: SendSteps | undefined;
  #stamp: number;
  #records: AcquiredRecords | undefined;
  /** The attempt whose connection has closed, so that its sender cannot receive the answer. */
  #orphanedRequest: ForwardedRequest | undefined;
  /** The reply that waits for its turn (rule 8). */
  #finalReply: Uint8Array | undefined;
  #beganMs: number;
  /** The time since which the command has waited for a slot without a leader, or for its commit to be applied. */
  #waitingSinceMs: number | undefined;
  /** The steps served in this attempt, the maximum over all attempts, and the time of the last progress (rule 7). */
  #servedSteps = 0;
  #maxServedSteps = 0;
  #progressMs = -Infinity;
  #reportedMs = -Infinity;
  #isPaused = false;
  #isLarge: boolean;
  #isLogged = false;
  #hasEnded = false;

  constructor(deps: PrimaryRunDeps, request: ForwardedRequest, command: CrossSlotCommand) {
    this.#deps = deps;
    this.request = request;
    this.#command = command;
    this.#skipsKeyAdmission = deps.node.ports.probe.planted('aborted-acquires-pile-up');
    this.#takesLocks = !this.#mayReadUnlocked();
    this.#ticket = this.#createTicket();
    this.#beganMs = deps.node.ports.clock.monotonicMs();
    this.#stamp = request.firstSentStamp || deps.node.stamps.advance();
    this.#isLarge = request.body.length > LARGE_BYTES;
  }

  #mayReadUnlocked(): boolean {
    const { isSimpleRead, keys } = this.#command;
    if (!isSimpleRead || keys.length === 0 || keys.length > MAX_UNLOCKED_KEYS) return false;
    // Undelivered hints are checked only for a step's own slot, but a `read` covers others too.
    const { body, hintedSlots = [] } = this.request;
    return (
      hintedSlots.length === 0 &&
      body.length <= LARGE_BYTES &&
      this.#deps.peers.protocols.allHave(PROTOCOL_OF_UNLOCKED_READS)
    );
  }

  #createTicket(): AdmissionTicket {
    const partitions = this.#deps.partitions();
    const keys = this.#takesLocks && !this.#skipsKeyAdmission ? this.#command.keys.slice(0, MAX_ADMITTED_KEYS) : [];
    return this.#deps.admission.createTicket(
      keys.map((key) => admissionKey(partitions.slotAt(key.bucket, key.position), keyNameOf(key))),
    );
  }

  async run(): Promise<void> {
    const { counts, node, open, watchTurns } = this.#deps;
    if (this.#command.watchedKey !== undefined) watchTurns.onArrival(this.#command.watchedKey);
    while (this.request.writes && !this.#mayPrepare && !this.#hasEnded)
      await sleep(node.ports.clock, CHECK_INTERVAL_MS);
    while (!this.#hasEnded) {
      if (this.#ticket.state !== 'admitted') {
        const turn = this.#enterAdmission();
        if (turn !== undefined) await turn;
        continue;
      }
      const records = this.#begin();
      const { transaction } = records;
      open.set(transaction.info.id, transaction);
      try {
        return await this.#attempt(records);
      } catch (error) {
        const refusal = error === TRANSACTION_ABORTED ? transaction.refusal : refusalOf(error);
        if (refusal !== undefined) return this.#refuse(refusal);
        if (error !== TRANSACTION_ABORTED) throw error;
      } finally {
        transaction.abort();
        open.delete(transaction.info.id);
      }
      assert(!this.#isLogged, 'a command that has committed does not run again');
      this.#records = undefined;
      counts.conflicts += 1;
      node.ports.probe.reached('transaction: restarted');
      if (transaction.hasRead) this.#switchToLocks();
      // If this node leads all the slots, an attempt may need no I/O, and would otherwise never yield the turn.
      await sleep(node.ports.clock, this.#mayPrepare ? 1 : CHECK_INTERVAL_MS);
      await this.#awaitLayoutChange(transaction.participants);
    }
  }

  #switchToLocks(): void {
    const { admission, node } = this.#deps;
    if (node.ports.probe.planted('reader-never-locks')) return;
    node.ports.probe.reached('transaction: a read falls back to locks');
    const { progressMs } = this.#ticket;
    admission.leave(this.#ticket);
    this.#beganMs = Math.max(this.#beganMs, progressMs);
    this.#takesLocks = true;
    this.#ticket = this.#createTicket();
  }

  /**
   * Enforces the deadline, and tells the sender that the command is in progress. Call it regularly. `informed` collects
   * the senders that have had a report in this round, and so know that this node is alive.
   */
  check(nowMs: number, informed: Set<number>): void {
    if (this.#finalReply !== undefined) return this.#report(nowMs, informed);
    if (this.#ticket.state === 'waiting' && !this.#isAwaited()) return this.#returnToSender();
    if (this.#isPaused) this.#beganMs = nowMs;
    const leaderlessSlot = this.#findLeaderlessSlot();
    const lacksLeader = leaderlessSlot !== undefined;
    // The long deadline allows for the command's own work. It is no reason to wait longer for a failover.
    const isWaiting = lacksLeader || (this.#isLogged && !this.#isLarge);
    this.#waitingSinceMs = isWaiting ? (this.#waitingSinceMs ?? nowMs) : undefined;
    const deadlineMs = Math.min(this.#deadlineMs(), (this.#waitingSinceMs ?? nowMs) + DEADLINE_MS.short);
    if (nowMs >= deadlineMs) return this.#isLogged ? this.#end('unknown') : this.#refuse(this.#timeout());
    this.#report(nowMs, informed);
    if (this.#records === undefined) return;
    const { transaction } = this.#records;
    if (nowMs >= deadlineMs - DEADLINE_MS.short / 2) this.#records.giveUpGuesses();
    transaction.isBusy = this.#command.isBusy;
    if (lacksLeader) {
      // Keep no locks while a slot has no leader.
      transaction.abort();
      this.#stallOn(leaderlessSlot);
    } else if (this.#command.isLong && !transaction.isOpen && this.#pending.size === 0) {
      // The command waits for a worker, which may be busy with other keys.
      this.#deps.admission.stall(this.#ticket);
    }
  }

  #report(nowMs: number, informed: Set<number>): void {
    const { request } = this;
    const isRecent = nowMs - this.#reportedMs < WAITER_REPORT_MS;
    const isWaiting = this.#ticket.state === 'waiting' || this.#finalReply !== undefined;
    if (isRecent && isWaiting && informed.has(request.node)) return;
    this.#reportedMs = nowMs;
    informed.add(request.node);
    request.reportRunning();
  }

  /** Returns the command to its sender, because this node's term has ended. */
  abandon(): void {
    if (this.#finalReply !== undefined) return this.#end('answered', this.#finalReply);
    // `left` makes it a retry, whose outcome is unknown if it is older than the next leader's request log.
    this.#end(this.#isLogged ? 'left' : 'elsewhere');
  }

  /** Call when the sender's connection has closed. A command that is running continues, so that a retry can join it. */
  onSenderLeft(): void {
    this.#orphanedRequest = this.request;
    if (this.#ticket.state === 'waiting') this.#returnToSender();
  }

  /** Ends the command at its sender's request, unless it has got further than the scope allows. */
  withdraw(scope: WithdrawalScope): void {
    const isQueued = this.#ticket.state === 'waiting' || this.#isPaused;
    if (scope === 'queued' ? isQueued : !this.#isLogged) this.#end('withdrawn');
  }

  /** Also keeps the failure detector probing the sender, to which this node may send no other request. */
  #isAwaited(): boolean {
    const { node, peers } = this.#deps;
    const sender = this.request.node;
    if (sender === node.identity.actor) return true;
    peers.check(sender);
    return this.request !== this.#orphanedRequest && !peers.isDown(sender);
  }

  /** A sender that is still there sends the command again. */
  #returnToSender(): void {
    this.#deps.node.ports.probe.reached('transaction: withdrawn');
    this.#end('elsewhere');
  }

  #enterAdmission(): Promise<void> | undefined {
    const { admission, node } = this.#deps;
    assert(this.#records === undefined, 'a command waits for admission without a transaction');
    const turn = admission.enter(this.#ticket);
    if (turn === 'overflow') this.#refuse(TOO_MANY_WAITERS);
    if (typeof turn === 'string') return undefined;
    return turn.then(() => {
      if (!this.#hasEnded) this.#stamp = node.stamps.advance();
    });
  }

  #findLeaderlessSlot(): SlotId | undefined {
    for (const [{ at }, slot] of this.#pending) if (at === undefined) return slot;
    return undefined;
  }

  /** Keeps only the places in a slot without a leader, so that commands on the other keys can proceed. */
  #stallOn(slot: SlotId): void {
    this.#deps.admission.stall(this.#ticket, (key) => key.startsWith(admissionKey(slot, '')));
  }

  get #mayPrepare(): boolean {
    return this.#deps.ring.topology.formatNumber >= MIN_FORMAT_FOR_TRANSACTIONS;
  }

  /**
   * Waits while another database of the command is about to switch its layout, as that database's own clients do. A
   * switch of the primary's partitions waits for the command instead.
   */
  async #awaitLayoutChange(slots: readonly SlotId[]): Promise<void> {
    if (this.#deps.partitions().isSwitching(this.request.partition)) return;
    const pause = slots.map((slot) => this.#deps.pauseOf(databaseOfSlot(slot))).find((one) => one !== undefined);
    if (pause === undefined) return;
    this.#deps.node.ports.probe.reached('transaction: waits for a layout change');
    this.#deps.admission.leave(this.#ticket);
    this.#isPaused = true;
    await pause;
    this.#isPaused = false;
  }

  #timeout(): Refused {
    if (this.#mayPrepare) return TIMED_OUT;
    const obstacle = obstacleToFormats(this.#deps, MIN_PROTOCOL);
    return refused('unavailable', `this ring does not allow commands across slots yet, because ${obstacle}`);
  }

  #reserve(transaction: Transaction, bytes: number): void {
    // A script may run on for a moment after its command has left the queue.
    if (this.#ticket.state === 'outside') throw TRANSACTION_ABORTED;
    if (this.#deps.admission.resize(this.#ticket, bytes > LARGE_BYTES ? bytes : 0)) return;
    this.#deps.node.ports.probe.reached('transaction: waits for memory');
    this.#isLarge = true;
    this.#queueAgain(transaction);
  }

  #admitKeys(transaction: Transaction, slot: SlotId, names: readonly string[]): void {
    const { admission, node } = this.#deps;
    if (this.#skipsKeyAdmission || names.every((name) => admission.addKey(this.#ticket, admissionKey(slot, name))))
      return;
    node.ports.probe.reached('transaction: waits for an undeclared key');
    this.#queueAgain(transaction);
  }

  #queueAgain(transaction: Transaction): never {
    transaction.abort();
    this.#deps.admission.leave(this.#ticket);
    throw TRANSACTION_ABORTED;
  }

  #deadlineMs(): number {
    this.#beganMs = Math.max(this.#beganMs, this.#deps.admission.progressMsOf(this.#ticket));
    this.#isLarge ||= (this.#records?.sizeBytes ?? 0) > LARGE_BYTES;
    const latestMs = this.#beganMs + DEADLINE_MS.long;
    if (this.#isLarge || this.#command.isLong) return latestMs;
    return Math.min(latestMs, this.#beganMs + DEADLINE_MS.short + 2 * Math.max(0, this.#progressMs - this.#beganMs));
  }

  #onProgress(stepCount: number): void {
    this.#servedSteps += stepCount;
    if (this.#servedSteps <= this.#maxServedSteps && !this.#isLogged) return;
    this.#maxServedSteps = this.#servedSteps;
    this.#progressMs = this.#deps.node.ports.clock.monotonicMs();
    if (this.#isLogged) this.#waitingSinceMs = undefined;
  }

  #begin(): AcquiredRecords {
    const { db, hasScripts, position } = this.#command;
    const { node, boot, count } = this.request;
    const partitions = this.#deps.partitions();
    const [id, primary] = [this.#deps.uniqueId(), partitions.slotAt(db, position)];
    const info = { id, primary, stamp: this.#stamp, request: { node, boot, count } };
    this.#servedSteps = 0;
    const ports = this.#createPorts(() => !transaction.isOpen);
    const transaction: Transaction = new Transaction(info, ports, { takesLocks: this.#takesLocks });
    const deps: AcquiredRecordsDeps = {
      node: this.#deps.node,
      partitions,
      reserve: (bytes) => this.#reserve(transaction, bytes),
      admitKeys: (slot, names) => this.#admitKeys(transaction, slot, names),
      wouldWaitFor: (slot, name) =>
        this.#isBehindHints(slot) || !this.#deps.admission.hasRoomFor(this.#ticket, admissionKey(slot, name)),
    };
    return (this.#records = new AcquiredRecords(deps, transaction, hasScripts));
  }

  #createPorts(isCancelled: () => boolean): TransactionPorts {
    const { messenger, node } = this.#deps;
    const contacted = new Set<SlotId>();
    const send = messenger.createSender({
      deadlineMs: () => this.#deadlineMs(),
      level: this.request.level,
      pending: this.#pending,
      isCancelled,
      onHeld: (slot) => this.#stallOn(slot),
      onSent: (slot) => void contacted.add(slot),
      onProgress: (stepCount) => this.#onProgress(stepCount),
    });
    return {
      probe: node.ports.probe,
      send: (steps, onResponse) => {
        if (steps.some(({ slot }) => this.#isBehindHints(slot))) this.#end('behind');
        return send(steps, onResponse);
      },
      release: (slots, request) => {
        const steps = slots.filter((slot) => contacted.has(slot)).map((slot) => ({ slot, request }));
        if (steps.length > 0) void (this.#release ??= messenger.createSender())(steps);
      },
    };
  }

  /** Whether the sender's earlier writes to the slot have not reached its leader yet. */
  #isBehindHints(slot: SlotId): boolean {
    return this.request.hintedSlots?.some(([first, last]) => slot >= first && slot <= last) === true;
  }

  async #attempt(records: AcquiredRecords): Promise<void> {
    const { admission, counts, node, resolver, watchTurns } = this.#deps;
    const { transaction } = records;
    const { watchedKey } = this.#command;
    const isContended = admission.isContended(this.#ticket);
    const { reply: result, effects, isInterrupted, hasLost } = await this.#command.run(records, isContended);
    const writtenSlots = effects?.writtenSlots ?? [];
    const reply = OUTCOME_ENCODING.encode({ type: 'ran', writtenSlots, result });
    // No majority has confirmed this leader, so an earlier leader may have committed the retried command.
    if (isInterrupted && this.request.isRetry && this.request.writes) return this.#end('unknown');
    if (isInterrupted) return this.#end('answered', reply);
    if (effects === undefined || writtenSlots.length === 0) {
      await transaction.validate();
      for (const event of effects?.events ?? []) node.broker.publishEvent(0, event);
      counts.readOnly += 1;
      admission.succeed(this.#ticket, node.ports.clock.monotonicMs());
      return this.#answerAfter(hasLost && watchedKey !== undefined ? watchTurns.onLoss(watchedKey) : undefined, reply);
    }
    // A read has found an expired key. A later attempt can delete it, or finds that its leader has done so.
    if (!this.#mayPrepare || !transaction.takesLocks) throw TRANSACTION_ABORTED;
    this.#requireOwnLock(transaction);
    records.warnOfStall();
    let writtenBytes = 0;
    for (const slot of writtenSlots) {
      // A collection's pages are outside its key's slot if the database was unsharded after the transaction began.
      if (!transaction.hasLocked(slot)) throw TRANSACTION_ABORTED;
      const changes = effects.changesIn(slot);
      const intent = { type: 'intent', transaction: transaction.info, keys: [], changes } as const;
      writtenBytes += requireIntentFits(this.#deps.node.advice, databaseOfSlot(slot), intent);
    }
    this.#isLarge ||= writtenBytes > LARGE_BYTES;
    await transaction.prepare((slot) => effects.changesIn(slot), records.needsRoom);
    records.warnOfStall();
    const record = this.#commit(records, effects, reply);
    if (record === undefined) return this.#end('elsewhere');
    counts.committed += 1;
    admission.succeed(this.#ticket, node.ports.clock.monotonicMs());
    node.ports.probe.reached('transaction: committed');
    if (!(await resolver.complete(record, (stepCount) => this.#onProgress(stepCount)))) return this.abandon();
    return this.#answerAfter(watchedKey && watchTurns.onWin(watchedKey), reply);
  }

  async #answerAfter(turn: Promise<void> | undefined, reply: Uint8Array): Promise<void> {
    if (turn !== undefined) {
      this.#finalReply = reply;
      this.#deps.admission.leave(this.#ticket);
      await turn;
    }
    this.#end('answered', reply);
  }

  #requireOwnLock(transaction: Transaction): void {
    const { id, primary } = transaction.info;
    transaction.requireOpen();
    const lock = this.#deps.participant.intactLock(primary, id, transaction.tokenOf(primary));
    if (lock?.partition !== this.request.partition) throw TRANSACTION_ABORTED;
  }

  /** Returns `undefined` if this node cannot write at the moment. If it throws, nothing was logged. */
  #commit(
    { db, needsRoom, transaction }: AcquiredRecords,
    effects: CommandEffects,
    reply: Uint8Array,
  ): StoredRecord | undefined {
    const { executor, node, participant, records } = this.#deps;
    const { info, participants } = transaction;
    const changes = effects.changesIn(info.primary);
    this.#requireOwnLock(transaction);
    let record: StoredRecord | undefined;
    executor.writeForRequest(this.request, reply, () => {
      admitChanges(node, db, changes, needsRoom);
      const stamp = records.reserveStamp();
      applyChanges(node, db, changes, info.stamp);
      const content = { type: 'commit', transaction: info, participants } as const;
      record = records.put({ slot: info.primary, partition: this.request.partition, content }, stamp);
      this.#isLogged = true;
      transaction.commit();
      participant.resolve(info.primary, info.id, true);
    });
    return record;
  }

  #refuse(refusal: Refused): void {
    assert(!this.#isLogged, 'a logged command is not refused');
    if (!this.#hasEnded) this.#deps.counts.failed += 1;
    this.#end('answered', OUTCOME_ENCODING.encode(refusal));
  }

  #end(kind: ResultKind, reply?: Uint8Array): void {
    if (this.#hasEnded) return;
    const isUnrun = kind === 'elsewhere' || kind === 'behind' || kind === 'withdrawn';
    assert(!this.#isLogged || !isUnrun, 'a logged command is not reported as unrun');
    this.#hasEnded = true;
    this.#records?.transaction.abort();
    this.#deps.admission.leave(this.#ticket);
    this.#deps.onEnd(this);
    if (reply === undefined) this.request.end(kind);
    else this.request.answer(ByteRange.of(reply));
  }
}

function admissionKey(slot: SlotId, name: string): string {
  return `${slot} ${name}`;
}
