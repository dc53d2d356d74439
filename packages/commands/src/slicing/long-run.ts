/**
 * Runs a command, transaction or script in slices, over many event-loop turns, on locked keys
 * (`@torc/node/store/key-hold`).
 *
 * Nothing is visible until the run has ended. Its command is then executed again, like a command whose keys have been
 * loaded, and that execution applies the writes and writes the reply. Only this last entry carries the command's
 * request id, so a run that a failover interrupts starts anew, and a script can always be killed.
 */
import { HOLD_ENDED, HoldSlicer } from '@torc/node/store/hold-slicer';
import type { KeyHold, HoldEndReason } from '@torc/node/store/key-hold';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import type { Call } from '../call.ts';
import type { Command, LongRunContext, LongRunWork, Preparation } from '../command.ts';
import { CommandAborted, failureText, isNodeWideRefusal } from '../errors.ts';
import { holdReplyForWrite } from '../key-access.ts';
import { loadKeys } from '../load-keys.ts';
import { RETRY } from '../restart.ts';
import { requireForwardableReply } from '../routing/forwarded-reply.ts';
import { replyWithFailure, runOrThrow } from '../run-command.ts';
import { firstKeysOf } from '../table/keys.ts';
import type { Steps } from './sliced.ts';

/** Published in `docs/reference/limits.md`. */
const MAX_SCRIPT_MS = 60_000;

/** How long the keys stay locked after the run has ended, if its client has gone or cannot take the reply yet. */
const COLLECT_MS = { exclusive: 100, shared: 1000 };

const END_REPLIES: Readonly<Partial<Record<HoldEndReason, string>>> = {
  killed: 'ERR Script killed by user with SCRIPT KILL; nothing was written',
  'timed-out': `ERR the script ran for more than ${MAX_SCRIPT_MS / 1000} seconds; it was stopped, and nothing was written`,
  stopped: 'STOPPED the node is stopping: the command was interrupted, and nothing was written',
};

export class LongRun implements LongRunContext {
  readonly call: Call;
  readonly hold: KeyHold;
  readonly #work: LongRunWork;
  readonly #slicer: HoldSlicer;
  readonly #keepsKilledWrites: boolean;

  constructor(outer: Call, work: LongRunWork) {
    const { node, origin, ringHost } = outer;
    const { scope, isReadOnly = false } = work;
    this.#work = work;
    this.hold = node.holds.open({
      partition: ringHost === undefined ? undefined : origin.partition,
      scope,
      isReadOnly,
    });
    this.call = outer.detached(outer.args);
    this.call.keyspace = this.hold.keyspace;
    this.#slicer = new HoldSlicer(node, outer.server.clock, this.hold);
    this.#keepsKilledWrites = node.probe.planted('killed-script-leaves-writes');
    node.probe.reached(this.hold.isExclusive ? 'script: runs in a worker' : 'command: runs in slices');
  }

  async complete(): Promise<Preparation> {
    const { hold } = this;
    const { clock } = this.call.server;
    // Let the abandoned execution end first.
    await Promise.resolve();
    const limit = hold.isExclusive ? clock.setTimer(MAX_SCRIPT_MS, () => hold.close('timed-out')) : undefined;
    try {
      this.requireHold();
      await this.#work.run(this);
      this.requireHold();
      const timer = clock.setTimer(COLLECT_MS[hold.isExclusive ? 'exclusive' : 'shared'], () => hold.close('released'));
      hold.onEnd = () => timer.cancel();
      return { finish: (call) => this.#apply(call) };
    } catch (error) {
      const { isValid } = hold;
      hold.close('released');
      if (error !== HOLD_ENDED && failureText(error) === undefined) throw error;
      return isValid ? { failure: error as Error } : this.#interrupted();
    } finally {
      limit?.cancel();
    }
  }

  async command(command: Command): Promise<void> {
    this.#slicer.storePagesEarly();
    await this.#execute(this.call, command);
    if (command.opensCollections === true && command.writes) requireForwardableReply(this.call);
  }

  async nested(call: Call, command: Command): Promise<void> {
    const { outbox } = call.session;
    const { size } = outbox;
    const rollBack = this.hold.savepoint();
    try {
      await this.#execute(call, command);
    } catch (error) {
      if (failureText(error) === undefined || isNodeWideRefusal(error)) throw error;
      rollBack();
      outbox.truncate(size);
      replyWithFailure(call, command, error);
    }
  }

  steps(steps: Steps): Promise<void> {
    return this.#slicer.run(steps);
  }

  requireHold(): void {
    this.#slicer.requireHold();
  }

  /** Like `execute`, the first attempt is abandoned if it needs a disk read. */
  async #execute(call: Call, command: Command): Promise<void> {
    if (this.#slicer.isSliceOver) await this.#slicer.pause();
    const { outbox } = call.session;
    const { size } = outbox;
    const begin = (): Steps | undefined => this.#slicer.slice(() => deferredSteps(call, command));
    let rest: Steps | undefined;
    try {
      rest = begin();
    } catch (error) {
      if (!(error instanceof NeedsDisk)) throw error;
      call.reply.truncate(call.replyBegin);
      outbox.truncate(size);
      await loadKeys(call, firstKeysOf(command, call));
      rest = call.node.withLoaded(begin);
    }
    if (rest !== undefined) await this.steps(rest);
  }

  #interrupted(): Preparation {
    const text = END_REPLIES[this.hold.end ?? 'outdated'];
    if (text === undefined) return RETRY;
    if (!this.#keepsKilledWrites) return { failure: new CommandAborted(text) };
    this.hold.end = undefined;
    this.call.reply.end = 0;
    this.call.reply.error(text);
    return { finish: (call) => this.#apply(call) };
  }

  /** Returns false if the command must run again from the start. */
  #apply(call: Call): boolean {
    const { reply, session, waitBatch } = this.call;
    try {
      const endReply = END_REPLIES[this.hold.end ?? 'released'];
      if (endReply !== undefined) throw new CommandAborted(endReply);
      call.reply.reserveValues(reply.end);
      const outcome = this.hold.apply();
      if (outcome === 'outdated') return false;
      call.waitBatch = waitBatch;
      if (outcome === 'written') holdReplyForWrite(call);
    } finally {
      this.hold.close('released');
    }
    call.reply.raw(reply.bytes.subarray(0, reply.end));
    session.outbox.copyTo(call.session.outbox, true);
    this.#work.onApplied?.(call, session.db);
    return true;
  }
}

/** Starts a command. Returns its generator, or `undefined` if it has ended without one. */
function deferredSteps(call: Call, command: Command): Steps | undefined {
  let steps: Steps | undefined;
  call.slicing.deferSteps = (deferred) => (steps = deferred);
  try {
    runOrThrow(call, command);
  } finally {
    call.slicing.deferSteps = undefined;
  }
  return steps;
}
