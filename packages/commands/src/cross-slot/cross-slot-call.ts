/**
 * Runs a command, transaction or script on the records that its primary has acquired
 * (`docs/internals/transactions.md`). The command's code is unchanged. A missing record abandons the run, which is
 * repeated once that has been fetched.
 */
import { isRestartFor } from '@torc/node/scheduling/restart';
import { type Wait, waitIn, type WaitingCommand } from '@torc/node/scheduling/waiting-command';
import type { KeyLock } from '@torc/node/store/key-lock';
import type { AcquiredRecords } from '@torc/ring/transactions/acquired-records';
import { CommandEffects } from '@torc/ring/transactions/command-effects';
import {
  type CrossSlotCommand,
  type CrossSlotResult,
  TRANSACTION_ABORTED,
} from '@torc/ring/transactions/cross-slot-command';
import type { EngineKey } from '@torc/storage/key';
import type { Call } from '../call.ts';
import type { Command, LongRunningCommandContext, LongRunningCommandWork } from '../command.ts';
import {
  CommandAborted,
  CROSS_DATABASE_ERROR,
  errorReplyOfException,
  TorcLimitError,
  VERSIONS_ACROSS_SLOTS,
} from '../errors.ts';
import { SCRIPT_BUSY_ERROR } from '../locked-keys.ts';
import { supportsCrossSlotCommands, worksOnAcquiredRecords } from './support.ts';
import { replyWithDiscarded, runCommand } from '../run-command.ts';
import { LongRunningCommand } from '../slicing/long-running-command.ts';
import { runTimeSlicedSteps } from '../slicing/sliced.ts';
import { longWorkOf } from '../slicing/start-long-running-command.ts';
import { commandKeys } from '../table/keys.ts';
import type { Transaction } from '../transaction.ts';
import { deleteExpiredFields } from './expired-fields.ts';
import { MAX_RESTARTS } from './script-trial.ts';

/** The point at which the command continues after a wait, or the result of its long run. */
type Step = 'fetch' | 'run' | 'abort' | CommandEffects;

export class CrossSlotCall implements CrossSlotCommand {
  readonly db: number;
  readonly position: number;
  readonly keys: readonly EngineKey[];
  readonly watchedKey: EngineKey | undefined;
  readonly hasScripts: boolean;
  readonly isSimpleRead: boolean;
  isLong = false;
  readonly #call: Call;
  readonly #command: Command;
  /** The command, or those of its transaction. */
  readonly #commands: readonly Command[];
  readonly #transaction: Transaction<Command> | undefined;
  readonly #encodeResult: () => Uint8Array;
  readonly #scriptCalls = new ScriptCallCounter();
  readonly #waiting: WaitingCommand<Step>;
  #longRun: KeyLock | undefined;
  /** The number of abandoned runs in the current transaction. */
  #restarts = 0;
  #isInterrupted = false;
  #mayGuess = true;

  /** `call` must have its own session and arguments. `encodeResult` encodes its reply and its published messages. */
  constructor(call: Call, command: Command, encodeResult: () => Uint8Array) {
    const { scriptContext } = call.origin;
    this.#call = call;
    this.#command = command;
    this.#waiting = call.node.scheduler.newCommand();
    this.#encodeResult = encodeResult;
    this.#transaction = call.session.transaction;
    this.keys = commandKeys(command, call);
    this.db = this.keys[0]?.bucket ?? this.#transaction?.queue[0]?.db ?? call.db;
    this.position = scriptContext?.position ?? this.keys[0]?.position ?? 0;
    const watched = this.#transaction?.watched[0]?.key;
    this.watchedKey = watched?.position === this.position ? watched : undefined;
    this.hasScripts = scriptContext !== undefined;
    this.#commands = this.#transaction?.queue.map((queued) => queued.command) ?? [command];
    this.isSimpleRead = watched === undefined && !this.hasScripts && this.#commands.every(readsOnlyRecords);
  }

  get isBusy(): boolean {
    return this.#longRun?.isBusy === true && this.#longRun.end === undefined;
  }

