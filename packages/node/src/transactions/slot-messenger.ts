/**
 * Sends the steps of transactions to the leaders of their slots, as forwarded commands.
 *
 * 1. The steps that a sender gets from one call stack are grouped by leader, and cut into slices. A leader has few
 *    slices at a time, so a wide transaction fills neither its turns nor this node's window of requests.
 * 2. A slice is one request, which is routed by its first slot. The receiver returns the steps that it cannot serve.
 *    They are sent again by hash range, so that routing finds the leader of each.
 * 3. A member of release 0.4 gets one request for each step.
 */
import type { Level } from '@torc/base/consistency-level';
import { groupBy } from '@torc/base/group-by';
import { FEATURE_STEP_BATCHES } from '@torc/base/ports/transport';
import {
  databaseOfSlot,
  firstPositionOfSlot,
  type SlotId,
  type TransactionRequest,
  type TransactionResponse,
} from '@torc/cluster/transactions/messages';
import type { SendToSlot } from '@torc/cluster/transactions/transaction';
import { runInBackground } from '@torc/storage/background-errors';
import type { NodeParts } from '../node-parts.ts';
import type { Peers } from '../peers/peers.ts';
import { tryDecode } from '../peers/receive-message.ts';
import type { Partitions } from '../replication/partitions.ts';
import { type RequestOutcome, type RoutedRequest, RoutedRequestWithCallback } from '../request.ts';
import type { TransactionHandlerDeps } from '../routing/transaction-handler.ts';
import { sleep } from '../time/sleep.ts';
import {
  type AddressedRequest,
  BATCH_ENCODING,
  BATCH_RESPONSE_ENCODING,
  type BatchedStep,
  REQUEST_ENCODING,
  RESPONSE_ENCODING,
} from './codec.ts';
import { DEADLINE_MS, MAX_SLICE_BYTES, MAX_SLICE_STEPS, MAX_SLICES_PER_LEADER } from './limits.ts';
import { refused } from './refusal.ts';

const NO_ANSWER = refused('unavailable', 'the leader of one of the keys did not answer in time; nothing was written');

export interface SendOptions {
  /** Called for each request, so a slice's time can start when it is sent. Default: the short deadline. */
  deadlineMs?(): number;
  /** Default: `quorum`. */
  readonly level?: Level;
  /** Contains each routed request and its first slot while it is in progress. */
  readonly pending?: Map<RoutedRequest, SlotId>;
  /** Once it returns true, the unsent steps end with `lock-ended`. */
  isCancelled?(): boolean;
  /** Called if a request has to wait for a leader. */
  onHeld?(slot: SlotId): void;
  /** Called when a leader has served a request, if its steps take several slices. */
  onProgress?(): void;
}

interface SlotMessengerDeps extends Pick<TransactionHandlerDeps, 'destinationOf' | 'run'> {
  readonly node: Pick<NodeParts, 'ports'>;
  readonly peers: Pick<Peers, 'knownFeatures'>;
  partitions(): Partitions;
}

interface Step extends AddressedRequest {
  readonly respond: (response: TransactionResponse) => void;
}

type RoutedStep = Step & BatchedStep;

/** The state that the requests of one slice share. */
interface Delivery {
  readonly options: SendOptions;
  readonly reportsProgress: boolean;
  mayBatch: boolean;
}

export class SlotMessenger {
  readonly #deps: SlotMessengerDeps;

  constructor(deps: SlotMessengerDeps) {
    this.#deps = deps;
  }

  /** Steps are routed after the current call stack has ended, also because their leader may be this node. */
  createSender(options: SendOptions = {}): SendToSlot {
    const queued: Step[] = [];
    const flush = async (): Promise<void> => {
      await Promise.resolve();
      const byLeader = groupBy(queued.splice(0), ({ slot }) => this.#leaderOf(slot));
      for (const [leader, steps] of byLeader) this.#sendToLeader(leader, steps, options);
    };
    return (slot, request) =>
      new Promise((respond) => {
        if (queued.push({ slot, request, respond }) === 1) void runInBackground(this.#deps.node.ports.clock, flush());
      });
  }

  /** Sends a step in a request of its own. */
  send(slot: SlotId, request: TransactionRequest, deadlineMs: number): Promise<TransactionResponse> {
    return this.createSender({ deadlineMs: () => deadlineMs })(slot, request);
  }

  #sendToLeader(leader: number | undefined, steps: readonly Step[], options: SendOptions): void {
    const { clock, probe } = this.#deps.node.ports;
    let next = 0;
    const sendSlices = async (): Promise<void> => {
      while (next < steps.length) {
        const slice = sliceAt(steps, next, steps.length > 2 && probe.cruel('short-slices') ? 2 : MAX_SLICE_STEPS);
        next += slice.length;
        const reportsProgress = slice.length < steps.length;
        await this.#deliver(leader, slice, { options, reportsProgress, mayBatch: true });
        // This node answers its own requests within the turn.
        if (next < steps.length) await sleep(clock, 0);
      }
    };
    for (let count = 0; count < MAX_SLICES_PER_LEADER; count += 1) {
      if (next < steps.length) void runInBackground(clock, sendSlices());
    }
  }

  /** Resolves when every step has its response. Without a `leader`, each hash range is routed separately. */
  async #deliver(leader: number | undefined, steps: readonly Step[], delivery: Delivery): Promise<void> {
    const { node, peers } = this.#deps;
    if (delivery.options.isCancelled?.() === true) return respondToAll(steps, { type: 'lock-ended' });
    const routed: RoutedStep[] = [];
    for (const { slot, request, respond } of steps) {
      const rangeId = this.#rangeIdOf(slot);
      if (rangeId === undefined) respond(NO_ANSWER);
      else routed.push({ rangeId, slot, request, respond });
    }
    const older = peers.knownFeatures.lacking(FEATURE_STEP_BATCHES);
    const mayBatch = delivery.mayBatch && (leader === undefined ? older.length === 0 : !older.includes(leader));
    const exchange = async (sent: readonly RoutedStep[]): Promise<void> => {
      const returned = await this.#request(sent, delivery);
      if (returned.length === 0) return;
      node.ports.probe.reached('transaction: steps returned');
      // The other responses may abort the transaction first.
      await sleep(node.ports.clock, 0);
      await this.#deliver(undefined, returned, delivery);
    };
    if (mayBatch && leader !== undefined && routed.length > 0) return exchange(routed);
    const requests = groupBy(routed, (step) => (mayBatch ? step.rangeId : step));
    await Promise.all([...requests.values()].map(exchange));
  }

