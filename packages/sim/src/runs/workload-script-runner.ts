/** Executes the steps of a script on a running node. */
import { asciiBytes } from '@torc/base/bytes';
import { Refusal } from '@torc/base/errors';
import { CONDITIONAL_WRITE_SKIP, CONDITIONAL_WRITE_APPLY, type ConditionalWrite } from '@torc/node/store/keyspace';
import type { TorcNode } from '@torc/node/node';
import { ValueVersionToWrite, KeyReadResultView } from '@torc/node/store/views';
import { SimulatedCrash } from '../crash.ts';
import type { SimDisk } from '../disk/disk.ts';
import type { SimRandom } from '../random.ts';
import type { Scheduler } from '../scheduler.ts';
import { retryAfterDiskRead, type RunUntilPromiseSettles } from './retry-after-disk-read.ts';
import { keyBytesForIndex, type NodeDurabilityAndCausalityChecker } from './node-checker.ts';
import { SnapshotScanChecker } from './snapshot-scan.ts';
import { keysOfWriteBurst, type WorkloadScriptStep } from './workload-script.ts';

export class WorkloadScriptRunner {
  readonly #node: TorcNode;
  readonly #disk: SimDisk;
  readonly #scheduler: Scheduler;
  readonly #checker: NodeDurabilityAndCausalityChecker;
  readonly #random: SimRandom;
  readonly #view = new KeyReadResultView();
  #flushes: Promise<unknown> = Promise.resolve();
  /** The snapshot scan in progress, which stays open across steps. */
  #scan: SnapshotScanChecker | undefined;

  constructor(
    node: TorcNode,
    disk: SimDisk,
    scheduler: Scheduler,
    checker: NodeDurabilityAndCausalityChecker,
    random: SimRandom,
  ) {
    this.#node = node;
    this.#disk = disk;
    this.#scheduler = scheduler;
    this.#checker = checker;
    this.#random = random;
  }

  async run(step: WorkloadScriptStep, settle: RunUntilPromiseSettles): Promise<void> {
    try {
      await this.#perform(step, settle);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
    }
    // If the simulated disk crashed during a background job, the step above did not see the exception. Throw it here.
    if (this.#disk.crashed !== undefined) throw this.#disk.crashed;
  }

  async #perform(step: WorkloadScriptStep, settle: RunUntilPromiseSettles): Promise<void> {
    switch (step.kind) {
      case 'write':
        return this.#write(step.key, this.#value(step.valueBytes), step.ttlMs, settle);
      case 'delete':
        return this.#write(step.key, undefined, 0, settle);
      case 'burst':
        for (const key of keysOfWriteBurst(step.key, step.writes)) {
          await this.#write(key, this.#value(step.valueBytes), 0, settle);
        }
        return undefined;
      case 'update':
        return this.#update(step.key, step.wanted, this.#value(step.valueBytes), settle);
      case 'read':
        return this.#checker.read(this.#node, step.key, settle);
      case 'ship':
        return retryAfterDiskRead(this.#node, [keyBytesForIndex(step.key)], settle, () =>
          this.#checker.replicate(this.#node, step.key),
        );
      case 'pass':
        return this.#scheduler.runFor(step.ms);
      case 'jump':
        return this.#disk.clock.jumpWall(step.ms);
      case 'flush':
        await settle(this.#node.flush());
        return this.#checker.count(this.#node, settle);
      case 'flush-aside':
        this.#flushes = Promise.all([this.#flushes, this.#node.flush()]).catch(ignoreCrash);
        return undefined;
      case 'compact':
        await settle(this.#node.engine.compact());
        return this.#checker.count(this.#node, settle);
      case 'walk':
        return this.#continueScan(step.entries, settle);
      case 'full':
        this.#disk.capacityBytes = this.#disk.usedBytes() + this.#random.below(1500);
        return undefined;
      case 'room':
        this.#disk.capacityBytes = Number.POSITIVE_INFINITY;
        return undefined;
      case 'fail-sync':
        return this.#disk.faults.failSync(
          1 + this.#random.below(3),
          this.#random.pick(['dirty', 'forgotten', 'dropped']),
        );
      case 'restart':
        return undefined;
    }
  }

  /** Waits for background flushes and completes any snapshot scan in progress, so that the node can be closed. */
  async finish(settle: RunUntilPromiseSettles): Promise<void> {
    await settle(this.#flushes);
    await this.#finishScan(settle);
  }

  async #finishScan(settle: RunUntilPromiseSettles): Promise<void> {
    const walk = this.#scan;
    this.#scan = undefined;
    for (const problem of (await walk?.finish(settle)) ?? []) this.#checker.reportViolation(problem);
  }

  /** Starts a snapshot scan that stays open across steps, or finishes the open one. */
  async #continueScan(entries: number, settle: RunUntilPromiseSettles): Promise<void> {
    if (this.#scan !== undefined) return this.#finishScan(settle);
    this.#scan = new SnapshotScanChecker(this.#node, (takenMs) => this.#checker.durableWrites(takenMs));
    await this.#scan.advance(entries, settle);
  }

  /** Returns a value that no other write uses, so that the checker can tell which write a read returned. */
  #value(bytes: number): string {
    return `${this.#checker.writes}:${'x'.repeat(bytes)}`;
  }

