/**
 * One attempt to run a command across slots, as its primary sees it: two-phase locking, and the first phase of a
 * two-phase commit with presumed abort. The caller logs the commit record.
 *
 * 1. A transaction can commit only while it is open, and it never opens again.
 * 2. It aborts at the first response that is not a success. No abort is recorded.
 * 3. If it writes anywhere, every slot is prepared, even one that it only read. Reads pass locks, so after an early
 *    release a client could write the key that was read, and then still see the old value of a written one.
 * 4. A transaction without locks writes nothing. It verifies every version that it has read, and only after all reads
 *    have returned, so they were all current at one moment.
 */
import { assert } from '@torc/base/assert';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type {
  AddressedRequest,
  Granted,
  Refused,
  SlotChanges,
  SlotId,
  TransactionInfo,
  TransactionRequest,
  TransactionResponse,
  Verify,
  Wanted,
} from './messages.ts';

/**
 * Sends each step to the leader of its slot, and repeats it after a failover. Resolves to all responses, in order. A
 * step that times out gets `refused`. `onResponse` is called as each response arrives, but never within this call.
 */
export type SendSteps = (
  steps: readonly AddressedRequest[],
  onResponse?: (slot: SlotId, response: TransactionResponse) => void,
) => Promise<TransactionResponse[]>;

export interface TransactionPorts {
  readonly send: SendSteps;
  /** Sends a `resolve` that aborts the transaction, and does not wait for the responses. */
  release(slots: readonly SlotId[], request: TransactionRequest): void;
  readonly probe: TestInstrumentationProbe;
}

/** Thrown by each step of a transaction that has aborted. See `Transaction.refusal`. */
export const TRANSACTION_ABORTED: Error = new Error('the transaction has aborted');

export class Transaction {
  readonly info: TransactionInfo;
  readonly takesLocks: boolean;
  /** Whether it has sent a read without locks. */
  hasRead = false;
  isOpen = true;
  /** The failure that ends the command. If an aborted transaction has none, the command may try again. */
  refusal: Refused | undefined;
  /** Whether its script has run so long that other commands no longer wait for its locks. */
  isBusy = false;
  /** Whether the transaction has aborted because a busy script had locked one of its keys. */
  hasMetBusyScript = false;
  readonly #ports: TransactionPorts;
  /** The lock token of each slot in which a lock was requested, or `undefined` until that lock is granted. */
  readonly #tokens = new Map<SlotId, string | undefined>();
  readonly #verifications: AddressedRequest[] = [];
  #isPrepared = false;

  constructor(info: TransactionInfo, ports: TransactionPorts, { takesLocks }: { readonly takesLocks: boolean }) {
    this.info = info;
    this.takesLocks = takesLocks;
    this.#ports = ports;
  }