  async run(records: AcquiredRecords, isContended: boolean): Promise<CrossSlotResult> {
    const call = this.#call;
    const commands = this.#commands;
    call.origin.crossSlot = records;
    call.origin.scriptCalls = this.#scriptCalls;
    records.needsRoom = commands.some(({ needsRoom }) => needsRoom);
    records.mayGuess = this.#mayGuess;
    let effects: CommandEffects | undefined;
    try {
      this.#requireSupported(commands);
      // Under contention, most commands with a condition on their first key fail it.
      const isConditional = this.watchedKey !== undefined || this.hasScripts;
      if (isContended && isConditional && !this.isLong) records.requestPrimaryFirst(this.keys);
      else for (const key of this.keys) records.request(key);
      this.#restarts = 0;
      effects = await this.#waiting.wait(waitForRecords(records)).repeat(() => this.#resume(records));
    } catch (error) {
      if (error === TRANSACTION_ABORTED && this.#mayGuess) this.#retryWithoutGuesses(records);
      const isBlocked = error === TRANSACTION_ABORTED && records.transaction.hasMetBusyScript;
      if (!isBlocked && errorReplyOfException(error) === undefined) throw error;
      this.#isInterrupted ||= isBlocked;
      call.session.outbox.truncate(0);
      replyWithDiscarded(call, this.#command, isBlocked ? new CommandAborted(SCRIPT_BUSY_ERROR) : error);
    }
    const hasLost = this.watchedKey !== undefined && this.#transaction?.changedKey === this.watchedKey;
    return { reply: this.#encodeResult(), effects, isInterrupted: this.#isInterrupted, hasLost };
  }

  /** A key that only a trial has asked for must not fail the command. */
  #retryWithoutGuesses(records: AcquiredRecords): void {
    const { transaction } = records;
    if (transaction.refusal !== undefined || transaction.hasMetBusyScript) records.giveUpGuesses();
    if (records.mayGuess) return;
    this.#mayGuess = false;
    transaction.refusal = undefined;
    transaction.hasMetBusyScript = false;
  }

  /** The sender has not checked this if only a script or a pattern leaves the slot. */
  #requireSupported(commands: readonly Command[]): void {
    if (commands.some(({ optionsAt }) => optionsAt !== undefined)) throw new TorcLimitError(VERSIONS_ACROSS_SLOTS);
    const isSupported = ({ bucket }: EngineKey): boolean => supportsCrossSlotCommands(this.#call, bucket);
    if (!commands.every(worksOnAcquiredRecords) || !this.keys.every(isSupported)) {
      throw new TorcLimitError(CROSS_DATABASE_ERROR);
    }
  }

  /** Returns `undefined` if the command waits again. */
  #resume(records: AcquiredRecords): CommandEffects | undefined {
    const { step } = this.#waiting;
    if (step instanceof CommandEffects) return step;
    if (step === 'abort') throw TRANSACTION_ABORTED;
    const outcome = step === 'run' ? this.#attempt(records) : waitForRecords(records);
    if (outcome instanceof CommandEffects) return outcome;
    this.#waiting.wait(outcome);
    return undefined;
  }

  #attempt(records: AcquiredRecords): CommandEffects | Wait<Step> {
    const { node, reply, server, session } = this.#call;
    reply.end = 0;
    this.#call.failure = undefined;
    session.outbox.truncate(0);
    session.transaction = this.#transaction;
    this.#scriptCalls.restart();
    this.isLong ||= this.#restarts > MAX_RESTARTS && (!this.hasScripts || server.scripts.workers !== undefined);
    try {
      return this.isLong ? this.#startLongRun(records) : this.#runInline(records);
    } catch (error) {
      const next = this.#stepAfterRestart(error);
      return isRestartFor(error, 'turn') ? waitIn(node.scheduler.nextTurn, next) : waitForRecords(records);
    }
  }

  /** Rethrows any other exception. */
  #stepAfterRestart(error: unknown): Step {
    if (isRestartFor(error, 'long-run')) this.isLong = true;
    else if (!isRestartFor(error, 'records') && !isRestartFor(error, 'turn')) throw error;
    this.#restarts += 1;
    return 'fetch';
  }

  #runInline(records: AcquiredRecords): CommandEffects {
    const call = this.#call;
    const lock = records.openForOneTurn(call.origin.partition);
    call.keyspace = lock.keyspace;
    const { stats } = call.server;
    const { keyspaceHits, keyspaceMisses } = stats;
    try {
      lock.run(() => runCommand(call, this.#command));
      records.requireRequested();
    } catch (error) {
      Object.assign(stats, { keyspaceHits, keyspaceMisses });
      throw error;
    }
    if (lock.expired.length > 0) lock.run(() => runTimeSlicedSteps(call, deleteExpiredFields(call, lock)));
    return new CommandEffects(records, lock, call.session.outbox.events);
  }

  #startLongRun(records: AcquiredRecords): Wait<Step> {
    const { keyLocks, probe } = this.#call.node;
    const work = longWorkOf(this.#call, this.#command);
    const queue = keyLocks.queueFor(work.scope === undefined ? 'shared' : 'exclusive', this.#waiting.arrival, true);
    if (queue === undefined) {
      const until = this.#runLong(records, work).catch((error: unknown) => this.#stepAfterRestart(error));
      return { reason: 'long-run', until };
    }
    // A transaction must not queue with its locks, because the runs ahead of it may be waiting for them.
    if (!probe.planted('queues-with-locks')) records.transaction.abort();
    return waitIn(queue, 'abort');
  }

  async #runLong(records: AcquiredRecords, work: LongRunningCommandWork): Promise<CommandEffects> {
    const call = this.#call;
    const runWork = async (context: LongRunningCommandContext): Promise<void> => {
      await work.run(context);
      await context.steps(deleteExpiredFields(context.call, context.lock));
    };
    const run = new LongRunningCommand(call, { ...work, run: runWork });
    this.#longRun = run.lock;
    const step = await run.complete();
    run.lock.close('released');
    this.#isInterrupted = step.kind === 'failed' && run.lock.end !== 'released';
    if (step.kind !== 'apply') throw step.kind === 'failed' ? step.error : TRANSACTION_ABORTED;
    call.reply.raw(run.call.reply.bytes.subarray(0, run.call.reply.end));
    run.call.session.outbox.copyTo(call.session.outbox, true);
    return new CommandEffects(records, run.lock, call.session.outbox.events);
  }
}

function readsOnlyRecords({ writes, opensCollections }: Command): boolean {
  return !writes && opensCollections !== true;
}

function waitForRecords(records: AcquiredRecords): Wait<Step> {
  return { reason: 'transaction', until: records.fetch().then(() => 'run') };
}

/** A script that runs again repeats its first calls, which MONITOR and the statistics must show only once. */
class ScriptCallCounter {
  #made = 0;
  #reported = 0;

  restart(): void {
    this.#made = 0;
  }

  /** Returns a function that rewinds the count to its current value. */
  savepoint(): () => void {
    const made = this.#made;
    return () => (this.#made = made);
  }

  isNew(): boolean {
    this.#made += 1;
    if (this.#made <= this.#reported) return false;
    this.#reported = this.#made;
    return true;
  }
}
