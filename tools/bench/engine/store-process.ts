/**
 * The benchmark's handle to a store's process. The process is killed through its child handle, also when the benchmark
 * is interrupted, so no other process can be affected.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { RequestMessage, Operation, ReplyMessage, Requests } from './protocol.ts';

const running = new Set<ChildProcess>();
const stopLimitMs = 10_000;

process.on('exit', () => {
  for (const child of running) child.kill('SIGKILL');
});

interface Pending {
  resolve(result: unknown): void;
  reject(error: Error): void;
}

export class StoreProcess {
  readonly #child: ChildProcess;
  readonly #pending = new Map<number, Pending>();
  #nextId = 1;

  constructor() {
    const file = join(import.meta.dirname, 'store-server.ts');
    this.#child = fork(file, [], {
      execArgv: ['--conditions=torc-src', '--expose-gc'],
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    running.add(this.#child);
    this.#child.on('message', (reply: ReplyMessage) => this.#answered(reply));
    this.#child.on('error', (error) => this.#ended(error));
    this.#child.on('exit', (code, signal) => this.#ended(new Error(`a store's process ended with ${code ?? signal}`)));
  }

  call<Name extends Operation>(operation: Name, request: Requests[Name]['request']): Promise<Requests[Name]['result']> {
    const id = this.#nextId++;
    const call: RequestMessage = { id, operation, request };
    return new Promise((resolve, reject) => {
      if (!this.#child.connected) {
        reject(new Error("the store's process is gone"));
        return;
      }
      this.#pending.set(id, { resolve: (result) => resolve(result as Requests[Name]['result']), reject });
      this.#child.send(call);
    });
  }

  /** Stops the process after its store was closed, and kills it if it does not exit in time. */
  async stop(): Promise<void> {
    if (!running.has(this.#child)) return;
    const gone = once(this.#child, 'exit');
    this.#child.disconnect();
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), stopLimitMs);
    await gone;
    clearTimeout(timer);
  }

  #answered({ id, result, error }: ReplyMessage): void {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    if (error === undefined) pending?.resolve(result);
    else pending?.reject(new Error(error));
  }

  #ended(error: Error): void {
    running.delete(this.#child);
    for (const pending of this.#pending.values()) pending.reject(error);
    this.#pending.clear();
  }
}
