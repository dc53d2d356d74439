/**
 * Sends the steps of transactions to the leaders of their slots, as forwarded commands.
 *
 * 1. Steps that are added in one synchronous run are grouped by leader, and cut into slices. Few slices are in flight
 *    to each leader, so a transaction on many slots fills neither the leader's turns nor this node's request window.
 * 2. A slice is one request, which is routed by its first slot. The receiver returns the steps that it cannot serve.
 *    They are queued by hash range, so that routing finds each leader, and a leaderless range delays no other.
 */
import type { Level } from '@torc/base/consistency-level';
import {
  type AddressedRequest,
  databaseOfSlot,
  firstPositionOfSlot,
  type SlotId,
  type TransactionRequest,
  type TransactionResponse,
} from '@torc/cluster/transactions/messages';
import type { SendSteps } from '@torc/cluster/transactions/transaction';
import { runInBackground } from '@torc/storage/background-errors';
import type { NodeParts } from '@torc/node/node-parts';
import { sleep } from '@torc/node/time/sleep';
import { tryDecode } from '../peers/receive-message.ts';
import type { Partitions } from '../replication/partitions.ts';
import { type RequestOutcome, type RoutedRequest, RoutedRequestWithCallback } from '../request.ts';
import type { TransactionHandlerDeps } from '../routing/transaction-handler.ts';
import {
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
  /** Returns the deadline of a request that is about to be sent. Default: `DEADLINE_MS.short` from now. */
  deadlineMs?(): number;
  /** Default: `quorum`. */
  readonly level?: Level;
  /** Contains each routed request and its first slot while it is in progress. */
  readonly pending?: Map<RoutedRequest, SlotId>;
  /** Checked before each slice. After a cancellation, unsent steps get the response `lock-ended`. */
  isCancelled?(): boolean;
  /** Called if a request has to wait for a leader. */
  onHeld?(slot: SlotId): void;
  onSent?(slot: SlotId): void;
  /** Called with the number of steps that a request has completed, if their leader needs several slices. */
  onProgress?(stepCount: number): void;
}

interface SlotMessengerDeps extends Pick<TransactionHandlerDeps, 'destinationOf' | 'run'> {
  readonly node: Pick<NodeParts, 'ports'>;
  partitions(): Partitions;
}

/** The steps of one call to a sender. */
interface Round {
  readonly responses: TransactionResponse[];
  unansweredCount: number;
  readonly onResponse: Parameters<SendSteps>[1];
  readonly resolve: (responses: TransactionResponse[]) => void;
}

interface Step extends BatchedStep {
  /** Set each time that the step is put into a slice. */
  rangeId: number;
  readonly round: Round;
  readonly index: number;
}

/** The steps of one sender for one node, or for one hash range. It exists while a slice is in progress. */
interface Lane {
  /** The node's number, or the name of the range. */
  readonly name: number | string;
  readonly unsent: Step[];
  sliceCount: number;
  hasSeveralSlices: boolean;
}

export class SlotMessenger {
  readonly #deps: SlotMessengerDeps;

  constructor(deps: SlotMessengerDeps) {
    this.#deps = deps;
  }

  createSender(options: SendOptions = {}): SendSteps {
    const sender = new StepSender(this.#deps, options);
    return (steps, onResponse) => sender.send(steps, onResponse);
  }

  /** Sends a step in a request of its own. */
  async send(slot: SlotId, request: TransactionRequest, deadlineMs?: number): Promise<TransactionResponse> {
    const options = deadlineMs === undefined ? {} : { deadlineMs: () => deadlineMs };
    const [response] = await new StepSender(this.#deps, options).send([{ slot, request }]);
    return response as TransactionResponse;
  }
}

class StepSender {
  readonly #deps: SlotMessengerDeps;
  readonly #options: SendOptions;
  #added: Step[] = [];
  readonly #lanes = new Map<Lane['name'], Lane>();

  constructor(deps: SlotMessengerDeps, options: SendOptions) {
    this.#deps = deps;
    this.#options = options;
  }

  /** The steps are routed after the current call stack has ended, also because their leader may be this node. */
  send(steps: readonly AddressedRequest[], onResponse?: Round['onResponse']): Promise<TransactionResponse[]> {
    if (steps.length === 0) return Promise.resolve([]);
    if (this.#added.length === 0) void runInBackground(this.#deps.node.ports.clock, this.#enqueueAddedSoon());
    return new Promise((resolve) => {
      const responses = steps.map((): TransactionResponse => NO_ANSWER);
      const round = { responses, unansweredCount: steps.length, onResponse, resolve };
      steps.forEach(({ slot, request }, index) => this.#added.push({ rangeId: 0, slot, request, round, index }));
    });
  }

  async #enqueueAddedSoon(): Promise<void> {
    await Promise.resolve();
    const steps = this.#added;
    this.#added = [];
    this.#enqueue(steps, (slot) => this.#destinationOf(slot) ?? this.#rangeNameOf(slot));
  }

  #enqueue(steps: readonly Step[], laneOf: (slot: SlotId) => Lane['name']): void {
    const lanes = new Set<Lane>();
    for (const step of steps) {
      const lane = this.#lanes.getOrInsertComputed(laneOf(step.slot), createLane);
      lane.unsent.push(step);
      lanes.add(lane);
    }
    for (const lane of lanes) {
      while (lane.unsent.length > 0 && lane.sliceCount < MAX_SLICES_PER_LEADER) {
        void runInBackground(this.#deps.node.ports.clock, this.#sendSlices(lane));
      }
    }
  }

  async #sendSlices(lane: Lane): Promise<void> {
    const { clock, probe } = this.#deps.node.ports;
    const { unsent } = lane;
    lane.sliceCount += 1;
    while (unsent.length > 0 && this.#options.isCancelled?.() !== true) {
      const slice = this.#route(
        takeSlice(unsent, unsent.length > 2 && probe.cruel('short-slices') ? 2 : MAX_SLICE_STEPS),
      );
      lane.hasSeveralSlices ||= unsent.length > 0;
      const returned = slice.length === 0 ? [] : await this.#request(lane, slice);
      if (returned.length + unsent.length === 0) break;
      // Yield, because this node answers its own requests within the turn, and a response may abort the transaction.
      await sleep(clock, 0);
      if (returned.length > 0) probe.reached('transaction: steps returned');
      this.#enqueue(returned, (slot) => this.#rangeNameOf(slot));
    }
    respondToAll(unsent.splice(0), { type: 'lock-ended' });
    lane.sliceCount -= 1;
    if (lane.sliceCount === 0) this.#lanes.delete(lane.name);
  }

  /** Adds the hash range of each step, and fails the steps whose database does not exist. */
  #route(steps: readonly Step[]): Step[] {
    const routed: Step[] = [];
    for (const step of steps) {
      const rangeId = this.#rangeIdOf(step.slot);
      if (rangeId === undefined) respond(step, NO_ANSWER);
      else {
        step.rangeId = rangeId;
        routed.push(step);
      }
    }
    return routed;
  }

