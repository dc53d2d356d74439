/** Loads the data of one case into one server, and times the case's requests there. */
import { encodeCommandAsResp, RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply, replyToText } from '@torc/testkit/clients/reply-reader';
import type { Cluster } from '../contenders/contender.ts';
import { type Measurement, measureWithCpuTime } from '../pair.ts';
import type { Case, Suite } from './cases.ts';
import { PipelinedConnection } from './pipelined-connection.ts';
import { commandNamesOf, encodeRequest, expand, type Size, SIZES } from './template.ts';

/** Requests are encoded before the time starts. They then repeat, unless each must be unique. */
const MAX_ENCODED = { requests: 40_000, repeatedRequests: 2000, bytes: 16 * 1024 * 1024 };
/** Limits the data that `Case.before` stores for one measurement. */
const MAX_PREPARED_ELEMENTS = 300_000;
const LOAD_PIPELINE = 16;
/** The case of MOVE leaves its keys in database 1. */
const FIRST_OWN_DATABASE = 2;

export interface Workload extends Case {
  readonly suite: Suite;
  readonly size: Size;
  readonly pipeline: number;
}

/** Its methods reject with an `ErrorReplyReceived` if the server refuses a command. */
export class CaseLoad {
  readonly #cluster: Cluster;
  readonly #workload: Workload;
  readonly #captured = new Map<string, Uint8Array>();
  /** The number of the next request, so that no measurement repeats the new keys or elements of another. */
  #nextRequest = 0;
  #requestsPerSecond = 0;
  #timed = { requests: 0, diskReads: 0 };

  constructor(cluster: Cluster, workload: Workload) {
    this.#cluster = cluster;
    this.#workload = workload;
  }

  /** Replaces all data of the server. */
  async fill(): Promise<void> {
    const { size, suite } = this.#workload;
    await this.#send('FLUSHALL', 0, 1, 1);
    if (suite.setup !== undefined) await this.#send(suite.setup, 0, 1, 1);
    for (const template of suite.data) await this.#send(template, 0, size.keys, LOAD_PIPELINE);
    using client = await RawRespClient.connect(this.#cluster.ports[0] as number);
    for (const [word, template] of Object.entries(suite.captures ?? {})) {
      const reply = await client.command(...expand(template, size, 0).flat());
      if (!(reply instanceof ErrorReply)) this.#captured.set(word, reply as Uint8Array);
    }
  }

  /** Times about as many requests as took `seconds` in the previous measurement. */
  async measure(seconds: number): Promise<Measurement> {
    const { before, call, isSingle, isUnique, size } = this.#workload;
    const pipeline = isSingle === true ? 1 : this.#workload.pipeline;
    const limit = before === undefined ? Infinity : MAX_PREPARED_ELEMENTS / preparedElementsOf(before, size);
    const wanted = isSingle === true ? 1 : Math.min(Math.max(this.#requestsPerSecond * seconds, 64), limit);
    const first = this.#nextRequest;
    const isRepeatable = before === undefined && isUnique !== true && !call.includes('new');
    const distinct = Math.min(wanted, isRepeatable ? MAX_ENCODED.repeatedRequests : MAX_ENCODED.requests);
    const pipelines = this.#encode(call, first, distinct, pipeline);
    const count = isRepeatable ? Math.ceil(wanted / pipeline) : pipelines.length;
    this.#nextRequest += pipelines.length * pipeline;
    if (before !== undefined) await this.#send(before, first, count * pipeline, pipeline);
    const readsBefore = await this.#diskReads();
    const measurement = await this.#run(pipelines, count, pipeline, commandNamesOf(call).length);
    this.#timed.diskReads += (await this.#diskReads()) - readsBefore;
    this.#timed.requests += count * pipeline;
    this.#requestsPerSecond = measurement.opsPerSec;
    return measurement;
  }

  get diskReadsPerRequest(): number {
    return this.#timed.diskReads / this.#timed.requests;
  }

  resetDiskReads(): void {
    this.#timed = { requests: 0, diskReads: 0 };
  }

  /** Only Torc reports them. */
  async #diskReads(): Promise<number> {
    using client = await RawRespClient.connect(this.#cluster.ports[0] as number);
    return Number(/^torc_block_reads:(\d+)/m.exec(replyToText(await client.command('INFO', 'torc')))?.[1] ?? 0);
  }

  async #send(template: string, first: number, requests: number, pipeline: number): Promise<void> {
    const depth = requests % pipeline === 0 ? pipeline : 1;
    for (let sent = 0; sent < requests;) {
      const pipelines = this.#encode(template, first + sent, requests - sent, depth);
      await this.#run(pipelines, pipelines.length, depth, commandNamesOf(template).length);
      sent += pipelines.length * depth;
    }
  }

  #encode(template: string, first: number, requests: number, pipeline: number): Buffer[] {
    const pipelines: Buffer[] = [];
    for (let [at, bytes] = [0, 0]; at < requests && bytes < MAX_ENCODED.bytes; at += pipeline) {
      const encode = (_: unknown, n: number): Buffer =>
        encodeRequest(template, this.#workload.size, first + at + n, this.#captured);
      const encoded = Buffer.concat(Array.from({ length: pipeline }, encode));
      pipelines.push(encoded);
      bytes += encoded.length;
    }
    return pipelines;
  }

  async #run(pipelines: readonly Buffer[], count: number, pipeline: number, commands: number): Promise<Measurement> {
    await using stack = new AsyncDisposableStack();
    const open = async (): Promise<PipelinedConnection> => {
      const connection = stack.use(await PipelinedConnection.open(this.#cluster.ports[0] as number));
      const { size, suite } = this.#workload;
      const db = String(FIRST_OWN_DATABASE + SIZES.indexOf(size));
      if (suite.hasOwnDatabase === true) await connection.exchange(encodeCommandAsResp(['SELECT', db]), 1);
      return connection;
    };
    const length = Math.min(this.#workload.size.connections, count);
    const connections = await Promise.all(Array.from({ length }, open));
    let sent = 0;
    const drive = async (connection: PipelinedConnection): Promise<void> => {
      while (sent < count)
        await connection.exchange(pipelines[sent++ % pipelines.length] as Buffer, pipeline * commands);
    };
    return await measureWithCpuTime(this.#cluster, async () => {
      const beganMs = performance.now();
      await Promise.all(connections.map(drive));
      const operations = count * pipeline;
      return { operations, opsPerSec: (1000 * operations) / (performance.now() - beganMs) };
    });
  }
}

/** A large value counts as much as a batch of elements. */
function preparedElementsOf(before: string, { batch, elements }: Size): number {
  if (before.startsWith('COPY')) return elements;
  return /\[|\$n|\$value/.test(before) ? batch : 1;
}
