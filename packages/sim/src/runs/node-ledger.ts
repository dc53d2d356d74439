/**
 * The checkers of a node run: a durability checker and a causal history for each key, and a second replica
 * that receives records as a peer would.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { TorcRecord } from '@torc/base/record/record';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcNode } from '@torc/node/node';
import { ReadView } from '@torc/node/store/views';
import { CausalHistory, dotName } from '../checkers/causal-history.ts';
import { KeyLedger, type Attempt, type Promised, type Shown } from '../checkers/key-ledger.ts';
import { retryAfterLoad, type Settle } from './retry-after-load.ts';

interface KeyChecks {
  readonly ledger: KeyLedger;
  readonly history: CausalHistory;
  /**
   * The key's record on a simulated peer replica. The next field, `witnessSeen`, holds the ids of the writes that were
   * sent to that peer.
   */
  witness: TorcRecord | undefined;
  witnessSeen: Set<string>;
}

interface ShownRecord extends Shown {
  /** Whether the winning version is a value (even an expired one) rather than a tombstone. */
  readonly isValue: boolean;
}

export function keyBytes(key: number): Uint8Array {
  return asciiBytes(keyText(key));
}

export function keyText(key: number): string {
  return `key-${key}`;
}

export class NodeLedger {
  writes = 0;
  readonly #keys = new Map<number, KeyChecks>();
  readonly #accusations: string[] = [];
  readonly #view = new ReadView();

  get sound(): boolean {
    return this.#accusations.length === 0;
  }

  violations(): readonly string[] {
    const causal = [...this.#keys].flatMap(([key, { history }]) => history.violations.map((v) => `key ${key}: ${v}`));
    return [...this.#accusations, ...causal];
  }

  accuse(what: string): void {
    this.#accusations.push(what);
  }

  /**
   * Records an accepted write. `before` is the key's record as the writer saw it, and supplies the write's causal
   * context.
   */
  wrote(key: number, attempt: Attempt, actor: number, before: TorcRecord | undefined): void {
    const checks = this.#checks(key);
    const seen = checks.history.closure((before?.siblings ?? []).map(({ dot }) => dotName(dot)));
    checks.history.wrote({ actor, stamp: attempt.stamp }, seen);
    checks.ledger.tried(attempt);
    this.writes += 1;
  }

  durable(batch: number): void {
    for (const { ledger } of this.#keys.values()) ledger.durable(batch);
  }

  refused(batch: number): void {
    for (const { ledger } of this.#keys.values()) ledger.refused(batch);
  }

  crashed(): void {
    for (const { ledger } of this.#keys.values()) ledger.crashed();
    for (const [key, { history, witness, witnessSeen }] of this.#keys) {
      history.judge(`the second replica of key ${key}`, witnessSeen, witness?.siblings ?? []);
    }
  }

  /**
   * Called after the node has started. Checks the record of every key against the writes made so far, and checks the
   * node's count of live keys.
   */
  async settle(node: TorcNode, settle: Settle): Promise<void> {
    const keys = [...this.#keys.keys()];
    // Read all keys and the node's key count in one event-loop turn, so that no record can be purged in between.
    await retryAfterLoad(node, keys.map(keyBytes), settle, () => {
      const shown = keys.map((key) => this.#shown(node, key));
      const where = `after start ${node.identity.boot}`;
      for (const [at, key] of keys.entries()) {
        const problem = this.#checks(key).ledger.settle(shown[at], node.wallMs());
        if (problem !== undefined) this.accuse(`key ${key} ${where}: ${problem}`);
      }
      this.#judgeCount(node, shown, where);
    });
  }

  /** Checks that a running node's count of live keys matches the records that it stores. */
  async count(node: TorcNode, settle: Settle): Promise<void> {
    const keys = [...this.#keys.keys()];
    await retryAfterLoad(node, keys.map(keyBytes), settle, () => {
      const shown = keys.map((key) => this.#shown(node, key));
      this.#judgeCount(node, shown, 'while it runs');
    });
  }

  async read(node: TorcNode, key: number, settle: Settle): Promise<void> {
    const checks = this.#checks(key);
    await retryAfterLoad(node, [keyBytes(key)], settle, () => {
      const shown = this.#shown(node, key);
      const durable = this.#view.pendingBatch === 0;
      const problem = checks.ledger.observe(shown, node.wallMs(), durable);
      if (problem !== undefined) this.accuse(`key ${key}, read: ${problem}`);
    });
  }

  /** Returns, for each key, the versions that a snapshot taken now is required to contain. */
  promised(takenMs: number): Map<string, Promised> {
    const promised = new Map<string, Promised>();
    for (const [key, { ledger }] of this.#keys) {
      const expected = ledger.promised(takenMs);
      if (expected !== undefined) promised.set(keyText(key), expected);
    }
    return promised;
  }

  /** Merges the node's record of the key into a simulated peer replica, which the checker uses to verify causality. */
  ship(node: TorcNode, key: number): void {
    const record = node.keyspace.record(0, keyBytes(key), 0, keyBytes(key).length);
    if (record === undefined) return;
    const checks = this.#checks(key);
    checks.witness = checks.witness === undefined ? record : mergeRecords(checks.witness, record);
    for (const name of checks.history.closure(record.siblings.map(({ dot }) => dotName(dot)))) {
      checks.witnessSeen.add(name);
    }
  }

  #shown(node: TorcNode, key: number): ShownRecord | undefined {
    const bytes = keyBytes(key);
    const record = node.keyspace.record(0, bytes, 0, bytes.length);
    const view = this.#view;
    const live = node.keyspace.read(0, bytes, 0, bytes.length, view);
    const winner = record?.siblings[0];
    if (winner === undefined) return undefined;
    const answer = live ? String.fromCharCode(...view.bytes.subarray(view.valueStart, view.valueEnd)) : undefined;
    return { stamp: winner.dot.stamp, answer, isValue: winner.tombstone !== true };
  }

  /**
   * Checks that the node's key count equals the number of keys whose stored version is a value and not a tombstone. An
   * expired value is counted until it is purged.
   */
  #judgeCount(node: TorcNode, shown: readonly (ShownRecord | undefined)[], where: string): void {
    const values = shown.filter((one) => one?.isValue === true).length;
    const counted = node.figures().keysByDb.get(0);
    if (counted !== values) this.accuse(`${where} the value count is ${counted}, but reads return ${values} values`);
  }

  #checks(key: number): KeyChecks {
    let checks = this.#keys.get(key);
    if (checks === undefined) {
      checks = { ledger: new KeyLedger(), history: new CausalHistory(), witness: undefined, witnessSeen: new Set() };
      this.#keys.set(key, checks);
    }
    return checks;
  }
}
