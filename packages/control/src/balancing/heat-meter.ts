/**
 * Estimates a node's client load over the last five to ten seconds, from a sample of its commands. It measures the
 * command rate, the latency, and the access rates (*heat*) of slots and of frequently used keys. Access rates are kept
 * per slot, not per partition, so that they stay valid when partitions split.
 *
 * This file allocates as few objects as possible. Measurements are kept for long enough to reach V8's old generation,
 * where many objects would cause full garbage collections. Slots are therefore counted in typed arrays. Also, once the
 * table of hot keys is full, a new key enters it only if the key's slot has been sampled before.
 */
import { SLOT_COUNT } from '@torc/base/position';
import { heaviestItems, HeavyHitters } from '@torc/cluster/heat/heavy-hitters';
import type { RouterApi } from '@torc/ring/request';

export { heaviestItems, HeavyHitters };

const WINDOW_MS = 5000;
const SKETCH_KEYS = 512;
const MAX_WAITS = 4096;
const MAX_DATABASES = 64;

/** Minimum number of latency samples. With fewer, the p99 would just be the maximum. */
const MIN_WAITS = 100;

/** `copy` is a read that any replica may serve, even a follower. */
export type AccessKind = 'write' | 'read' | 'copy';

const COLUMNS: Readonly<Record<AccessKind, number>> = { write: 0, read: 1, copy: 2 };
const ROW = 3;

export interface SampledKey {
  readonly db: number;
  readonly slot: number;
  /** The database and the key as one string, or `undefined` if the key is too long to track. */
  readonly name: string | undefined;
  readonly access: AccessKind;
}

/** Accesses per second, by kind. */
export type AccessesPerSecondByKind = Record<AccessKind, number>;

export interface SlotHeat extends AccessesPerSecondByKind {
  readonly db: number;
  readonly slot: number;
}

class Window {
  commands = 0;
  /** One array per database, with a row of access counts for each slot. */
  readonly slots = new Map<number, Float32Array>();
  /** The access count of each database. */
  readonly databases = new Map<number, number>();
  readonly keys = new HeavyHitters(SKETCH_KEYS);
  /** A ring buffer of the latest latencies. */
  readonly waitsMs = new Float64Array(MAX_WAITS);
  waits = 0;

  add({ db, slot, name, access }: SampledKey, accesses: number): void {
    let rows = this.slots.get(db);
    if (rows === undefined && this.slots.size >= MAX_DATABASES) return;
    if (rows === undefined) this.slots.set(db, (rows = new Float32Array(ROW * SLOT_COUNT)));
    if (name !== undefined && (this.keys.size < SKETCH_KEYS || hasHeat(rows, slot))) this.keys.add(name, accesses);
    this.databases.set(db, (this.databases.get(db) ?? 0) + accesses);
    const at = ROW * slot + COLUMNS[access];
    rows[at] = (rows[at] as number) + accesses;
  }
}

function hasHeat(rows: Float32Array, slot: number): boolean {
  return rows[ROW * slot] !== 0 || rows[ROW * slot + 1] !== 0 || rows[ROW * slot + 2] !== 0;
}

export class HeatMeter {
  #last: Window | undefined;
  #open = new Window();
  #openedMs: number;

  constructor(nowMs: number) {
    this.#openedMs = nowMs;
  }

  /**
   * Records one sampled command with its keys. The sample is scaled up: it adds `commands` to the command count, and
   * `accesses` to the access count of each key.
   */
  add(keys: readonly SampledKey[], commands: number, accesses: number, nowMs: number): void {
    this.#roll(nowMs);
    this.#open.commands += commands;
    for (const key of keys) this.#open.add(key, accesses);
  }

  /** Records the latency of a sampled command. */
  addLatency(waitMs: number, nowMs: number): void {
    this.#roll(nowMs);
    this.#open.waitsMs[this.#open.waits % MAX_WAITS] = waitMs;
    this.#open.waits += 1;
  }