  /** Resolves to the steps that must be sent again. */
  #request(steps: readonly RoutedStep[], delivery: Delivery): Promise<readonly Step[]> {
    const { options } = delivery;
    const { level = 'quorum', pending } = options;
    const deadlineMs = options.deadlineMs?.() ?? this.#deps.node.ports.clock.monotonicMs() + DEADLINE_MS.short;
    const first = steps[0] as RoutedStep;
    const writes = steps.some(({ request }) => request.type === 'prepare' || request.type === 'replicate');
    const body = steps.length === 1 ? REQUEST_ENCODING.encode(first) : BATCH_ENCODING.encode(steps);
    return new Promise((resolve) => {
      const head = { rangeId: first.rangeId, body, writes, level, role: 'transaction-step' } as const;
      const routed: RoutedRequest = new RoutedRequestWithCallback(head, deadlineMs, (outcome) => {
        pending?.delete(routed);
        resolve(this.#onOutcome(steps, outcome, delivery));
      });
      pending?.set(routed, first.slot);
      this.#deps.run(routed);
      if (routed.at === undefined && !routed.isFinished) options.onHeld?.(first.slot);
    });
  }

  #onOutcome(steps: readonly RoutedStep[], outcome: RequestOutcome, delivery: Delivery): readonly Step[] {
    if (outcome.outcome !== 'answered') {
      const { rangeId, slot } = steps[0] as RoutedStep;
      if (this.#rangeIdOf(slot) !== rangeId) return steps;
      respondToAll(steps, outcome.outcome === 'rejected' ? refused(outcome.code, outcome.text) : NO_ANSWER);
      return [];
    }
    const reply = outcome.reply.view();
    const responses =
      steps.length === 1
        ? [tryDecode(() => RESPONSE_ENCODING.decode(reply)) ?? NO_ANSWER]
        : tryDecode(() => BATCH_RESPONSE_ENCODING.decode(reply));
    if (responses?.length !== steps.length) {
      // After a failover, routing has taken the batch to a member of release 0.4, which refuses its version.
      delivery.mayBatch = false;
      return steps;
    }
    const hasServed = responses.some((response) => response?.type === 'ok' || response?.type === 'granted');
    if (hasServed && delivery.reportsProgress) delivery.options.onProgress?.();
    for (const [at, response] of responses.entries()) if (response !== undefined) steps[at]?.respond(response);
    return steps.filter((_, at) => responses[at] === undefined);
  }

  #leaderOf(slot: SlotId): number | undefined {
    const partition = this.#deps.partitions().at(databaseOfSlot(slot), firstPositionOfSlot(slot));
    return partition === undefined ? undefined : this.#deps.destinationOf(partition);
  }

  /** It changes with the database's layout. */
  #rangeIdOf(slot: SlotId): number | undefined {
    return this.#deps.partitions().storedRangeIdAt(databaseOfSlot(slot), firstPositionOfSlot(slot));
  }
}

/** A step that exceeds the size of a slice is sent alone. */
function sliceAt(steps: readonly Step[], start: number, maxSteps: number): Step[] {
  const slice = steps.slice(start, start + maxSteps);
  if (slice.length === 1) return slice;
  let sizeBytes = 0;
  const excessAt = slice.findIndex((step) => (sizeBytes += REQUEST_ENCODING.sizeOf(step)) > MAX_SLICE_BYTES);
  return excessAt < 0 ? slice : slice.slice(0, Math.max(1, excessAt));
}

function respondToAll(steps: readonly Step[], response: TransactionResponse): void {
  for (const { respond } of steps) respond(response);
}