  /** The locked slots other than the primary. */
  get participants(): SlotId[] {
    return [...this.#tokens.keys()].filter((slot) => slot !== this.info.primary);
  }

  hasLocked(slot: SlotId): boolean {
    return this.#tokens.get(slot) !== undefined;
  }

  tokenOf(slot: SlotId): string {
    const token = this.#tokens.get(slot);
    assert(token !== undefined, 'a transaction uses only slots that it has locked');
    return token;
  }

  /** Locks keys, and resolves to the records of each slot, in order. */
  acquire(wanted: ReadonlyMap<SlotId, Wanted>): Promise<Granted[]> {
    assert(this.takesLocks, 'a transaction either locks its keys or verifies them');
    const steps: AddressedRequest[] = [];
    for (const [slot, one] of wanted) {
      const token = this.#tokens.getOrInsert(slot, undefined);
      const { keys, needsValue, valueBytes, isForScript, page, optionalPages, collectionBytes } = one;
      const transaction = this.info;
      steps.push({
        slot,
        request: {
          type: 'acquire',
          transaction,
          token,
          keys,
          needsValue,
          valueBytes,
          isForScript,
          page,
          optionalPages,
          collectionBytes,
        },
      });
    }
    return this.#sendForGrants(steps);
  }

  /** Like `acquire`, without locks. A request for pages aborts the transaction, because they have no versions. */
  async read(wanted: ReadonlyMap<SlotId, Wanted>): Promise<Granted[]> {
    assert(!this.takesLocks, 'a transaction either locks its keys or verifies them');
    this.hasRead = true;
    const steps: AddressedRequest[] = [];
    for (const [slot, { keys, needsValue, valueBytes, page, optionalPages }] of wanted) {
      if (page !== undefined || optionalPages !== undefined) this.abort();
      steps.push({ slot, request: { type: 'read', keys, needsValue, valueBytes } });
    }
    const grants = await this.#sendForGrants(steps);
    steps.forEach(({ slot }, at) => this.#verifications.push({ slot, request: verificationOf(grants[at] as Granted) }));
    return grants;
  }

  /** Ends a transaction that wrote nothing. If this resolves, all its records were current at one moment. */
  async validate(): Promise<void> {
    if (this.#ports.probe.planted('read-only-unchecked')) return this.abort();
    const validations = [...this.#tokens.keys()].map((slot) => ({ slot, request: this.#validation(slot) }));
    await this.#sendAll(this.takesLocks ? validations : this.#verifications);
    this.isOpen = false;
  }

  /** Resolves when every participant has committed its intent. */
  async prepare(changesOf: (slot: SlotId) => SlotChanges, needsRoom: boolean): Promise<void> {
    const requestFor = (slot: SlotId): TransactionRequest => {
      const changes = changesOf(slot);
      if (changes.writes.length === 0 && this.#ports.probe.planted('reader-not-prepared'))
        return this.#validation(slot);
      return { type: 'prepare', id: this.info.id, token: this.tokenOf(slot), changes, needsRoom };
    };
    await this.#sendAll(this.participants.map((slot) => ({ slot, request: requestFor(slot) })));
    this.#isPrepared = true;
  }

  /** Call in the entry that logs the commit record. */
  commit(): void {
    assert(this.isOpen && this.#isPrepared, 'only an open transaction whose participants are prepared may commit');
    this.isOpen = false;
  }

  /** Releases the locks. A participant that misses the message learns the outcome by `status`. */
  abort(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#release([...this.#tokens.keys()]);
  }

  requireOpen(): void {
    if (!this.isOpen) throw TRANSACTION_ABORTED;
  }

  #validation(slot: SlotId): TransactionRequest {
    return { type: 'validate', id: this.info.id, token: this.tokenOf(slot) };
  }

  #release(slots: readonly SlotId[]): void {
    this.#ports.release(slots, { type: 'resolve', id: this.info.id, isCommitted: false });
  }

  async #sendForGrants(steps: readonly AddressedRequest[]): Promise<Granted[]> {
    const responses = await this.#sendAll(steps);
    if (responses.every((response) => response.type === 'granted')) return responses;
    this.abort();
    throw TRANSACTION_ABORTED;
  }

  /** Waits for all responses even after an abort, so that the next attempt starts when its slots have leaders. */
  async #sendAll(steps: readonly AddressedRequest[]): Promise<TransactionResponse[]> {
    this.requireOpen();
    const responses = await this.#ports.send(steps, (slot, response) => this.#onResponse(slot, response));
    this.requireOpen();
    return responses;
  }

  #onResponse(slot: SlotId, response: TransactionResponse): void {
    if (!this.takesLocks) {
      // Not even a refusal ends the command. If its cause lasts, the attempt with locks meets it too.
      if (response.type !== 'granted' && response.type !== 'ok') this.abort();
      return;
    }
    if (response.type === 'refused') this.refusal ??= response;
    if (response.type === 'busy') this.hasMetBusyScript = true;
    if (response.type !== 'granted' && response.type !== 'ok') this.abort();
    // The request may have waited, and have taken its lock after the abort had passed.
    else if (!this.isOpen) this.#release([slot]);
    else if (response.type === 'granted') this.#tokens.set(slot, response.token);
  }
}

function verificationOf({ token, keys }: Granted): Verify {
  const versions = keys.map(({ key, stamp, value }) => ({ key, stamp, hasValue: value !== undefined }));
  return { type: 'verify', token, versions };
}
