/**
 * Serves the requests of transactions on the leader of their slot, and decides what each response must wait for.
 *
 * A deposed leader does not know later transactions. It would call them aborted, or find no intent to resolve, and
 * either mistake would lose a write for good. So such answers wait for a majority, and never rely on a lease.
 */
import { ByteRange } from '@torc/base/byte-range';
import { readNeedsLeadershipConfirmation } from '@torc/cluster/quorum/requirements';
import {
  type Acquire,
  type AddressedRequest,
  databaseOfSlot,
  firstPositionOfSlot,
  type Read,
  type SlotId,
  type TransactionRequest,
  type TransactionResponse,
  type Verify,
} from '@torc/cluster/transactions/messages';
import type { Transaction } from '@torc/cluster/transactions/transaction';
import type { EngineKey } from '@torc/storage/key';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import type { NodeParts } from '@torc/node/node-parts';
import type { BackupPauses } from './backup-pauses.ts';
import { tryDecode } from '../peers/receive-message.ts';
import type { Partitions } from '../replication/partitions.ts';
import type { ForwardedRequest } from '../routing/forwarded-request.ts';
import type { ReplyCondition, TransactionExecutor } from '../routing/transaction-handler.ts';
import { BATCH_ENCODING, REQUEST_ENCODING, RESPONSE_ENCODING } from './codec.ts';
import { keysToLoad } from './grant.ts';
import type { Participant } from './participant.ts';
import { refusalOf, refused } from './refusal.ts';
import { positionOfName } from './slot-changes.ts';
import { type StepAnswer, StepBatch, type StepResult } from './step-batch.ts';
import type { StoredRecords } from './stored-records.ts';
import type { VersionReader } from './version-reader.ts';

/** The steps that read records, and may have to wait for the disk. */
type ReadingStep = Acquire | Read | Verify;

const MALFORMED = refused('unavailable', 'another node sent a malformed request; nothing was written');
const LAYOUT_CHANGED = refused('unavailable', 'the layout of the database is changing; nothing was written');

export interface StepHandlerDeps {
  readonly node: Pick<NodeParts, 'engine' | 'ports' | 'recordStore'>;
  readonly executor: TransactionExecutor;
  readonly participant: Participant;
  readonly versions: VersionReader;
  readonly pauses: BackupPauses;
  readonly records: StoredRecords;
  readonly open: ReadonlyMap<string, Transaction>;
  partitions(): Partitions;
  /** See `TorcNode.load`. */
  readonly load: (keys: readonly EngineKey[]) => Promise<void>;
}

export class StepHandler {
  readonly #deps: StepHandlerDeps;
  /** The steps whose records have been loaded once. Further disk reads block. */
  readonly #loaded = new WeakSet<object>();
  /** The waiting batches, by the body of their request. */
  readonly #batches = new WeakMap<Uint8Array, StepBatch>();

  constructor(deps: StepHandlerDeps) {
    this.#deps = deps;
  }

  /** Returns a promise if the request must be served again after a wait. */
  serve(forwarded: ForwardedRequest): Promise<unknown> | undefined {
    const { body } = forwarded;
    this.#deps.node.recordStore.warnOfStall(body.length);
    if (BATCH_ENCODING.matches(body)) return this.#serveBatch(forwarded);
    const step = tryDecode(() => REQUEST_ENCODING.decode(body));
    const result = step === undefined ? answer(MALFORMED, 'now') : this.#serveStep(forwarded, step, body);
    return result instanceof Promise ? result : this.#reply(forwarded, result);
  }

  #serveBatch(forwarded: ForwardedRequest): Promise<unknown> | undefined {
    const { body } = forwarded;
    let batch = this.#batches.get(body);
    this.#batches.delete(body);
    if (batch === undefined) {
      const steps = tryDecode(() => BATCH_ENCODING.decode(body));
      if (steps === undefined) return this.#reply(forwarded, answer(MALFORMED, 'now'));
      batch = new StepBatch(this.#deps, steps, (part, step) => this.#serveStep(part, step, step));
    }
    const wait = batch.serve(forwarded);
    if (wait !== undefined) this.#batches.set(body, batch);
    return wait;
  }

  /** `identity` is the same object each time that a step is served. */
  #serveStep(forwarded: ForwardedRequest, { slot, request }: AddressedRequest, identity: object): StepResult {
    if (!this.#fitsLayout(slot, request, forwarded)) {
      // The primary then starts another transaction, by the new layout.
      const needsLock = isReading(request) || request.type === 'prepare' || request.type === 'validate';
      return answer(needsLock ? { type: 'lock-ended' } : LAYOUT_CHANGED, 'now');
    }
    try {
      if (isReading(request)) return this.#readOrLoad(forwarded, slot, request, identity);
      return this.#dispatch(forwarded, slot, request);
    } catch (error) {
      const refusal = refusalOf(error);
      if (refusal === undefined) throw error;
      return answer(refusal, 'now');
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
    if (page !== undefined && partitions.slotAt(db, page.collection.position) !== slot) return false;
    return (
      partitions.admits(partition, db) && keys.every((name) => partitions.slotAt(db, positionOfName(name)) === slot)
    );
  }

