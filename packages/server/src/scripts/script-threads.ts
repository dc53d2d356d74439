/**
 * Runs long scripts in worker threads. A thread runs one script at a time. It passes each command to the main thread
 * through a mailbox (`script-mailbox.ts`), and waits for the reply. Stopping a script terminates its thread.
 *
 * Threads are started on demand. One idle thread is kept for a while, because starting a thread takes far longer than a
 * typical long script.
 */
import { performance } from 'node:perf_hooks';
import { setImmediate } from 'node:timers/promises';
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import { isError } from '@torc/base/errors';
import type {
  ScriptInvocation,
  ScriptOutcome,
  ScriptStep,
  ScriptWorkers,
  WorkerScriptExecution,
} from '@torc/commands/scripting/lua/bridge';
import { REAL_TIMERS } from '../ports/real-timers.ts';
import { workerEntryUrl } from '../worker-modules.ts';
import { MainMailbox, newMailboxBuffer } from './script-mailbox.ts';

const IDLE_MS = 30_000;

/** The time in one event-loop turn after which a script gets no further reply. It includes the waits for the script. */
const TURN_MS = 2;

/** A backstop for the interpreter's own memory limit, which counts estimated sizes. */
const HEAP_MIB = 512;

/** The stack of a thread, and the interpreter's depth limit for it: about 20,000 calls, as in Redis. */
const STACK_MIB = 64;
const MAX_DEPTH = 200_000;

export interface ScriptThreadSettings {
  readonly maxDepth: number;
  /** The port for the replies that do not fit into the mailbox. */
  readonly replies: MessagePort;
  readonly mailboxBuffer: SharedArrayBuffer;
}

export class ScriptThreads implements ScriptWorkers {
  #idle: { readonly thread: Thread; readonly timer: NodeJS.Timeout } | undefined;

  start(invocation: ScriptInvocation): WorkerScriptExecution {
    const idle = this.#takeIdle();
    const thread = idle?.isAlive === true ? idle : new Thread();
    let isOver = false;
    const settle = (step: ScriptStep): ScriptStep | undefined => {
      if (isOver) return undefined;
      isOver = step.kind === 'reply' || step.kind === 'limit';
      if (isOver) this.#keep(thread);
      return step;
    };
    return {
      next: (reply) => {
        if (isOver) return undefined;
        const step = reply === undefined ? thread.start(invocation) : thread.answer(reply);
        return step instanceof Promise ? step.then(settle) : settle(step);
      },
      stop: () => {
        if (!isOver) thread.terminate();
        isOver = true;
      },
    };
  }

  close(): void {
    this.#takeIdle()?.terminate();
  }

  #keep(thread: Thread): void {
    this.close();
    this.#idle = { thread, timer: REAL_TIMERS.setTimeout(() => this.close(), IDLE_MS).unref() };
  }

  #takeIdle(): Thread | undefined {
    const idle = this.#idle;
    this.#idle = undefined;
    REAL_TIMERS.clearTimeout(idle?.timer);
    return idle?.thread;
  }
}

class Thread {
  readonly #worker: Worker;
  readonly #replies: MessagePort;
  readonly #mailbox: MainMailbox;
  #onStep: (step: ScriptStep) => void = () => {};
  #failure: ScriptOutcome | undefined;
  /** Set if the script has got a reply in this event-loop turn. */
  #turn: { readonly deadlineMs: number; readonly ended: Promise<void> } | undefined;

  constructor() {
    const { port1, port2 } = new MessageChannel();
    const workerData: ScriptThreadSettings = { maxDepth: MAX_DEPTH, replies: port2, mailboxBuffer: newMailboxBuffer() };
    this.#replies = port1;
    this.#mailbox = new MainMailbox(workerData.mailboxBuffer, port1);
    this.#worker = new Worker(workerEntryUrl('scripts/script-thread-entry'), {
      workerData,
      transferList: [port2],
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB, stackSizeMb: STACK_MIB },
    });
    this.#worker.on('message', (step: ScriptStep) => this.#onStep(step));
    this.#worker.on('error', (error: unknown) => this.#fail(isError(error) ? error.message : String(error)));
    this.#worker.on('exit', (code) => this.#fail(`exit code ${code}`));
    this.#worker.unref();
  }

  get isAlive(): boolean {
    return this.#failure === undefined;
  }

  start(invocation: ScriptInvocation): Promise<ScriptStep> {
    this.#mailbox.reset();
    this.#worker.postMessage(invocation);
    return this.#nextMessage();
  }

  /** Answers the script's last request, and returns what the script does next. */
  answer(reply: Uint8Array): ScriptStep | Promise<ScriptStep> {
    if (this.#failure !== undefined) return this.#failure;
    const nowMs = performance.now();
    this.#turn ??= { deadlineMs: nowMs + TURN_MS, ended: this.#endOfTurn() };
    if (nowMs > this.#turn.deadlineMs) return this.#turn.ended.then(() => this.answer(reply));
    return this.#mailbox.exchange(reply) ?? this.#nextMessage();
  }

  terminate(): void {
    this.#fail('terminated');
    void this.#worker.terminate();
  }

  async #endOfTurn(): Promise<void> {
    await setImmediate();
    this.#turn = undefined;
  }

  #nextMessage(): Promise<ScriptStep> {
    return new Promise((resolve) => (this.#onStep = resolve));
  }

  #fail(reason: string): void {
    this.#replies.close();
    this.#failure ??= { kind: 'limit', problem: `the script's worker thread failed (${reason})` };
    this.#onStep(this.#failure);
  }
}
