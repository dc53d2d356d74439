/**
 * Runs a command, transaction or script in slices, over many event-loop turns, on held keys
 * (`@torc/node/store/key-hold`).
 *
 * Nothing is visible until the run has ended. Its command is then executed again, like a command whose keys have been
 * loaded, and that execution applies the writes and writes the reply. Only this last entry carries the command's
 * request id, so a run that a failover interrupts starts anew, and a script can always be killed.
 */
import type { KeyHold, HoldEndReason } from '@torc/node/store/key-hold';
import { PageBuilder } from '@torc/node/store/page-builder';
import { sleep } from '@torc/node/time/sleep';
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

/** A slice ends after this time, or after this many commands and yields. */
const SLICE_MS = 2;
const SLICE_STEPS = 256;

/** Published in `docs/reference/limits.md`. */
const MAX_SCRIPT_MS = 60_000;

/** How long the keys stay held after the run has ended, if its client has gone or cannot take the reply yet. */
const COLLECT_MS = { exclusive: 100, shared: 1000 };

const END_REPLIES: Readonly<Partial<Record<HoldEndReason, string>>> = {
  killed: 'ERR Script killed by user with SCRIPT KILL; nothing was written',
  'timed-out': `ERR the script ran for more than ${MAX_SCRIPT_MS / 1000} seconds; it was stopped, and nothing was written`,
  stopped: 'STOPPED the node is stopping: the command was interrupted, and nothing was written',
};

/** Ends a run whose hold is no longer valid. */
const HOLD_ENDED = new Error('the hold of a long run has ended');

export class LongRun implements LongRunContext {
  readonly call: Call;
  readonly hold: KeyHold;
  readonly #work: LongRunWork;
  /** The simulator makes slices tiny, so that faults can fall between them. */
  readonly #isTiny: boolean;
  readonly #keepsKilledWrites: boolean;
  #builder: PageBuilder | undefined;
  #sliceMs = 0;
  #sliceSteps = 0;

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
    this.#isTiny = node.probe.cruel('tiny-slices');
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
    this.#builder = new PageBuilder(this.call.node, this.call.server.clock, this.hold, this.#isTiny);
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

  /**
   * A read that needs the disk normally throws, and its command starts again. That would end the generator and lose its
   * progress, so each slice runs in `withLoaded`, where such a read blocks instead.
   */
  async steps(steps: Steps): Promise<void> {
    for (let isDone = false; !isDone; ) {
      if (this.#isSliceOver) await this.#pause();
      isDone = this.call.node.withLoaded(() => this.#slice(() => steps)) === undefined;
    }
  }

  requireHold(): void {
    if (!this.hold.isValid) throw HOLD_ENDED;
  }

  /** Like `execute`, the first attempt is abandoned if it needs a disk read. */
  async #execute(call: Call, command: Command): Promise<void> {
    if (this.#isSliceOver) await this.#pause();
    const { outbox } = call.session;
    const { size } = outbox;
    const begin = (): Steps | undefined => this.#slice(() => deferredSteps(call, command));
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

  /** Calls `start`, and runs its generator until the slice is over. Returns the generator unless it has ended. */
  #slice(start: () => Steps | undefined): Steps | undefined {
    this.requireHold();
    const { clock } = this.call.server;
    let steps: Steps | undefined;
    let lastMs = clock.monotonicMs();
    this.hold.run(() => {
      steps = start();
      do {
        if (steps?.next().done === true) steps = undefined;
        const nowMs = clock.monotonicMs();
        this.#sliceMs += nowMs - lastMs;
        this.#sliceSteps += 1;
        lastMs = nowMs;
      } while (steps !== undefined && !this.#isSliceOver);
    });
    return steps;
  }

  get #isSliceOver(): boolean {
    const maxSteps = this.#isTiny ? 2 : SLICE_STEPS;
    return this.#sliceSteps >= maxSteps || this.#sliceMs >= SLICE_MS || this.#builder?.isEntryFull() === true;
  }

  async #pause(): Promise<void> {
    const { node, server } = this.call;
    await this.#builder?.storePages();
    await (this.#isTiny ? sleep(server.clock, 1) : node.engine.pause());
    this.#sliceMs = 0;
    this.#sliceSteps = 0;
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
