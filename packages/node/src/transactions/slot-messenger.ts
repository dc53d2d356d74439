/** Sends the requests of transactions to the leaders of slots, as forwarded commands. */
import type { Level } from '@torc/base/consistency-level';
import {
  databaseOfSlot,
  firstPositionOfSlot,
  type SlotId,
  type TransactionRequest,
  type TransactionResponse,
} from '@torc/cluster/transactions/messages';
import { tryDecode } from '../peers/receive-message.ts';
import type { Partitions } from '../replication/partitions.ts';
import { type RequestOutcome, type RoutedRequest, RoutedRequestWithCallback } from '../request.ts';
import { REQUEST_ENCODING, RESPONSE_ENCODING } from './codec.ts';
import { refused } from './refusal.ts';

const NO_ANSWER = refused('unavailable', 'the leader of one of the keys did not answer in time; nothing was written');

export interface SendOptions {
  readonly deadlineMs: number;
  /** Default: `quorum`. */
  readonly level?: Level;
  /** Contains the routed request and its slot while it is in progress. */
  readonly pending?: Map<RoutedRequest, SlotId>;
  /** Called if the request has to wait for a leader. */
  readonly onHeld?: () => void;
}

interface SlotMessengerDeps {
  partitions(): Partitions;
  run(request: RoutedRequest): void;
}

export class SlotMessenger {
  readonly #deps: SlotMessengerDeps;

  constructor(deps: SlotMessengerDeps) {
    this.#deps = deps;
  }

  /** The request is routed after the current call stack has ended, because the leader may be this node. */
  async send(slot: SlotId, request: TransactionRequest, options: SendOptions): Promise<TransactionResponse> {
    const { deadlineMs, level = 'quorum', pending } = options;
    await Promise.resolve();
    const rangeId = this.#rangeIdOf(slot);
    if (rangeId === undefined) return NO_ANSWER;
    const writes = request.type === 'prepare' || request.type === 'replicate';
    const body = REQUEST_ENCODING.encode({ slot, request });
    return new Promise((resolve) => {
      const head = { rangeId, body, writes, level, role: 'transaction-step' } as const;
      const routed: RoutedRequest = new RoutedRequestWithCallback(head, deadlineMs, (outcome) => {
        pending?.delete(routed);
        const hasMoved = outcome.outcome !== 'answered' && this.#rangeIdOf(slot) !== rangeId;
        resolve(hasMoved ? this.send(slot, request, options) : responseOf(outcome));
      });
      pending?.set(routed, slot);
      this.#deps.run(routed);
      if (routed.at === undefined && !routed.isFinished) options.onHeld?.();
    });
  }

  /** It changes with the database's layout. */
  #rangeIdOf(slot: SlotId): number | undefined {
    return this.#deps.partitions().storedRangeIdAt(databaseOfSlot(slot), firstPositionOfSlot(slot));
  }
}

function responseOf(outcome: RequestOutcome): TransactionResponse {
  if (outcome.outcome === 'rejected') return refused(outcome.code, outcome.text);
  if (outcome.outcome !== 'answered') return NO_ANSWER;
  return tryDecode(() => RESPONSE_ENCODING.decode(outcome.reply.view())) ?? NO_ANSWER;
}
