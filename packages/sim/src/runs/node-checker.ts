/**
 * The checkers of a node run: a durability checker and a causal history for each key, and a second replica
 * that receives records as a peer would.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { TorcRecord } from '@torc/base/record/record';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcNode } from '@torc/node/node';
import { KeyReadResultView } from '@torc/node/store/views';
import { CausalHistory, formatDot } from '../checkers/causal-history.ts';
import {
  KeyDurabilityChecker,
  type WriteAttempt,
  type DurableWrite,
  type ObservedKeyVersion,
} from '../checkers/key-durability.ts';
import { retryAfterDiskRead, type RunUntilPromiseSettles } from './retry-after-disk-read.ts';

interface KeyChecks {
  readonly durability: KeyDurabilityChecker;
  readonly history: CausalHistory;
  /**
   * The key's record on a simulated peer replica. The next field, `witnessSeen`, holds the ids of the writes that were
   * sent to that peer.
   */
  witness: TorcRecord | undefined;
  witnessSeen: Set<string>;
}

interface ObservedRecord extends ObservedKeyVersion {
  /** Whether the winning version is a value (even an expired one) rather than a tombstone. */
  readonly isValue: boolean;
}

export function keyBytesForIndex(key: number): Uint8Array {
  return asciiBytes(keyNameForIndex(key));
}

export function keyNameForIndex(key: number): string {
  return `key-${key}`;
}

export class NodeDurabilityAndCausalityChecker {
  writes = 0;
  readonly #keys = new Map<number, KeyChecks>();
  readonly #violations: string[] = [];
  readonly #view = new KeyReadResultView();

  get sound(): boolean {
    return this.#violations.length === 0;
  }

  violations(): readonly string[] {
    const causal = [...this.#keys].flatMap(([key, { history }]) => history.violations.map((v) => `key ${key}: ${v}`));
    return [...this.#violations, ...causal];
  }

  reportViolation(what: string): void {
    this.#violations.push(what);
  }

  /**
   * Records an accepted write. `before` is the key's record as the writer saw it, and supplies the write's causal
   * context.
   */
  wrote(key: number, attempt: WriteAttempt, actor: number, before: TorcRecord | undefined): void {
    const checks = this.#checks(key);
    const seen = checks.history.closure((before?.siblings ?? []).map(({ dot }) => formatDot(dot)));
    checks.history.wrote({ actor, stamp: attempt.stamp }, seen);
    checks.durability.attempted(attempt);
    this.writes += 1;
  }

  durable(batch: number): void {
    for (const { durability } of this.#keys.values()) durability.durable(batch);
  }

  refused(batch: number): void {
    for (const { durability } of this.#keys.values()) durability.refused(batch);
  }

  crashed(): void {
    for (const { durability } of this.#keys.values()) durability.crashed();
    for (const [key, { history, witness, witnessSeen }] of this.#keys) {
      history.check(`the second replica of key ${key}`, witnessSeen, witness?.siblings ?? []);
    }
  }

  /**
   * Called after the node has started. Checks the record of every key against the writes made so far, and checks the
   * node's count of live keys.
   */
  async settle(node: TorcNode, settle: RunUntilPromiseSettles): Promise<void> {
    const keys = [...this.#keys.keys()];
    // Read all keys and the node's key count in one event-loop turn, so that no record can be purged in between.
    await retryAfterDiskRead(node, keys.map(keyBytesForIndex), settle, () => {
      const shown = keys.map((key) => this.#observe(node, key));
      const where = `after start ${node.identity.boot}`;
      for (const [at, key] of keys.entries()) {
        const problem = this.#checks(key).durability.checkAfterRestart(shown[at], node.wallMs());
        if (problem !== undefined) this.reportViolation(`key ${key} ${where}: ${problem}`);
      }
      this.#checkCount(node, shown, where);
    });
  }

  /** Checks that a running node's count of live keys matches the records that it stores. */
  async count(node: TorcNode, settle: RunUntilPromiseSettles): Promise<void> {
    const keys = [...this.#keys.keys()];
    await retryAfterDiskRead(node, keys.map(keyBytesForIndex), settle, () => {
      const shown = keys.map((key) => this.#observe(node, key));
      this.#checkCount(node, shown, 'while it runs');
    });
  }

  async read(node: TorcNode, key: number, settle: RunUntilPromiseSettles): Promise<void> {
    const checks = this.#checks(key);
    await retryAfterDiskRead(node, [keyBytesForIndex(key)], settle, () => {
      const shown = this.#observe(node, key);
      const durable = this.#view.pendingBatch === 0;
      const problem = checks.durability.checkRead(shown, node.wallMs(), durable);
      if (problem !== undefined) this.reportViolation(`key ${key}, read: ${problem}`);
    });
  }

  /** Returns, for each key, the versions that a snapshot taken now is required to contain. */
  durableWrites(takenMs: number): Map<string, DurableWrite> {
    const durableWrites = new Map<string, DurableWrite>();
    for (const [key, { durability }] of this.#keys) {
      const expected = durability.durableWrite(takenMs);
      if (expected !== undefined) durableWrites.set(keyNameForIndex(key), expected);
    }
    return durableWrites;
  }

  /** Merges the node's record of the key into a simulated peer replica, which the checker uses to verify causality. */
  replicate(node: TorcNode, key: number): void {
    const record = node.keyspace.record(0, keyBytesForIndex(key), 0, keyBytesForIndex(key).length);
    if (record === undefined) return;
    const checks = this.#checks(key);
    checks.witness = checks.witness === undefined ? record : mergeRecords(checks.witness, record);
    for (const name of checks.history.closure(record.siblings.map(({ dot }) => formatDot(dot)))) {
      checks.witnessSeen.add(name);
    }
  }

  #observe(node: TorcNode, key: number): ObservedRecord | undefined {
    const bytes = keyBytesForIndex(key);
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
  #checkCount(node: TorcNode, shown: readonly (ObservedRecord | undefined)[], where: string): void {
    const values = shown.filter((one) => one?.isValue === true).length;
    const counted = node.figures().keysByDb.get(0);
    if (counted !== values)
      this.reportViolation(`${where} the value count is ${counted}, but reads return ${values} values`);
  }

  #checks(key: number): KeyChecks {
    let checks = this.#keys.get(key);
    if (checks === undefined) {
      checks = {
        durability: new KeyDurabilityChecker(),
        history: new CausalHistory(),
        witness: undefined,
        witnessSeen: new Set(),
      };
      this.#keys.set(key, checks);
    }
    return checks;
  }
}