  commandsPerSecond(nowMs: number): number {
    const { windows, seconds } = this.#span(nowMs);
    return windows.reduce((sum, { commands }) => sum + commands, 0) / seconds;
  }

  /** Returns 0 if there are too few samples. */
  p99Ms(nowMs: number): number {
    const kept = this.#span(nowMs).windows.flatMap((window) => Array.from(window.waitsMs.subarray(0, window.waits)));
    const waitsMs = Float64Array.from(kept).sort();
    return waitsMs.length < MIN_WAITS ? 0 : (waitsMs[Math.ceil(waitsMs.length * 0.99) - 1] as number);
  }

  /**
   * Yields the access rate of each slot. A slot may be yielded twice, once per measurement window; its rate is then the
   * sum of both.
   */
  *slots(nowMs: number): Generator<SlotHeat> {
    const { windows, seconds } = this.#span(nowMs);
    for (const [db, rows] of windows.flatMap(({ slots }) => [...slots])) {
      const rate = (slot: number, access: AccessKind): number =>
        (rows[ROW * slot + COLUMNS[access]] as number) / seconds;
      for (let slot = 0; slot < SLOT_COUNT; slot += 1) {
        if (hasHeat(rows, slot))
          yield { db, slot, write: rate(slot, 'write'), read: rate(slot, 'read'), copy: rate(slot, 'copy') };
      }
    }
  }

  /** The access rate of each database. */
  databases(nowMs: number): Map<number, number> {
    const { windows, seconds } = this.#span(nowMs);
    const rates = new Map<number, number>();
    for (const [db, accesses] of windows.flatMap(({ databases }) => [...databases])) {
      rates.set(db, (rates.get(db) ?? 0) + accesses / seconds);
    }
    return rates;
  }

  /** The most frequently accessed keys, in descending order of access rate. */
  keys(nowMs: number): { readonly name: string; readonly perSecond: number }[] {
    const { windows, seconds } = this.#span(nowMs);
    const hitters = windows.flatMap(({ keys }) => [...keys]);
    return heaviestItems(hitters, SKETCH_KEYS).map(({ item, weight }) => ({ name: item, perSecond: weight / seconds }));
  }

  #span(nowMs: number): { readonly windows: readonly Window[]; readonly seconds: number } {
    this.#roll(nowMs);
    const openMs = nowMs - this.#openedMs;
    if (this.#last === undefined) return { windows: [this.#open], seconds: Math.max(1, openMs / 1000) };
    return { windows: [this.#last, this.#open], seconds: (WINDOW_MS + openMs) / 1000 };
  }

  #roll(nowMs: number): void {
    const ended = Math.floor((nowMs - this.#openedMs) / WINDOW_MS);
    if (ended < 1) return;
    this.#last = ended === 1 ? this.#open : new Window();
    this.#open = new Window();
    this.#openedMs += ended * WINDOW_MS;
  }
}

interface PartitionHeat extends AccessesPerSecondByKind {
  readonly partition: number;
}

/** Sums the slots' access rates by partition, and sorts the busiest partition first. */
export function partitionHeat(slots: Iterable<SlotHeat>, leaders: Pick<RouterApi, 'partitionAt'>): PartitionHeat[] {
  const sums = new Map<number, PartitionHeat>();
  for (const { db, slot, write, read, copy } of slots) {
    const partition = leaders.partitionAt(db, slot * (2 ** 32 / SLOT_COUNT));
    if (partition === undefined) continue;
    const sum = sums.getOrInsertComputed(partition, () => ({ partition, write: 0, read: 0, copy: 0 }));
    sum.write += write;
    sum.read += read;
    sum.copy += copy;
  }
  const total = ({ write, read, copy }: AccessesPerSecondByKind): number => write + read + copy;
  return [...sums.values()].sort((a, b) => total(b) - total(a) || a.partition - b.partition);
}
