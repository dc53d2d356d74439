/** Reads the call counts and allocations of another process's main thread, through V8's inspector protocol. */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import type { HeapProfiler, Profiler, Runtime } from 'node:inspector';
import { json } from 'node:stream/consumers';

interface Response {
  readonly id?: number;
  readonly result?: unknown;
  readonly error?: { readonly message: string };
}

const SAMPLE_BYTES = 1024;

export class Inspector {
  readonly #socket: WebSocket;
  readonly #pending = new Map<number, (response: Response) => void>();
  #lastId = 0;

  private constructor(socket: WebSocket) {
    this.#socket = socket;
    socket.addEventListener('message', (event) => {
      const response = JSON.parse(event.data as string) as Response;
      this.#pending.get(response.id ?? 0)?.(response);
    });
    socket.addEventListener('close', () => {
      for (const settle of this.#pending.values()) settle({ error: { message: 'the inspected process has ended' } });
    });
  }

  /** Connects to a process that was started with `--inspect=127.0.0.1:PORT`. */
  static async connect(port: number): Promise<Inspector> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get({ host: '127.0.0.1', port, path: '/json/list', agent: false }, resolve).on('error', reject);
    });
    const [target] = (await json(response)) as [{ id: string }];
    const socket = new WebSocket(`ws://127.0.0.1:${port}/${target.id}`);
    await once(socket, 'open');
    return new Inspector(socket);
  }

  /** Starts to sample allocations on the JavaScript heap, which does not hold the contents of large buffers. */
  async startSampling(): Promise<void> {
    await this.#call('HeapProfiler.startSampling', {
      samplingInterval: SAMPLE_BYTES,
      includeObjectsCollectedByMajorGC: true,
      includeObjectsCollectedByMinorGC: true,
    });
  }

  /** Returns the call tree, with an estimate of the bytes that each function has allocated. */
  async stopSampling(): Promise<HeapProfiler.SamplingHeapProfileNode> {
    return (await this.#call<HeapProfiler.StopSamplingReturnType>('HeapProfiler.stopSampling')).profile.head;
  }

  async evaluate(expression: string): Promise<void> {
    const { result, exceptionDetails } = await this.#call<Runtime.EvaluateReturnType>('Runtime.evaluate', {
      expression,
    });
    if (exceptionDetails !== undefined) throw new Error(`${expression} failed: ${result.description}`);
  }

  /** Starts to count calls. V8 discards its optimized code, and optimizes nothing from now on. */
  async startCounting(): Promise<void> {
    await this.#call('Profiler.enable');
    await this.#call('Profiler.startPreciseCoverage', { callCount: true, detailed: false });
  }

  /** Returns the calls since the previous result. */
  async takeCalls(): Promise<readonly Profiler.ScriptCoverage[]> {
    return (await this.#call<Profiler.TakePreciseCoverageReturnType>('Profiler.takePreciseCoverage')).result;
  }

  close(): void {
    this.#socket.close();
  }

  #call<Result>(method: string, params: object = {}): Promise<Result> {
    const id = (this.#lastId += 1);
    this.#socket.send(JSON.stringify({ id, method, params }));
    return new Promise((resolve, reject) => {
      this.#pending.set(id, ({ result, error }) => {
        this.#pending.delete(id);
        if (error === undefined) resolve(result as Result);
        else reject(new Error(`${method} failed: ${error.message}`));
      });
    });
  }
}
