/**
 * Runs a command on a large collection over many event-loop turns, on held keys (`@torc/node/store/command-hold`).
 *
 * Nothing is visible until the command has ended. It is then executed again, like a command whose keys have been
 * loaded, and that execution applies the writes and writes the reply. Only this last entry carries the command's
 * request id, so a command that a failover interrupts runs anew.
 */
import type { CommandHold } from '@torc/node/store/command-hold';
import { sleep } from '@torc/node/time/sleep';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { copyArgs } from '../args.ts';
import { Call } from '../call.ts';
import type { Command, Prepared } from '../command.ts';
import { CommandAborted, failureText } from '../errors.ts';
import { commandHoldsOn } from '../held-keys.ts';
import { waitForWrite } from '../key-access.ts';
import { requireDeliverable } from '../routing/forwarded-reply.ts';
import { Session } from '../session.ts';
import type { Steps } from './sliced.ts';

/** Further long commands wait, because each may hold a reply of the maximum size. */
const MAX_LONG_COMMANDS = 4;

/** A slice ends after this time, or after this many yields. */
const SLICE_MS = 2;
const SLICE_YIELDS = 256;

/** A command that builds a collection stores its pages in entries of about this size. */
const ENTRY_BYTES: number = 512 * 1024;

/** How long the keys stay held after the command has ended, if its client has gone. */
const COLLECT_MS = 1000;

const STOPPED = 'STOPPED the node is stopping: the command was interrupted, and nothing was written';

/** Makes `execute` start the command again. */
const START_AGAIN: Prepared = { finish: () => false };

export function runInSlices(outer: Call, command: Command): Promise<Prepared> {
  const { commands } = outer.node.holds;
  const awaited = commandHoldsOn(outer, command).find(({ isAwaited }) => isAwaited);
  if (awaited !== undefined) return awaited.ended.then(() => START_AGAIN);
  if (commands.length < MAX_LONG_COMMANDS) return outer.node.whileOpen(new LongCommand(outer).complete(command));
  return Promise.race(commands.map(({ ended }) => ended)).then(() => START_AGAIN);
}

class LongCommand {
  /** The context of the command. It has its own session, which collects the reply and the keyspace events. */
  readonly #call: Call;
  readonly #hold: CommandHold;
  /** The simulator makes slices and entries tiny, so that faults can fall between them. */
  readonly #isTiny: boolean;
  readonly #setsHeadEarly: boolean;
  /** The commit log batch of the pages that were stored last. */
  #storedBatch = 0;

  constructor(outer: Call) {
    const { node, server } = outer;
    const session = new Session(new ReplyBuffer(), outer.session.id, outer.session.address);
    session.reply.protocol = outer.reply.protocol;
    session.db = outer.db;
    session.account = outer.session.account;
    session.isChecked = outer.session.isChecked;
    this.#hold = node.holds.openForCommand(outer.ringHost === undefined ? undefined : outer.partition);
    this.#call = new Call(server, session, copyArgs(outer.args));
    this.#call.keyspace = this.#hold.keyspace;
    this.#call.isForwarded = outer.isForwarded;
    this.#call.isWoken = outer.isWoken;
    this.#call.partition = outer.partition;
    this.#call.scriptContext = outer.scriptContext;
    this.#isTiny = node.probe.cruel('tiny-slices');
    this.#setsHeadEarly = node.probe.planted('build-sets-head-early');
    node.probe.reached('command: runs in slices');
  }

  async complete(command: Command): Promise<Prepared> {
    const hold = this.#hold;
    try {
      // Let the abandoned execution end first.
      await Promise.resolve();
      const steps = hold.isValid ? this.#start(command) : undefined;
      while (steps !== undefined && hold.isValid && !this.#runSlice(steps)) await this.#pause();
    } catch (error) {
      const { isValid } = hold;
      hold.close('released');
      if (failureText(error) === undefined) throw error;
      return isValid ? { failure: error as Error } : START_AGAIN;
    }
    if (hold.end === 'stopped') return { failure: new CommandAborted(STOPPED) };
    const timer = this.#call.server.clock.setTimer(COLLECT_MS, () => hold.close('released'));
    void hold.ended.then(() => timer.cancel());
    return { finish: (call) => this.#apply(call) };
  }

  /** Returns `undefined` if the command has ended without needing slices. */
  #start(command: Command): Steps | undefined {
    let steps: Steps | undefined;
    this.#call.deferSteps = (deferred) => (steps = deferred);
    this.#inHold(() => command.run(this.#call));
    this.#call.deferSteps = undefined;
    return steps;
  }

  /** Returns whether the command has ended. */
  #runSlice(steps: Steps): boolean {
    const { clock } = this.#call.server;
    const endMs = clock.monotonicMs() + SLICE_MS;
    let isDone = false;
    this.#inHold(() => {
      for (let left = this.#isTiny ? 2 : SLICE_YIELDS; left > 0 && !isDone; left -= 1) {
        isDone = steps.next().done === true;
        if (clock.monotonicMs() >= endMs || this.#call.keyspace.pendingBytes >= ENTRY_BYTES) return;
      }
    });
    return isDone;
  }

  /** A generator cannot continue after an exception, so a slice waits for its disk reads. */
  #inHold(work: () => void): void {
    const { keyspace, node } = this.#call;
    node.withLoaded(() => this.#hold.run(() => keyspace.atomically(work)));
  }

  async #pause(): Promise<void> {
    const { node, server } = this.#call;
    if (this.#hold.storableBytes >= (this.#isTiny ? 1 : ENTRY_BYTES)) await this.#storePages();
    await (this.#isTiny ? sleep(server.clock, 1) : node.engine.pause());
  }

  /** Waits until the previous entry is committed, so that the command outruns neither the disk nor the followers. */
  async #storePages(): Promise<void> {
    const hold = this.#hold;
    const { node, server } = this.#call;
    while (
      hold.isValid &&
      (node.agreedBatch < this.#storedBatch || (node.engine.isMemoryFull && !node.engine.isFull))
    ) {
      await sleep(server.clock, 1);
    }
    if (!hold.isValid) return;
    node.engine.admit(false);
    const { openBytes, openBatch } = node.engine;
    const store = (): void => hold.storePages(this.#setsHeadEarly);
    if (!node.writeAside(hold.partition, store)) return hold.close('outdated');
    if (node.engine.openBatch === openBatch && node.engine.openBytes > openBytes) this.#storedBatch = openBatch;
    node.probe.reached('command: stores pages before its head');
  }

  /** Returns false if the command must run again from the start. */
  #apply(call: Call): boolean {
    const { reply, session, waitBatch } = this.#call;
    try {
      requireDeliverable(this.#call);
      call.reply.reserveValues(reply.end);
      const outcome = this.#hold.apply();
      if (outcome === 'outdated') return false;
      call.waitBatch = waitBatch;
      if (outcome === 'written') waitForWrite(call);
    } finally {
      this.#hold.close('released');
    }
    call.reply.raw(reply.bytes.subarray(0, reply.end));
    session.outbox.copyTo(call.session.outbox, true);
    return true;
  }
}
