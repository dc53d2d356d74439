/**
 * Serves a request with the steps of several slots, and collects their responses.
 *
 * 1. Terms, leases and commits belong to partitions. Each step is therefore admitted, logged and confirmed as a request
 *    of its own would be. A step that this node cannot complete is returned without a response.
 * 2. While a step waits, the others keep their locks and responses. If one fails or is returned, the waiting ones are
 *    returned too, because the transaction may have to abort.
 * 3. Once the granted records and resolved intents fill a slice, the remaining steps are returned. That limits both the
 *    reply and the turn.
 */
import { ByteRange } from '@torc/base/byte-range';
import type { TransactionResponse } from '@torc/cluster/transactions/messages';
import { runInBackground } from '@torc/storage/background-errors';
import type { NodeParts } from '@torc/node/node-parts';
import type { Partitions } from '../replication/partitions.ts';
import type { ForwardedRequest } from '../routing/forwarded-request.ts';
import type { ReplyCondition, TransactionExecutor } from '../routing/transaction-handler.ts';
import { BATCH_RESPONSE_ENCODING, type BatchedStep, RECORD_ENCODING, RESPONSE_ENCODING } from './codec.ts';
import { MAX_SLICE_BYTES } from './limits.ts';
import type { StoredRecords } from './stored-records.ts';

export interface StepAnswer {
  readonly response: TransactionResponse;
  readonly condition: ReplyCondition;
}

/** A promise means that the step must be served again after a wait, and `elsewhere` that this node cannot write. */
export type StepResult = StepAnswer | Promise<unknown> | 'elsewhere';

export interface StepBatchDeps {
  readonly node: Pick<NodeParts, 'ports' | 'recordStore'>;
  readonly executor: TransactionExecutor;
  readonly records: StoredRecords;
  partitions(): Partitions;
}

type ServeStep = (part: ForwardedRequest, step: BatchedStep) => StepResult;

export class StepBatch {
  readonly #deps: StepBatchDeps;
  readonly #steps: readonly BatchedStep[];
  readonly #serveStep: ServeStep;
  readonly #responses: (TransactionResponse | undefined)[];
  /** The indexes of the steps that are new, or whose wait has ended. */
  readonly #ready: number[];
  #waitingCount = 0;
  /** The number of responses that still wait for a commit or a lease before they may be sent. */
  #unconfirmedCount = 0;
  #workBytes = 0;
  #mayWait = true;
  #wake: () => void = () => {};
  /** Set when no step is left to serve. */
  #requestToAnswer: ForwardedRequest | undefined;

  constructor(deps: StepBatchDeps, steps: readonly BatchedStep[], serveStep: ServeStep) {
    this.#deps = deps;
    this.#steps = steps;
    this.#serveStep = serveStep;
    this.#responses = steps.map(() => undefined);
    this.#ready = steps.map((_, at) => at);
  }

  /** Returns a promise if it must be called again after a wait. */
  serve(forwarded: ForwardedRequest): Promise<unknown> | undefined {
    for (const at of this.#ready.splice(0)) {
      if (this.#workBytes >= MAX_SLICE_BYTES || !this.#serveAt(at, forwarded)) this.#mayWait = false;
    }
    if (this.#waitingCount > 0 && this.#mayWait) return new Promise<void>((wake) => (this.#wake = wake));
    this.#requestToAnswer = forwarded;
    this.#answerIfConfirmed();
    return undefined;
  }

  /** Returns false if the step has failed, or is returned. */
  #serveAt(at: number, forwarded: ForwardedRequest): boolean {
    const { executor, node, records } = this.#deps;
    const step = this.#steps[at] as BatchedStep;
    const partition = this.#deps.partitions().ofRange(step.rangeId);
    if (partition === undefined || node.recordStore.slotLocks.unloaded.has(partition)) return false;
    const part = forwarded.partIn(partition, ({ kind }) => {
      if (kind !== 'answered') this.#responses[at] = undefined;
      this.#unconfirmedCount -= 1;
      this.#answerIfConfirmed();
    });
    // Routing has admitted the batch in its first partition.
    if (partition !== forwarded.partition && !executor.mayServe(part)) return false;
    const record = step.request.type === 'resolve' ? records.find(step.slot, step.request.id) : undefined;
    const result = this.#serveStep(part, step);
    if (result === 'elsewhere') return false;
    if (result instanceof Promise) {
      this.#serveAfter(result, at);
      return true;
    }
    const { response, condition } = result;
    this.#responses[at] = response;
    if (response.type === 'granted') this.#workBytes += RESPONSE_ENCODING.sizeOf(response);
    if (record !== undefined) this.#workBytes += RECORD_ENCODING.sizeOf(record.content);
    this.#unconfirmedCount += 1;
    const isEarly = partition !== forwarded.partition && node.ports.probe.planted('batch-confirms-one-partition');
    executor.answerWhen(part, isEarly ? 'now' : condition);
    return part.kind === 'answered' && (response.type === 'ok' || response.type === 'granted');
  }

  #serveAfter(wait: Promise<unknown>, at: number): void {
    this.#deps.node.ports.probe.reached('transaction: a batch waits');
    this.#waitingCount += 1;
    const onEnd = (): void => {
      this.#waitingCount -= 1;
      this.#ready.push(at);
      this.#wake();
    };
    void runInBackground(this.#deps.node.ports.clock, wait.then(onEnd));
  }

  #answerIfConfirmed(): void {
    if (this.#unconfirmedCount > 0 || this.#requestToAnswer === undefined) return;
    const response = { responses: this.#responses, isFull: this.#workBytes >= MAX_SLICE_BYTES };
    this.#requestToAnswer.answer(ByteRange.of(BATCH_RESPONSE_ENCODING.encode(response)));
  }
}
