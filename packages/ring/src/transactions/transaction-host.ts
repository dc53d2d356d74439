/**
 * Connects the protocol for commands across slots (`docs/internals/transactions.md`) to a member's routing and terms.
 * Locks and open transactions last for one term. Intents and commit records are data, which a new leader loads.
 */
import { assert } from '@torc/base/assert';
import { DamageError, DiskError } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { requestIdText } from '@torc/cluster/replication/request-log';
import { databaseOfSlot } from '@torc/cluster/transactions/messages';
import type { Transaction } from '@torc/cluster/transactions/transaction';
import { runInBackground } from '@torc/storage/background-errors';
import type { NodeParts } from '@torc/node/node-parts';
import { sleep } from '@torc/node/time/sleep';
import { AdmissionQueue } from './admission-queue.ts';
import { BackupPauses } from './backup-pauses.ts';
import type { HeldSnapshots } from '../backup/held-snapshots.ts';
import { type JointSnapshot, takeJointSnapshot } from './joint-snapshot.ts';
import type { Partitions } from '../replication/partitions.ts';
import type { RequestId, RequestOutcome, RoutedRequest } from '../request.ts';
import type { WithdrawalScope } from '../routing/command-codec.ts';
import type { ForwardedRequest } from '../routing/forwarded-request.ts';
import type { OutcomeListener, TransactionHandler, TransactionHandlerDeps } from '../routing/transaction-handler.ts';
import { finishCrossSlotRequest } from './command-outcome.ts';
import { CHECK_INTERVAL_MS, DEADLINE_MS } from './limits.ts';
import { Participant } from './participant.ts';
import { PrimaryRun, type PrimaryRunDeps, type TransactionCounts } from './primary-run.ts';
import { TransactionRateMeter } from './rate-meter.ts';
import { Resolver } from './resolver.ts';
import { SlotMessenger } from './slot-messenger.ts';
import { StepHandler, type StepHandlerDeps } from './step-handler.ts';
import { StoredRecords } from './stored-records.ts';
import { VersionReader } from './version-reader.ts';
import { WatchTurns } from './watch-turns.ts';

export interface TransactionHostDeps
  extends TransactionHandlerDeps,
    Pick<StepHandlerDeps, 'load'>,
    Pick<PrimaryRunDeps, 'peers' | 'ring'> {
  readonly node: Pick<
    NodeParts,
    | 'advice'
    | 'backgroundWriter'
    | 'broker'
    | 'clock'
    | 'engine'
    | 'evictor'
    | 'expirer'
    | 'identity'
    | 'keyChanges'
    | 'keyLocks'
    | 'ports'
    | 'recordStore'
    | 'stamps'
    | 'waits'
    | 'workMemory'
  >;
  readonly bootId: number;
  readonly partitions: () => Partitions;
}

export class TransactionHost implements TransactionHandler {
  readonly counts: TransactionCounts = { committed: 0, readOnly: 0, conflicts: 0, failed: 0 };
  readonly rates: TransactionRateMeter = new TransactionRateMeter(this.counts);
  /** The dependencies of each `PrimaryRun`, most of which the host uses too. */
  readonly #deps: PrimaryRunDeps & Pick<TransactionHostDeps, 'node'>;
  readonly #runner: TransactionHostDeps['runner'];
  readonly #steps: StepHandler;
  readonly #pauses: BackupPauses;
  readonly #versions: VersionReader;
  /** The commands whose primary is here, by request id. */
  readonly #runs = new Map<string, PrimaryRun>();
  /** The time until which each retry waits for the commit record of its earlier attempt to be resolved. */
  readonly #retryDeadlines = new WeakMap<ForwardedRequest, number>();
  #idCount = 0;
  #isClosed = false;
  #timer: Timer | undefined;

