/**
 * Runs a long script, or a transaction that contains one, over many event-loop turns. The Lua code runs in a worker,
 * and the main thread runs each of its commands on held keys (`@torc/node/store/key-holds`).
 *
 * Nothing is visible until the script has ended. Its command is then executed again, like a command whose keys have
 * been loaded, and that execution applies the writes and writes the reply. So a script can always be killed.
 */
import { assert } from '@torc/base/assert';
import type { HoldEnd, KeyHold } from '@torc/node/store/key-holds';
import type { EngineKey } from '@torc/storage/key';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { ReplyBuffer } from '@torc/wire/resp/reply-buffer';
import { Call } from '../call.ts';
import type { Command, Prepared } from '../command.ts';
import { CommandAborted, failureText } from '../errors.ts';
import { executeUntimed, loadKeys, RETRY } from '../execute.ts';
import { waitForWrite } from '../key-access.ts';
import { Session } from '../session.ts';
import { commandKeys } from '../table/keys.ts';
import { invocationOf, resolveScript, type ScriptCommand } from './invocation.ts';
import type { WorkerRun } from './lua/bridge.ts';
import { overLimit, ScriptCommands } from './script-commands.ts';
import { scopeOf } from './script-scope.ts';

/** Published in `docs/reference/limits.md`. */
const MAX_RUN_MS = 60_000;
const MAX_LONG_RUNS = 4;

/** How long the keys stay held after a script has ended, if its client has gone or cannot take the reply yet. */
const COLLECT_MS = 100;

const TOO_MANY = `BUSY ${MAX_LONG_RUNS} long scripts are running on this node: wait, or end them with SCRIPT KILL`;

const END_REPLIES: Readonly<Partial<Record<HoldEnd, string>>> = {
  killed: 'ERR Script killed by user with SCRIPT KILL; nothing was written',
  'timed-out': `ERR the script ran for more than ${MAX_RUN_MS / 1000} seconds; it was stopped, and nothing was written`,
  stopped: 'STOPPED the node is stopping: the script was interrupted, and nothing was written',
};

/** Ends a run whose hold has ended. */
const HOLD_ENDED = new Error('the hold of a long script has ended');

/**
 * Holds the keys of `outer`, and calls `work`. `work` must have copied whatever it needs from `outer`. `onApplied` is
 * called with the final execution of the command, and with the database that is then selected.
 */
export async function runLong(
  outer: Call,
  work: (run: LongRun) => Promise<void>,
  onApplied?: (call: Call, db: number) => void,
): Promise<Prepared> {
  const { all } = outer.node.holds;
  if (all.length < MAX_LONG_RUNS) return new LongRun(outer).complete(work, onApplied);
  const waits = all.filter(({ isBusy }) => !isBusy).map(({ waited }) => waited);
  return waits.length === 0 ? { failure: new CommandAborted(TOO_MANY) } : Promise.race(waits).then(() => RETRY);
}

export class LongRun {
  /** The context of the run's commands. It has its own session, which collects the reply and the messages. */
  readonly call: Call;
  readonly #hold: KeyHold;
  readonly #keepsKilledWrites: boolean;
  #worker: WorkerRun | undefined;
  #waitBatch = 0;

  constructor(outer: Call) {
    const { node, server } = outer;
    const session = new Session(new ReplyBuffer(), outer.session.id, outer.session.address);
    session.reply.protocol = outer.reply.protocol;
    session.db = outer.db;
    session.account = outer.session.account;
    session.isChecked = outer.session.isChecked;
    this.#hold = node.holds.open(scopeOf(outer));
    this.#hold.onEnd = () => this.#worker?.stop();
    this.#keepsKilledWrites = node.probe.planted('killed-script-leaves-writes');
    this.call = new Call(server, session, outer.args);
    this.call.keyspace = this.#hold.keyspace;
    this.call.scriptContext = outer.scriptContext;
    this.call.partition = outer.partition;
    node.probe.reached('script: runs in a worker');
  }