  #write(key: number, value: string | undefined, ttlMs: number, settle: RunUntilPromiseSettles): Promise<void> {
    const keys = [keyBytesForIndex(key)];
    return retryAfterDiskRead(this.#node, keys, settle, () => this.#writeNow(key, value, ttlMs));
  }

  #writeNow(key: number, value: string | undefined, ttlMs: number): void {
    const node = this.#node;
    const bytes = keyBytesForIndex(key);
    const next = new ValueVersionToWrite();
    const expiresAtMs = ttlMs === 0 ? 0 : node.wallMs() + ttlMs;
    if (value === undefined) next.deletion();
    else next.value(asciiBytes(value), 0, value.length, expiresAtMs);
    node.keyspace.prepare();
    const before = node.keyspace.record(0, bytes, 0, bytes.length);
    node.keyspace.write(0, bytes, 0, bytes.length, next);
    const stamp = node.keyspace.lastStamp;
    this.#checker.wrote(key, { stamp, value, expiresAtMs, batch: node.engine.openBatch }, node.identity.actor, before);
    this.#maybeShipEarly(key);
  }

  #update(key: number, wanted: 'absent' | 'present', value: string, settle: RunUntilPromiseSettles): Promise<void> {
    return retryAfterDiskRead(this.#node, [keyBytesForIndex(key)], settle, () => this.#updateNow(key, wanted, value));
  }

  #updateNow(key: number, wanted: 'absent' | 'present', value: string): void {
    const node = this.#node;
    const bytes = keyBytesForIndex(key);
    const change: ConditionalWrite = {
      decide(current, next): typeof CONDITIONAL_WRITE_SKIP | typeof CONDITIONAL_WRITE_APPLY {
        if (current.live !== (wanted === 'present')) return CONDITIONAL_WRITE_SKIP;
        next.value(asciiBytes(value), 0, value.length, 0);
        return CONDITIONAL_WRITE_APPLY;
      },
    };
    node.keyspace.prepare();
    const before = node.keyspace.record(0, bytes, 0, bytes.length);
    if (!node.keyspace.update(0, bytes, 0, bytes.length, change, this.#view)) return;
    const stamp = node.keyspace.record(0, bytes, 0, bytes.length)?.siblings[0]?.dot.stamp ?? 0;
    const attempt = { stamp, value, expiresAtMs: 0, batch: node.engine.openBatch };
    this.#checker.wrote(key, attempt, node.identity.actor, before);
  }

  /**
   * Sometimes sends the key's record to the simulated peer before it is durable on this node. The peer then keeps the
   * record even if this node loses it in a crash.
   */
  #maybeShipEarly(key: number): void {
    if (this.#random.chance(0.2)) this.#checker.replicate(this.#node, key);
  }
}

/**
 * Rethrows any error except a simulated `SimulatedCrash`. A crash can be ignored here, because `run` checks for one
 * after each step and throws it then.
 */
function ignoreCrash(error: unknown): void {
  if (!(error instanceof SimulatedCrash)) throw error;
}
