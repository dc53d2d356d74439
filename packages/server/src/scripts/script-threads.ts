/**
 * Runs long scripts in worker threads. A thread runs one script at a time. It posts each command to the main thread,
 * and blocks until the reply has been posted back. Stopping a script terminates its thread.
 *
 * Threads are started on demand. One idle thread is kept for a while, because starting a thread takes far longer than a
 * typical long script.
 */
import { MessageChannel, type MessagePort, Worker } from 'node:worker_threads';
import type {
  ScriptCommandRequest,
  ScriptInvocation,
  ScriptOutcome,
  ScriptWorkers,
  WorkerScriptExecution,
} from '@torc/commands/scripting/lua/bridge';
import { siblingModuleUrl, workerEntryUrl } from '../ports/executor-worker.ts';

const IDLE_MS = 30_000;

/** A backstop for the interpreter's own memory limit, which counts estimated sizes. */
const HEAP_MIB = 512;

/** The stack of a thread, and the interpreter's depth limit for it: about 20,000 calls, as in Redis. */
const STACK_MIB = 64;
const MAX_DEPTH = 200_000;

export interface ScriptThreadSettings {
  readonly maxDepth: number;
  /** The port on which the replies to the script's commands arrive. */
  readonly replies: MessagePort;
  /** Its only element is set to 1 when a reply has been posted. */
  readonly signal: Int32Array;
}

type Step = ScriptCommandRequest | ScriptOutcome;

export class ScriptThreads implements ScriptWorkers {
  #idle: { readonly thread: Thread; readonly timer: NodeJS.Timeout } | undefined;

  start(invocation: ScriptInvocation): WorkerScriptExecution {
    const idle = this.#takeIdle();
    const thread = idle?.isAlive === true ? idle : new Thread();
    let isOver = false;
    return {
      next: async (reply) => {
        const step = isOver ? undefined : await thread.exchange(reply ?? invocation);
        if (isOver) return undefined;
        isOver = step?.kind === 'reply' || step?.kind === 'limit';
        if (isOver) this.#keep(thread);
        return step;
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
    this.#idle = { thread, timer: setTimeout(() => this.close(), IDLE_MS).unref() };
  }

  #takeIdle(): Thread | undefined {
    const idle = this.#idle;
    this.#idle = undefined;
    clearTimeout(idle?.timer);
    return idle?.thread;
  }
}

class Thread {
  readonly #worker: Worker;
  readonly #replies: MessagePort;
  readonly #signal = new Int32Array(new SharedArrayBuffer(4));
  #onStep: (step: Step | undefined) => void = () => {};
  #failure: ScriptOutcome | undefined;

  constructor() {
    const { port1, port2 } = new MessageChannel();
    const workerData: ScriptThreadSettings = { maxDepth: MAX_DEPTH, replies: port2, signal: this.#signal };
    this.#replies = port1;
    this.#worker = new Worker(workerEntryUrl(siblingModuleUrl(import.meta.url, 'script-thread-entry')), {
      workerData,
      transferList: [port2],
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MIB, stackSizeMb: STACK_MIB },
    });
    this.#worker.on('message', (step: Step) => this.#onStep(step));
    this.#worker.on('error', (error: unknown) => this.#fail(error instanceof Error ? error.message : String(error)));
    this.#worker.on('exit', (code) => this.#fail(`exit code ${code}`));
    this.#worker.unref();
  }

  get isAlive(): boolean {
    return this.#failure === undefined;
  }

  /** Starts a script, or answers its last request. Resolves with what the script does next. */
  exchange(message: ScriptInvocation | Uint8Array): Promise<Step | undefined> {
    if (this.#failure !== undefined) return Promise.resolve(this.#failure);
    if (message instanceof Uint8Array) {
      this.#replies.postMessage(message);
      Atomics.store(this.#signal, 0, 1);
      Atomics.notify(this.#signal, 0);
    } else this.#worker.postMessage(message);
    return new Promise((resolve) => (this.#onStep = resolve));
  }

  terminate(): void {
    this.#onStep(undefined);
    void this.#worker.terminate();
  }

  #fail(reason: string): void {
    this.#replies.close();
    this.#failure ??= { kind: 'limit', problem: `the script's worker thread failed (${reason})` };
    this.#onStep(this.#failure);
  }
}