  async complete(
    work: (run: LongRun) => Promise<void>,
    onApplied?: (call: Call, db: number) => void,
  ): Promise<Prepared> {
    const hold = this.#hold;
    const { clock } = this.call.server;
    // Let the execution that was abandoned end first.
    await Promise.resolve();
    const limit = clock.setTimer(MAX_RUN_MS, () => hold.close('timed-out'));
    try {
      this.#requireHold();
      await work(this);
      this.#requireHold();
      clock.setTimer(COLLECT_MS, () => hold.close('released'));
      return { finish: (call) => this.#apply(call, onApplied) };
    } catch (error) {
      hold.close('released');
      if (error === HOLD_ENDED) return this.#interrupted();
      if (failureText(error) === undefined) throw error;
      return { failure: error as Error };
    } finally {
      limit.cancel();
    }
  }

  /** Runs the script whose arguments are in `call`, and appends its reply. If it throws, its writes are dropped. */
  async script(command: ScriptCommand): Promise<void> {
    const { call } = this;
    const { runningFunctions, workers } = call.server.scripts;
    assert(workers !== undefined, 'only a node with workers runs long scripts');
    const script = resolveScript(call, command);
    const commands = new ScriptCommands(call, script.isReadOnly);
    const rollBack = this.#hold.savepoint();
    const worker = workers.start(invocationOf(call, script));
    this.#worker = worker;
    const running = { args: call.args, beganMs: call.server.clock.monotonicMs() };
    if (script.functionName !== undefined) runningFunctions.add(running);
    try {
      const reply = await this.#serve(worker, commands);
      call.reply.reserveValues(reply.length);
      call.reply.raw(reply);
      commands.keepMessages();
    } catch (error) {
      if (error !== HOLD_ENDED) rollBack();
      throw error;
    } finally {
      this.#waitBatch = Math.max(this.#waitBatch, call.waitBatch);
      runningFunctions.delete(running);
      worker.stop();
      commands.close();
    }
  }

  /** Runs the queued command whose arguments are in `call`, and appends its reply or its error. */
  async queued(command: Command): Promise<void> {
    const { call } = this;
    this.#requireHold();
    try {
      if (command.script !== undefined) await this.script(command);
      else
        await this.#step(
          () => executeUntimed(call, command),
          () => commandKeys(command, call),
        );
      this.#waitBatch = Math.max(this.#waitBatch, call.waitBatch);
    } catch (error) {
      const text = failureText(error);
      if (text === undefined) throw error;
      call.reply.truncate(call.replyBegin);
      call.reply.error(text);
    }
  }

  async #serve(worker: WorkerRun, commands: ScriptCommands): Promise<Uint8Array> {
    const { reply } = commands;
    for (let next = await worker.next(); ; next = await worker.next(reply.bytes.slice(0, reply.end))) {
      const step = next;
      this.#requireHold();
      assert(step !== undefined, 'a worker is stopped only when its hold ends');
      if (step.kind === 'reply') return step.reply;
      if (step.kind === 'limit') throw overLimit(step.problem);
      await this.#step(
        () => commands.serve(step),
        () => commands.keys(),
      );
    }
  }

  /** Runs one command on the held keys, and loads its keys from disk if necessary. */
  async #step(work: () => void, keys: () => readonly EngineKey[]): Promise<void> {
    const { keyspace, node } = this.call;
    const run = (): boolean => this.#hold.run(() => keyspace.atomically(work));
    try {
      run();
    } catch (error) {
      if (!(error instanceof NeedsDisk)) throw error;
      await loadKeys(this.call, keys());
      this.#requireHold();
      node.withLoaded(run);
    }
  }

  #requireHold(): void {
    if (this.#hold.end !== undefined) throw HOLD_ENDED;
  }

  #interrupted(): Prepared {
    const text = END_REPLIES[this.#hold.end ?? 'outdated'];
    if (text === undefined) return RETRY;
    if (!this.#keepsKilledWrites) return { failure: new CommandAborted(text) };
    this.#hold.end = undefined;
    this.call.reply.end = 0;
    this.call.reply.error(text);
    return { finish: (call) => this.#apply(call) };
  }

  /** Returns false if the command must run again from the start. */
  #apply(call: Call, onApplied?: (call: Call, db: number) => void): boolean {
    const { reply, session } = this.call;
    const endReply = END_REPLIES[this.#hold.end ?? 'released'];
    if (endReply !== undefined) throw new CommandAborted(endReply);
    call.reply.reserveValues(reply.end);
    const outcome = this.#hold.apply();
    if (outcome === 'outdated') return false;
    call.waitBatch = this.#waitBatch;
    if (outcome === 'written') waitForWrite(call);
    call.reply.raw(reply.bytes.subarray(0, reply.end));
    session.outbox.copyTo(call.session.outbox, true);
    onApplied?.(call, session.db);
    return true;
  }
}
