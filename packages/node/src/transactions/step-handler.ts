/**
 * Serves the requests of transactions on the leader of their slot, and decides what each response must wait for.
 *
 * A deposed leader does not know later transactions. It would call them aborted, or find no intent to resolve, and
 * either mistake would lose a write for good. So such answers wait for a majority, and never rely on a lease.
 */
import { ByteRange } from '@torc/base/byte-range';
import { latin1Bytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { readNeedsLeadershipConfirmation } from '@torc/cluster/quorum/requirements';
import {
  type Acquire,
  databaseOfSlot,
  firstPositionOfSlot,
  type SlotId,
  type TransactionRequest,
  type TransactionResponse,
} from '@torc/cluster/transactions/messages';
import type { Transaction } from '@torc/cluster/transactions/transaction';
import type { EngineKey } from '@torc/storage/key';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import type { BackupPauses } from './backup-pauses.ts';
import type { NodeParts } from '../node-parts.ts';
import { tryDecode } from '../peers/receive-message.ts';
import type { Partitions } from '../replication/partitions.ts';
import type { ForwardedRequest } from '../routing/forwarded-request.ts';
import type { ReplyCondition, TransactionExecutor } from '../routing/transaction-handler.ts';
import { REQUEST_ENCODING, RESPONSE_ENCODING } from './codec.ts';
import type { Participant } from './participant.ts';
import { refusalOf, refused } from './refusal.ts';
import { engineKeyOf } from './slot-changes.ts';
import type { StoredRecords } from './stored-records.ts';

const MALFORMED = refused('unavailable', 'another node sent a malformed request; nothing was written');
const LAYOUT_CHANGED = refused('unavailable', 'the layout of the database is changing; nothing was written');

export interface StepHandlerDeps {
  readonly node: NodeParts;
  readonly executor: TransactionExecutor;
  readonly participant: Participant;
  readonly pauses: BackupPauses;
  readonly records: StoredRecords;
  readonly open: ReadonlyMap<string, Transaction>;
  partitions(): Partitions;
  /** See `TorcNode.load`. */
  load(keys: readonly EngineKey[]): Promise<void>;
}

export class StepHandler {
  readonly #deps: StepHandlerDeps;
  /** The requests whose records have been loaded once. Further disk reads block. */
  readonly #loaded = new WeakSet<Uint8Array>();

  constructor(deps: StepHandlerDeps) {
    this.#deps = deps;
  }

  /** Returns a promise if the request must be served again after a wait. */
  serve(forwarded: ForwardedRequest): Promise<unknown> | undefined {
    const decoded = tryDecode(() => REQUEST_ENCODING.decode(forwarded.body));
    if (decoded === undefined) return this.#answer(forwarded, MALFORMED, 'now');
    const { slot, request } = decoded;
    if (!this.#fitsLayout(slot, request, forwarded)) {
      // The primary then starts another transaction, by the new layout.
      const needsLock = request.type === 'acquire' || request.type === 'prepare' || request.type === 'validate';
      return this.#answer(forwarded, needsLock ? { type: 'lock-ended' } : LAYOUT_CHANGED, 'now');
    }
    this.#deps.node.recordStore.warnOfStall(forwarded.body.length);
    try {
      return this.#dispatch(forwarded, slot, request);
    } catch (error) {
      const refusal = refusalOf(error);
      if (refusal === undefined) throw error;
      return this.#answer(forwarded, refusal, 'now');
    }
  }

  /** A database that is closed for a layout change grants no locks, but its intents must still be resolved. */
  #fitsLayout(slot: SlotId, request: TransactionRequest, { partition }: ForwardedRequest): boolean {
    const [partitions, db] = [this.#deps.partitions(), databaseOfSlot(slot)];
    if (partitions.at(db, firstPositionOfSlot(slot)) !== partition) return false;
    if (request.type !== 'acquire') return request.type !== 'prepare' || partitions.admits(partition, db);
    const { keys, page, transaction } = request;
    // A switch waits for the commands whose primary is in its partitions. Those from other databases must wait for it.
    const primaryPartition = partitions.at(databaseOfSlot(transaction.primary), 0) ?? partition;
    if (partitions.isSwitching(partition) && !partitions.isSwitching(primaryPartition)) return false;
    const positions = keys.map((name) => ringPositionOf(latin1Bytes(name), 0, name.length));
    if (page !== undefined) positions.push(page.collection.position);
    return partitions.admits(partition, db) && positions.every((position) => partitions.slotAt(db, position) === slot);
  }

  #dispatch(forwarded: ForwardedRequest, slot: SlotId, request: TransactionRequest): Promise<unknown> | undefined {
    const { node, open, participant, pauses, records } = this.#deps;
    const { probe } = node.ports;
    switch (request.type) {
      case 'acquire':
        return this.#acquire(forwarded, slot, request);
      case 'prepare':
        return this.#write(forwarded, 'confirmed', () => participant.prepare(slot, request));
      case 'resolve': {
        // The sender of an abort does not rely on the response.
        const condition = request.isCommitted && !probe.planted('ack-before-commit') ? 'confirmed' : 'now';
        return this.#write(forwarded, condition, () => participant.resolve(slot, request.id, request.isCommitted));
      }
      case 'validate': {
        const condition = readNeedsLeadershipConfirmation(forwarded.level) ? 'confirmed' : 'leased';
        return this.#answer(forwarded, participant.validate(slot, request.id, request.token), condition);
      }
      case 'status': {
        const running = open.get(request.id);
        if (running?.isOpen === true) {
          return this.#answer(forwarded, { type: 'status', state: running.isBusy ? 'busy' : 'running' }, 'now');
        }
        const state = records.find(slot, request.id)?.content.type === 'commit' ? 'committed' : 'aborted';
        const isEarly = state === 'aborted' && probe.planted('deposed-leader-answers');
        return this.#answer(forwarded, { type: 'status', state }, isEarly ? 'now' : 'confirmed');
      }
      case 'replicate':
        return this.#answer(forwarded, { type: 'ok' }, 'confirmed');
      case 'pause': {
        const response = pauses.pause(forwarded.partition, request);
        return response instanceof Promise ? response : this.#answer(forwarded, response, 'now');
      }
      case 'snapshot': {
        const response = pauses.snapshot(forwarded.partition, request);
        return this.#answer(forwarded, response, response.type === 'snapshot' ? 'confirmed' : 'now');
      }
      case 'cancel-backup':
        return this.#answer(forwarded, pauses.cancel(request.id), 'now');
    }
  }

  /** The records need not be committed yet, because `prepare` or `validate` follows in the same log. */
  #acquire(forwarded: ForwardedRequest, slot: SlotId, request: Acquire): Promise<unknown> | undefined {
    const { node, participant } = this.#deps;
    const acquire = (): ReturnType<Participant['acquire']> =>
      participant.acquire(slot, forwarded.partition, request, forwarded.body);
    try {
      const response = this.#loaded.has(forwarded.body) ? node.engine.withLoaded(acquire) : acquire();
      return response instanceof Promise ? response : this.#answer(forwarded, response, 'now');
    } catch (error) {
      if (error !== NEEDS_DISK_ERROR) throw error;
    }
    this.#loaded.add(forwarded.body);
    const keys = request.keys.map((name) => engineKeyOf(databaseOfSlot(slot), name));
    const page = node.recordStore.pages.takeMissed();
    // If the load fails, the blocking read reports the error.
    return this.#deps.load(page === undefined ? keys : [...keys, page]).catch((error: unknown) => {
      if (refusalOf(error) === undefined) throw error;
    });
  }

  #write(forwarded: ForwardedRequest, condition: ReplyCondition, work: () => TransactionResponse): undefined {
    let response = undefined as TransactionResponse | undefined;
    this.#deps.executor.writeAside(forwarded.partition, () => (response = work()));
    if (response === undefined) forwarded.end('elsewhere');
    else this.#answer(forwarded, response, response.type === 'ok' ? condition : 'now');
  }

  #answer(forwarded: ForwardedRequest, response: TransactionResponse, condition: ReplyCondition): undefined {
    forwarded.reply = ByteRange.of(RESPONSE_ENCODING.encode(response));
    this.#deps.executor.answerWhen(forwarded, condition);
  }
}