  /** Resolves to the steps that must be routed again. */
  #request(lane: Lane, steps: readonly Step[]): Promise<readonly Step[]> {
    const options = this.#options;
    const { level = 'quorum', pending } = options;
    const deadlineMs = options.deadlineMs?.() ?? this.#deps.node.ports.clock.monotonicMs() + DEADLINE_MS.short;
    const first = steps[0] as Step;
    const writes = steps.some(({ request }) => request.type === 'prepare' || request.type === 'replicate');
    const body = steps.length === 1 ? REQUEST_ENCODING.encode(first) : BATCH_ENCODING.encode(steps);
    for (const { slot } of steps) options.onSent?.(slot);
    return new Promise((resolve) => {
      const head = { rangeId: first.rangeId, body, writes, level, role: 'transaction-step' } as const;
      const routed: RoutedRequest = new RoutedRequestWithCallback(head, deadlineMs, (outcome) => {
        pending?.delete(routed);
        resolve(
          outcome.outcome === 'answered'
            ? this.#onReply(lane, steps, outcome.reply.view())
            : this.#onFailure(steps, outcome),
        );
      });
      pending?.set(routed, first.slot);
      this.#deps.run(routed);
      if (routed.at === undefined && !routed.isFinished) options.onHeld?.(first.slot);
    });
  }

  #onFailure(steps: readonly Step[], outcome: RequestOutcome): readonly Step[] {
    const { rangeId, slot } = steps[0] as Step;
    if (this.#rangeIdOf(slot) !== rangeId) return steps;
    respondToAll(steps, outcome.outcome === 'rejected' ? refused(outcome.code, outcome.text) : NO_ANSWER);
    return [];
  }

  #onReply(lane: Lane, steps: readonly Step[], reply: Uint8Array): readonly Step[] {
    const decoded =
      steps.length === 1
        ? { responses: [tryDecode(() => RESPONSE_ENCODING.decode(reply)) ?? NO_ANSWER], isFull: false }
        : tryDecode(() => BATCH_RESPONSE_ENCODING.decode(reply));
    if (decoded?.responses.length !== steps.length) {
      respondToAll(steps, NO_ANSWER);
      return [];
    }
    const returned: Step[] = [];
    let servedCount = 0;
    for (let at = 0; at < steps.length; at += 1) {
      const step = steps[at] as Step;
      const response = decoded.responses[at];
      if (response !== undefined) respond(step, response);
      else (decoded.isFull ? lane.unsent : returned).push(step);
      if (response?.type === 'ok' || response?.type === 'granted') servedCount += 1;
    }
    lane.hasSeveralSlices ||= decoded.isFull;
    if (lane.hasSeveralSlices && servedCount > 0) this.#options.onProgress?.(servedCount);
    return returned;
  }

  /** The leader, or a guess if this node has no replica of the slot. */
  #destinationOf(slot: SlotId): number | undefined {
    const partition = this.#deps.partitions().at(databaseOfSlot(slot), firstPositionOfSlot(slot));
    return partition === undefined ? undefined : this.#deps.destinationOf(partition);
  }

  #rangeNameOf(slot: SlotId): string {
    return `range ${this.#rangeIdOf(slot)}`;
  }

  /** It changes with the database's layout. */
  #rangeIdOf(slot: SlotId): number | undefined {
    return this.#deps.partitions().storedRangeIdAt(databaseOfSlot(slot), firstPositionOfSlot(slot));
  }
}

function createLane(name: Lane['name']): Lane {
  return { name, unsent: [], sliceCount: 0, hasSeveralSlices: false };
}

/** A step that exceeds the size of a slice is sent alone. */
function takeSlice(steps: Step[], maxSteps: number): Step[] {
  if (steps.length === 1) return steps.splice(0);
  let sizeBytes = 0;
  const excessAt = steps.findIndex(
    (step, at) => at === maxSteps || (sizeBytes += REQUEST_ENCODING.sizeOf(step)) > MAX_SLICE_BYTES,
  );
  return steps.splice(0, excessAt < 0 ? steps.length : Math.max(1, excessAt));
}

function respondToAll(steps: readonly Step[], response: TransactionResponse): void {
  for (const step of steps) respond(step, response);
}

function respond({ slot, round, index }: Step, response: TransactionResponse): void {
  round.responses[index] = response;
  round.onResponse?.(slot, response);
  round.unansweredCount -= 1;
  if (round.unansweredCount === 0) round.resolve(round.responses);
}
