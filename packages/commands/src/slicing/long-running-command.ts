/**
 * Runs a command, transaction or script in slices, over many event-loop turns, on locked keys
 * (`@torc/node/store/key-lock`).
 *
 * Nothing is visible until the run has ended. Its command is then executed again, like a command whose keys have been
 * loaded, and that execution applies the writes and writes the reply. Only this last entry carries the command's
 * request id, so a run that a failover interrupts starts anew, and a script can always be killed.
 */
import { isRestartFor } from '@torc/node/scheduling/restart';
import { KEY_LOCK_NO_LONGER_HELD_ERROR, KeyLockTimeSlicer } from '@torc/node/store/key-lock-time-slicer';
import type { KeyLock, KeyLockEndReason } from '@torc/node/store/key-lock';
import type { AcquiredRecords } from '@torc/ring/transactions/acquired-records';
import { limitExceeded, MAX_FETCHES_PER_COMMAND } from '@torc/ring/transactions/limits';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import type { Call } from '../call.ts';
import type { Command, LongRunningCommandContext, LongRunningCommandWork, CommandStep } from '../command.ts';
import { CommandAborted, errorReplyOfException, failsOnlyItsCommand } from '../errors.ts';
import { holdReplyUntilWriteCommits } from '../key-access.ts';
import { loadKeysFromDisk, mayReadStringPages } from '../load-keys.ts';
import { requireForwardedReplySizeLimit } from '../routing/forwarded-reply.ts';
import { replyWithFailure, runCommandOrThrow } from '../run-command.ts';
import { commandKeysUpToLimit } from '../table/keys.ts';
import type { TimeSlicedSteps } from './sliced.ts';

/** Published in `docs/reference/limits.md`. */
const MAX_SCRIPT_MS = 60_000;

/** How long the keys stay locked after the run has ended, if its client cannot take the reply yet. */
const COLLECT_MS = { exclusive: 100, shared: 1000 };

const END_REPLIES: Readonly<Partial<Record<KeyLockEndReason, string>>> = {
  killed: 'ERR Script killed by user with SCRIPT KILL; nothing was written',
  'timed-out': `ERR the script ran for more than ${MAX_SCRIPT_MS / 1000} seconds; it was stopped, and nothing was written`,
  stopped: 'STOPPED the node is stopping: the command was interrupted, and nothing was written',
};

export class LongRunningCommand implements LongRunningCommandContext {
  readonly call: Call;
  readonly lock: KeyLock;
  readonly #work: LongRunningCommandWork;
  readonly #slicer: KeyLockTimeSlicer;
  readonly #keepsKilledWrites: boolean;

  constructor(outer: Call, work: LongRunningCommandWork) {
    const { node, origin, ringHost } = outer;
    const { scope, isReadOnly = false } = work;
    this.#work = work;
    this.lock = node.keyLocks.open({
      partition: ringHost === undefined ? undefined : origin.partition,
      scope,
      isReadOnly,
      source: origin.crossSlot,
    });
    this.call = outer.detached(outer.args);
    this.call.keyspace = this.lock.keyspace;
    this.#slicer = new KeyLockTimeSlicer(node, outer.server.clock, this.lock);
    this.#keepsKilledWrites = node.probe.planted('killed-script-leaves-writes');
    // A command across slots holds locks on other nodes, and has been admitted with its records.
    if (origin.crossSlot === undefined) this.#slicer.countMemory(node.workMemory, () => this.call.reply.end);
    node.probe.reached(this.lock.isExclusive ? 'script: runs in a worker' : 'command: runs in slices');
  }

  async complete(): Promise<CommandStep> {
    const { lock } = this;
    const { clock } = this.call.server;
    // Let the abandoned execution end first.
    await Promise.resolve();
    const limit = lock.isExclusive ? clock.setTimer(MAX_SCRIPT_MS, () => lock.close('timed-out')) : undefined;
    try {
      this.requireLock();
      await this.#work.run(this);
      this.requireLock();
      const timer = clock.setTimer(COLLECT_MS[lock.isExclusive ? 'exclusive' : 'shared'], () => lock.close('released'));
      lock.onEnd = () => timer.cancel();
      return { kind: 'apply', apply: (call) => this.#apply(call) };
    } catch (error) {
      const { isValid } = lock;
      lock.close('released');
      if (error !== KEY_LOCK_NO_LONGER_HELD_ERROR && errorReplyOfException(error) === undefined) throw error;
      return isValid ? { kind: 'failed', error: error as Error } : this.#interrupted();
    } finally {
      limit?.cancel();
    }
  }

  async command(command: Command): Promise<void> {
    this.#slicer.storePagesEarly();
    await this.#execute(this.call, command);
    if (command.opensCollections === true && command.writes) requireForwardedReplySizeLimit(this.call);
    // Applying the writes reads the old record of the first key, which may be a string too large for the caches.
    if (command.writes && this.call.origin.crossSlot === undefined)
      await loadKeysFromDisk(this.call, commandKeysUpToLimit(command, this.call, 1));
  }

  async nested(call: Call, command: Command): Promise<void> {
    const { outbox } = call.session;
    const { size } = outbox;
    const rollBack = this.lock.savepoint();
    try {
      await this.#execute(call, command);
    } catch (error) {
      if (!failsOnlyItsCommand(error)) throw error;
      rollBack();
      outbox.truncate(size);
      replyWithFailure(call, command, error);
    }
  }

  pauseIfDue(): Promise<void> | undefined {
    return this.#slicer.isSliceOver ? this.#slicer.pause() : undefined;
  }

  steps(steps: TimeSlicedSteps): Promise<void> {
    return this.#slicer.run(steps);
  }

  requireLock(): void {
    this.#slicer.requireLock();
  }

  #execute(call: Call, command: Command): Promise<void> {
    const { crossSlot } = call.origin;
    if (crossSlot === undefined || crossSlot.isTrial) return this.#attempt(call, command);
    return this.#executeAcrossSlots(call, command, crossSlot);
  }

