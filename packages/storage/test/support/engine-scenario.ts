/**
 * Runs a seeded random scenario on one engine: writes, flushes, checkpoints, full disks, slow and failed syncs, and
 * crashes. Crashes happen at any time, also during startup and on full disks. A ledger tracks every state that the
 * engine may be in, and these invariants are checked:
 *
 * 1. While the engine runs, reads see every write that was not refused. A result that waits for no batch is durable.
 * 2. After a crash, the engine is in exactly the last durable state or one of the later states.
 * 3. Every waiting caller is notified, and every promise settles.
 */
import assert from 'node:assert/strict';
import { DiskError, Refusal } from '@torc/base/errors';
import { SimulatedCrash } from '@torc/sim/crash';
import { SYNC_FAILURE_MODES } from '@torc/sim/disk/faults';
import { UNSYNCED_DATA_LOSS_MODES, type UnsyncedDataLossMode } from '@torc/sim/disk/loss';
import { SimRandom } from '@torc/sim/random';
import type { BatchOutcomeListener } from '../../src/commit-log/commit-log.ts';
import type { Engine } from '../../src/engine.ts';
import type { EngineOptions } from '../../src/options.ts';
import { RecordView } from '../../src/read/record-view.ts';
import { keyOf, put, recordOf, TEST_ENGINE_OPTIONS, readValue, World } from './world.ts';

type Values = ReadonlyMap<string, string | undefined>;
type Stop = 'process' | UnsyncedDataLossMode;

/** The values of all keys after a batch has been applied. */
interface State {
  readonly batch: number;
  readonly values: Values;
}

const KEYS: readonly string[] = Array.from({ length: 25 }, (_, n) => `k${n}`);
const NOTHING: State = { batch: 0, values: new Map() };

/** Tracks the last durable state, every later state, and the writes of the open batch. */
class Ledger implements BatchOutcomeListener {
  hasStopped = false;
  #states: State[] = [NOTHING];
  #open = new Map<string, string | undefined>();
  #openBatch = 0;

  constructor(durable: State) {
    this.#states = [durable];
  }