  #dispatch(forwarded: ForwardedRequest, slot: SlotId, request: Exclude<TransactionRequest, ReadingStep>): StepResult {
    const { node, open, participant, pauses, records } = this.#deps;
    const { probe } = node.ports;
    switch (request.type) {
      case 'prepare':
        return this.#write(forwarded, 'confirmed', () => participant.prepare(slot, request));
      case 'resolve': {
        // The sender of an abort does not rely on the response.
        const condition = request.isCommitted && !probe.planted('ack-before-commit') ? 'confirmed' : 'now';
        return this.#write(forwarded, condition, () => participant.resolve(slot, request.id, request.isCommitted));
      }
      case 'validate':
        return answer(participant.validate(slot, request.id, request.token), readConditionOf(forwarded));
      case 'status': {
        const running = open.get(request.id);
        if (running?.isOpen === true) {
          return answer({ type: 'status', state: running.isBusy ? 'busy' : 'running' }, 'now');
        }
        const state = records.find(slot, request.id)?.content.type === 'commit' ? 'committed' : 'aborted';
        const isEarly = state === 'aborted' && probe.planted('deposed-leader-answers');
        return answer({ type: 'status', state }, isEarly ? 'now' : 'confirmed');
      }
      case 'replicate':
        return answer({ type: 'ok' }, 'confirmed');
      case 'pause': {
        const response = pauses.pause(forwarded.partition, request);
        return response instanceof Promise ? response : answer(response, 'now');
      }
      case 'snapshot': {
        const response = pauses.snapshot(forwarded.partition, request);
        return answer(response, response.type === 'snapshot' ? 'confirmed' : 'now');
      }
      case 'cancel-backup':
        return answer(pauses.cancel(request.id), 'now');
    }
  }

  #readOrLoad(forwarded: ForwardedRequest, slot: SlotId, request: ReadingStep, identity: object): StepResult {
    const { node } = this.#deps;
    try {
      if (!this.#loaded.has(identity)) return this.#read(forwarded, slot, request, identity);
      return node.engine.withLoaded(() => this.#read(forwarded, slot, request, identity));
    } catch (error) {
      if (error !== NEEDS_DISK_ERROR) throw error;
    }
    this.#loaded.add(identity);
    const keys = keysToLoad(
      databaseOfSlot(slot),
      request.type === 'verify' ? { keys: request.versions.map(({ key }) => key) } : request,
    );
    const page = node.recordStore.pages.takeMissed();
    // If the load fails, the blocking read reports the error.
    return this.#deps.load(page === undefined ? keys : [...keys, page]).catch((error: unknown) => {
      if (refusalOf(error) === undefined) throw error;
    });
  }

  /** The returned records need not be committed yet, because `prepare`, `validate` or `verify` follows in the term. */
  #read(forwarded: ForwardedRequest, slot: SlotId, request: ReadingStep, identity: object): StepResult {
    const { participant, versions } = this.#deps;
    const { partition } = forwarded;
    if (request.type === 'read') return answer(versions.read(slot, partition, request), 'now');
    if (request.type === 'verify') {
      const response = versions.verify(slot, partition, request);
      return answer(response, response.type === 'ok' ? readConditionOf(forwarded) : 'now');
    }
    const response = participant.acquire(slot, partition, request, identity);
    return response instanceof Promise ? response : answer(response, 'now');
  }

  #write(forwarded: ForwardedRequest, condition: ReplyCondition, work: () => TransactionResponse): StepResult {
    let response = undefined as TransactionResponse | undefined;
    this.#deps.executor.writeAside(forwarded.partition, () => (response = work()));
    return response === undefined ? 'elsewhere' : answer(response, response.type === 'ok' ? condition : 'now');
  }

  #reply(forwarded: ForwardedRequest, result: StepAnswer | 'elsewhere'): undefined {
    if (result === 'elsewhere') forwarded.end(result);
    else {
      forwarded.reply = ByteRange.of(RESPONSE_ENCODING.encode(result.response));
      this.#deps.executor.answerWhen(forwarded, result.condition);
    }
  }
}

function isReading(request: TransactionRequest): request is ReadingStep {
  return request.type === 'acquire' || request.type === 'read' || request.type === 'verify';
}

function readConditionOf({ level }: ForwardedRequest): ReplyCondition {
  return readNeedsLeadershipConfirmation(level) ? 'confirmed' : 'leased';
}

function answer(response: TransactionResponse, condition: ReplyCondition): StepAnswer {
  return { response, condition };
}