  /** Repeats one command until it has all its records. */
  async #executeAcrossSlots(call: Call, command: Command, records: AcquiredRecords): Promise<void> {
    const { outbox } = call.session;
    const { size } = outbox;
    const rollBack = this.lock.savepoint();
    for (let attempts = 0; attempts < MAX_FETCHES_PER_COMMAND; attempts += 1) {
      await records.fetch();
      try {
        call.result = command.scansRing === true ? await command.begin?.(call) : undefined;
        await this.#attempt(call, command);
        return records.requireRequested();
      } catch (error) {
        if (!isRestartFor(error, 'records')) throw error;
      } finally {
        call.result = undefined;
      }
      rollBack();
      call.reply.truncate(call.replyBegin);
      outbox.truncate(size);
    }
    const limit = `fetch pages at most ${MAX_FETCHES_PER_COMMAND} times for one command`;
    throw limitExceeded(call.node.advice, records.db, limit);
  }

  /** Like `execute`, an attempt is abandoned if it needs a disk read. The last one blocks instead. */
  async #attempt(call: Call, command: Command): Promise<void> {
    if (this.#slicer.isSliceOver) await this.#slicer.pause();
    const { outbox } = call.session;
    const { size } = outbox;
    const begin = (): TimeSlicedSteps | undefined => this.#slicer.slice(() => deferredSteps(call, command));
    let rest: TimeSlicedSteps | undefined;
    try {
      for (let loadsLeft = mayReadStringPages(call, command) ? 2 : 1; ;) {
        // Discard the report of an earlier command, whose pages this lock does not protect.
        call.node.takeMissedStringPages();
        try {
          rest = loadsLeft > 0 ? begin() : call.node.withLoaded(begin);
          break;
        } catch (error) {
          if (!(error instanceof NeedsDisk) || loadsLeft === 0) throw error;
        }
        call.reply.truncate(call.replyBegin);
        outbox.truncate(size);
        // The pages of a string are kept, because the caches may be too small for them.
        const range = call.node.takeMissedStringPages();
        if (range === undefined) loadsLeft -= 1;
        else await this.steps(this.lock.writes.keepPages(range));
        await loadKeysFromDisk(call, commandKeysUpToLimit(command, call));
      }
    } finally {
      this.lock.writes.dropKeptPages();
    }
    if (rest !== undefined) await this.steps(rest);
  }

  #interrupted(): CommandStep {
    const text = END_REPLIES[this.lock.end ?? 'outdated'];
    if (text === undefined) return { kind: 'start' };
    if (!this.#keepsKilledWrites) return { kind: 'failed', error: new CommandAborted(text) };
    this.lock.end = undefined;
    this.call.reply.end = 0;
    this.call.reply.error(text);
    return { kind: 'apply', apply: (call) => this.#apply(call) };
  }

  /** Returns false if the command must run again from the start. */
  #apply(call: Call): boolean {
    const { reply, session, waitBatch } = this.call;
    try {
      const endReply = END_REPLIES[this.lock.end ?? 'released'];
      if (endReply !== undefined) throw new CommandAborted(endReply);
      call.node.runSize.add(reply.end + this.lock.keyspace.pendingBytes);
      call.reply.reserveValues(reply.end);
      const outcome = this.lock.apply();
      if (outcome === 'outdated') return false;
      call.waitBatch = waitBatch;
      if (outcome === 'written') holdReplyUntilWriteCommits(call);
    } finally {
      this.lock.close('released');
    }
    call.reply.raw(reply.bytes.subarray(0, reply.end));
    reply.discard(reply.end, false);
    session.outbox.copyTo(call.session.outbox, true);
    this.#work.onApplied?.(call, session.db);
    return true;
  }
}

/** Starts a command. Returns its generator, or `undefined` if it has ended without one. */
function deferredSteps(call: Call, command: Command): TimeSlicedSteps | undefined {
  let steps: TimeSlicedSteps | undefined;
  call.slicing.deferSteps = (deferred) => (steps = deferred);
  try {
    runCommandOrThrow(call, command);
  } finally {
    call.slicing.deferSteps = undefined;
  }
  return steps;
}