  get durableValues(): Values {
    return (this.#states[0] as State).values;
  }

  get values(): Values {
    return new Map([...(this.#states.at(-1) as State).values, ...this.#open]);
  }

  /** The states that a crash could leave now. */
  get possible(): readonly Values[] {
    return [...this.#states.map(({ values }) => values), this.values];
  }

  wrote(batch: number, key: string, value: string | undefined): void {
    this.#seal(batch);
    this.#openBatch = batch;
    this.#open.set(key, value);
  }

  durable(batch: number): void {
    this.#seal(batch + 1);
    this.#states = this.#states.slice(this.#states.findLastIndex((state) => state.batch <= batch));
  }

  refused(batch: number): void {
    this.#seal(batch);
    this.#open.clear();
  }

  stopped(): void {
    this.hasStopped = true;
  }

  /** Ends the ledger's open batch and records its state, if the engine has moved on to a later batch. */
  #seal(openBatch: number): void {
    if (this.#open.size === 0 || this.#openBatch >= openBatch) return;
    this.#states.push({ batch: this.#openBatch, values: this.values });
    this.#open = new Map();
  }
}

export class EngineScenario {
  readonly reached: ReadonlyMap<string, number>;
  readonly #seed: number;
  readonly #random: SimRandom;
  readonly #world: World;
  readonly #options: EngineOptions;
  readonly #view = new RecordView();
  #ledger = new Ledger(NOTHING);
  #engine!: Engine;
  #stamp = 0;
  /** The numbers of asynchronous calls started and completed since the engine last started. */
  #calls = { begun: 0, ended: 0 };

  /** With a nonzero `syncEveryMs`, no power failures are simulated, because that setting allows them to lose writes. */
  constructor(seed: number, syncEveryMs: number) {
    this.#seed = seed;
    this.#random = new SimRandom(`story ${seed}`);
    const below = (n: number): number => this.#random.below(n);
    this.#options = {
      ...TEST_ENGINE_OPTIONS,
      syncEveryMs,
      reserveBytes: 2000,
      aheadBytes: 512,
      segmentBytes: 2000 + below(3000),
      memtableBytes: 4000 + below(20_000),
      logBytes: 6000 + below(20_000),
      tierRuns: 2 + below(3),
    };
    this.#world = new World({
      seed,
      cruelty: below(3) === 0 ? 1 : 0,
      faults: {
        laterMs: [0, below(2) === 0 ? 0.2 : 8],
        shortWrites: below(3) === 0 ? 0.2 : 0,
        nowMs: below(2) === 0 ? 0 : below(8),
      },
    });
    this.reached = this.#world.probe.counts;
  }

  async run(steps: number): Promise<void> {
    this.#engine = await this.#world.open(this.#options, this.#ledger);
    for (let step = 0; step < steps; step += 1) {
      await this.#step(step);
      if (this.#random.below(5) === 0) this.#check(`at step ${step}`);
      if (this.#ledger.hasStopped) await this.#crash(this.#anyStop());
    }
    await this.#end();
  }

  async #step(step: number): Promise<void> {
    const { scheduler, disk } = this.#world;
    const engine = this.#engine;
    const what = this.#random.below(100);
    if (what < 70) for (let n = this.#random.below(5); n >= 0; n -= 1) this.#write();
    if (what < 80) return scheduler.runFor(this.#random.below(4));
    if (what < 84) engine.commitNow();
    else if (what < 86) this.#follow(engine.flush());
    else if (what === 86) await scheduler.settle(engine.flush());
    else if (what === 87) disk.capacityBytes = disk.usedBytes() + this.#random.below(4000);
    else if (what < 90) await this.#makeRoom();
    else if (what === 90 && this.#options.syncEveryMs === 0)
      disk.faults.failSync(1 + this.#random.below(6), this.#random.pick(SYNC_FAILURE_MODES));
    else if (what === 91) await this.#crash(this.#anyStop());
    else if (what === 92) this.#follow(engine.checkpoint(`c${step}`));
    else if (what < 96) this.#follow(new Promise((resolve) => engine.setStatesLater([[9, step]], resolve)));
    else await scheduler.runFor(this.#random.below(30));
  }

  async #makeRoom(): Promise<void> {
    this.#world.disk.capacityBytes = Number.POSITIVE_INFINITY;
    if (this.#random.below(2) === 0) await this.#world.scheduler.runFor(2500);
  }

  #write(): void {
    const key = this.#random.pick(KEYS);
    this.#stamp += 1;
    const length = this.#random.below(6) === 0 ? 20 + this.#random.below(300) : 40;
    const value = this.#random.below(10) === 0 ? undefined : `${this.#stamp}`.padEnd(length, '.');
    try {
      put(this.#engine, keyOf(key), recordOf(this.#stamp, value));
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return;
    }
    this.#ledger.wrote(this.#engine.openBatch, key, value);
  }

  #follow(call: Promise<unknown>): void {
    const calls = this.#calls;
    calls.begun += 1;
    const ended = (): void => {
      calls.ended += 1;
    };
    call.then(ended, (error: unknown) => {
      // The call was interrupted by a crash, so it is not expected to complete.
      if (error instanceof SimulatedCrash) return;
      if (!(error instanceof DiskError || error instanceof Refusal)) throw error;
      ended();
    });
  }

  #check(when: string): void {
    const { values, durableValues, hasStopped } = this.#ledger;
    const engine = this.#engine;
    for (const key of KEYS) {
      const where = `${key} ${when}, seed ${this.#seed}`;
      const shown = readValue(engine, key);
      engine.withLoaded(() => engine.read(keyOf(key), this.#view));
      if (!hasStopped) assert.equal(shown, values.get(key), where);
      if (this.#view.pendingBatch === 0) assert.equal(shown, durableValues.get(key), `${where}: shown as durable`);
    }
  }

  #anyStop(): Stop {
    return this.#options.syncEveryMs > 0
      ? 'process'
      : this.#random.pick<Stop>(['process', ...UNSYNCED_DATA_LOSS_MODES]);
  }

  #restart(how: Stop): void {
    const { rates } = this.#world.disk.faults;
    if (how === 'process') this.#world.restartProcess();
    else this.#world.restart(how, `${this.#random.below(1000)}`);
    this.#world.disk.faults.set(rates);
  }

  /** Stops the engine as `how` says, and reopens it. In between, some starts may crash or find a full disk. */
  async #crash(how: Stop): Promise<void> {
    const { possible } = this.#ledger;
    this.#restart(how);
    for (let tries = 0; tries < 3 && this.#random.below(3) === 0; tries += 1) await this.#startAndCrash();
    if (this.#random.below(4) === 0) await this.#startOnFullDisk();
    this.#world.disk.capacityBytes = Number.POSITIVE_INFINITY;
    this.#calls = { begun: 0, ended: 0 };
    const told: BatchOutcomeListener[] = [];
    const tell = (how: (ledger: BatchOutcomeListener) => void): void => told.forEach(how);
    this.#engine = await this.#world.open(this.#options, {
      durable: (batch) => tell((ledger) => ledger.durable(batch)),
      refused: (batch) => tell((ledger) => ledger.refused(batch)),
      stopped: (error) => tell((ledger) => ledger.stopped(error)),
    });
    const found = new Map(KEYS.map((key) => [key, readValue(this.#engine, key)]));
    const isPossible = possible.some((values) => KEYS.every((key) => values.get(key) === found.get(key)));
    const strange = KEYS.filter((key) => !possible.some((values) => values.get(key) === found.get(key)));
    assert.ok(isPossible, `a state that never was, after ${how}, seed ${this.#seed}: ${strange.join(' ')}`);
    this.#ledger = new Ledger({ batch: this.#engine.durableBatch, values: found });
    told.push(this.#ledger);
  }

  async #startAndCrash(): Promise<void> {
    const { disk, scheduler } = this.#world;
    const moment = this.#random.pick(['before', 'during', 'after'] as const);
    disk.armCrash({ operation: disk.operations + 1 + this.#random.below(25), moment });
    await scheduler.settle(disk.alive(this.#world.opening(this.#options))).catch((error: unknown) => {
      if (!(error instanceof SimulatedCrash || isFull(error))) throw error;
    });
    this.#restart(this.#options.syncEveryMs > 0 ? 'process' : this.#random.pick(UNSYNCED_DATA_LOSS_MODES));
  }

  /** Starts the engine on a full disk, and stops it again. The start must succeed or fail with a disk-full error. */
  async #startOnFullDisk(): Promise<void> {
    const { disk, scheduler } = this.#world;
    disk.capacityBytes = disk.usedBytes() + (this.#random.below(2) === 0 ? 0 : this.#random.below(5000));
    await scheduler.settle(this.#world.opening(this.#options)).catch((error: unknown) => {
      if (!isFull(error)) throw error;
    });
    if (this.#random.below(2) === 0) await scheduler.runFor(this.#random.below(1500));
    this.#restart(this.#anyStop());
  }

  /** Closes the engine cleanly while a write, a checkpoint and a flush are in progress, sometimes on a full disk. */
  async #end(): Promise<void> {
    const { disk, scheduler } = this.#world;
    if (this.#random.below(2) === 0) disk.capacityBytes = disk.usedBytes() + this.#random.below(3000);
    this.#write();
    this.#follow(this.#engine.checkpoint('last'));
    this.#follow(this.#engine.flush());
    await scheduler.runFor(this.#random.below(30));
    await scheduler.settle(this.#engine.close());
    await scheduler.runFor(5000);
    assert.equal(this.#calls.ended, this.#calls.begun, `calls that are never answered, seed ${this.#seed}`);
  }
}

function isFull(error: unknown): boolean {
  return error instanceof DiskError && error.code === 'full';
}