  constructor(deps: TransactionHostDeps) {
    const { bootId, destinationOf, executor, load, node, partitions, pauseOf, peers, ring, run, runner } = deps;
    const idPrefix = `${node.identity.actor}.${bootId}.`;
    const uniqueId = (): string => `${idPrefix}${(this.#idCount += 1)}`;
    const records = new StoredRecords(node);
    const messenger = new SlotMessenger({ node, partitions, destinationOf, run });
    const open = new Map<string, Transaction>();
    const admission = new AdmissionQueue(node.workMemory.transactions);
    const pauses = (this.#pauses = new BackupPauses({ node, partitions, uniqueId }));
    const participant = new Participant({ node, records, pauses, uniqueId });
    const versions = (this.#versions = new VersionReader({ node, partitions, uniqueId }));
    const resolver = new Resolver({ node, messenger, records, partitions });
    this.#runner = runner;
    this.#deps = {
      node,
      peers,
      ring,
      executor,
      messenger,
      participant,
      records,
      resolver,
      open,
      admission,
      watchTurns: new WatchTurns(node),
      partitions,
      pauseOf,
      uniqueId,
      counts: this.counts,
      onEnd: (ended) => void this.#runs.delete(requestIdText(ended.request)),
    };
    this.#steps = new StepHandler({ node, executor, participant, versions, pauses, records, open, partitions, load });
    const { slotLocks } = node.recordStore;
    slotLocks.partitionOf = ({ bucket, position }) => partitions().at(bucket, position);
    slotLocks.slotOf = ({ bucket, position }) => partitions().slotAt(bucket, position);
    peers.handlers.on('left', (peer) => {
      for (const primary of this.#runs.values()) if (primary.request.node === peer) primary.onSenderLeft();
    });
  }

  get isIdle(): boolean {
    const { node, records, watchTurns } = this.#deps;
    return this.#runs.size === 0 && records.isEmpty && watchTurns.isEmpty && !node.recordStore.slotLocks.any;
  }

  /** For status reports. `commandCount` includes the commands that wait to start. */
  get state(): Pick<PrimaryRunDeps, 'node' | 'participant' | 'records'> & { readonly commandCount: number } {
    const { node, participant, records } = this.#deps;
    return { node, participant, records, commandCount: this.#runs.size };
  }

  get heldSnapshots(): HeldSnapshots {
    return this.#pauses.snapshots;
  }

  /** Counts the commands that wait for admission here, and the `acquire` requests that wait for another's lock. */
  countWaiting(): { admission: number; locks: number } {
    const { admission, node } = this.#deps;
    return { admission: admission.waitingCount, locks: node.recordStore.slotLocks.table.waitingCount };
  }

  /** Rejects with a `JointSnapshotError` if this attempt fails. */
  takeJointSnapshot(): Promise<JointSnapshot> {
    const { messenger, node } = this.#deps;
    const deps = { clock: node.ports.clock, messenger, partitions: this.#deps.partitions() };
    return takeJointSnapshot(deps, this.#deps.uniqueId());
  }

  hasRecordsOf(db: number): boolean {
    const { node, records } = this.#deps;
    const { unloaded } = node.recordStore.slotLocks;
    return unloaded.size > 0 || [...records.all()].some(({ slot }) => databaseOfSlot(slot) === db);
  }

  serveStep(request: ForwardedRequest): Promise<unknown> | undefined {
    if (this.#returnsIfUnloaded(request)) return undefined;
    this.#scheduleCheck();
    return this.#steps.serve(request);
  }

  joinEarlierAttempt(request: ForwardedRequest): boolean | Promise<unknown> {
    const { node, records } = this.#deps;
    const { clock, probe } = node.ports;
    if (this.#returnsIfUnloaded(request)) return true;
    if (!request.isRetry) return false;
    const id = requestIdText(request);
    const run = this.#runs.get(id);
    if (run !== undefined) {
      run.request = request;
      return true;
    }
    const isUnresolved = [...records.all()].some(
      ({ content }) => content.type === 'commit' && requestIdText(content.transaction.request) === id,
    );
    if (!isUnresolved || probe.planted('retry-skips-resolve')) return false;
    const deadlineMs = this.#retryDeadlines.get(request) ?? clock.monotonicMs() + DEADLINE_MS.short;
    this.#retryDeadlines.set(request, deadlineMs);
    if (clock.monotonicMs() < deadlineMs) return sleep(clock, CHECK_INTERVAL_MS);
    request.end('unknown');
    return true;
  }

  start(request: ForwardedRequest): boolean {
    const { node, boot, count, body, partition } = request;
    const command = this.#runner().crossSlotCommand(body, partition, { node, boot, count });
    if (command === undefined) return false;
    const run = new PrimaryRun(this.#deps, request, command);
    this.#runs.set(requestIdText(request), run);
    void runInBackground(this.#deps.node.ports.clock, run.run());
    this.#scheduleCheck();
    return true;
  }

  withdraw(id: RequestId, scope: WithdrawalScope): void {
    this.#runs.get(requestIdText(id))?.withdraw(scope);
  }

  finish(request: RoutedRequest, outcome: RequestOutcome, onEnd: OutcomeListener): void {
    const { messenger, node } = this.#deps;
    const deps = { clock: node.ports.clock, messenger, partitions: () => this.#deps.partitions() };
    finishCrossSlotRequest(deps, request, outcome, (converted) => onEnd(request, converted));
  }

  onElected(partition: number): void {
    this.#deps.node.recordStore.slotLocks.setUnloaded(partition, true);
  }

  onTermStart(partition: number): void {
    const { slotLocks } = this.#deps.node.recordStore;
    this.onTermEnd((other) => other === partition);
    slotLocks.setUnloaded(partition, true);
    this.#load(partition);
    this.#scheduleCheck();
  }

  onTermEnd(isAffected: (partition: number) => boolean): void {
    const { node, records } = this.#deps;
    const { slotLocks } = node.recordStore;
    this.#pauses.onTermEnd(isAffected);
    this.#versions.onTermEnd(isAffected);
    for (const record of records.all()) if (isAffected(record.partition)) records.forget(record);
    for (const lock of slotLocks.table.all) if (isAffected(lock.partition)) slotLocks.table.end(lock);
    for (const partition of slotLocks.unloaded.keys()) {
      // A later term may already have begun. Its `onTermStart` follows.
      const isLeader = node.backgroundWriter.scope.termOf(partition) !== undefined;
      if (isAffected(partition) && !isLeader) slotLocks.setUnloaded(partition, false);
    }
    for (const run of this.#runs.values()) if (isAffected(run.request.partition)) run.abandon();
  }

  /** The terms may outlast this call. Partitions with stored records therefore stay in doubt, and accept no write. */
  close(): void {
    const { slotLocks } = this.#deps.node.recordStore;
    const partitions = new Set([...this.#deps.records.all()].map(({ partition }) => partition));
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#pauses.close();
    this.#deps.watchTurns.close();
    this.onTermEnd(() => true);
    for (const partition of partitions) slotLocks.setUnloaded(partition, true);
    for (const queue of slotLocks.unloaded.values()) queue.update('in-doubt');
  }

  #returnsIfUnloaded(request: ForwardedRequest): boolean {
    const isUnloaded = this.#isClosed || this.#deps.node.recordStore.slotLocks.unloaded.has(request.partition);
    if (isUnloaded) request.end('elsewhere');
    return isUnloaded;
  }

  /** If the records cannot be read, all keys of the partition are in doubt, and the next check tries again. */
  #load(partition: number): void {
    const { node, participant, records, resolver } = this.#deps;
    const { slotLocks } = node.recordStore;
    const { clock, probe } = node.ports;
    try {
      const loaded = records.load(partition, this.#deps.partitions().rangesOf(partition));
      slotLocks.setUnloaded(partition, false);
      for (const record of loaded) {
        probe.reached(`transaction: ${record.content.type} loaded`);
        if (record.content.type === 'commit') void runInBackground(clock, resolver.complete(record));
        else if (!probe.planted('intents-not-loaded')) participant.restore(record, record.content);
      }
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      slotLocks.unloaded.get(partition)?.update('in-doubt');
    }
  }

  #scheduleCheck(): void {
    const { admission, node, resolver, watchTurns } = this.#deps;
    const { clock } = node.ports;
    if (this.#isClosed) return;
    this.#timer ??= clock.setTimer(CHECK_INTERVAL_MS, () => {
      this.#timer = undefined;
      for (const [partition, { isInDoubt }] of node.recordStore.slotLocks.unloaded)
        if (isInDoubt) this.#load(partition);
      const informed = new Set<number>();
      for (const run of this.#runs.values()) run.check(clock.monotonicMs(), informed);
      assert(this.#runs.size > 0 || admission.isEmpty, 'a command that has ended keeps no place and no memory');
      resolver.check();
      watchTurns.check(clock.monotonicMs());
      this.rates.sample(clock.monotonicMs());
      if (!this.isIdle) this.#scheduleCheck();
    });
  }
}
