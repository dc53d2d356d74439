/**
 * The commands that clients have sent to one node in the last five to ten seconds, from samples: how many, for which
 * slots and keys, and how long they waited. Heat is kept by slot, which stays right when partitions double.
 */
import { SLOT_COUNT } from '@torc/base/position';
import { heaviest, HeavyHitters } from '@torc/cluster/heat/heavy-hitters';

export { heaviest, HeavyHitters };

/** Published in `docs/operating/limits.md`. */
const WINDOW_MS = 5000;
const SKETCH_KEYS = 512;
const MOST_WAITS = 4096;

/** A percentile of fewer waits would be the slowest one. */
const LEAST_WAITS = 100;

/** `copy`: a read that any replica may answer. */
export type Access = 'write' | 'read' | 'copy';

export interface SampledKey {
  readonly db: number;
  readonly slot: number;
  /** The database and the key as one text. Undefined: the key is too long to be kept. */
  readonly name: string | undefined;
  readonly access: Access;
}

/** In accesses a second. */
export type Heat = Record<Access, number>;

export interface SlotHeat extends Heat {
  readonly db: number;
  readonly slot: number;
}

class Window {
  commands = 0;
  readonly slots = new Map<number, Heat>();
  readonly keys = new HeavyHitters(SKETCH_KEYS);
  /** The latest ones. */
  readonly waitsMs: number[] = [];
  waits = 0;
}

export class HeatMeter {
  #last: Window | undefined;
  #open = new Window();
  #openedMs: number;

  constructor(nowMs: number) {
    this.#openedMs = nowMs;
  }

  /** The sample stands for so many commands, and each of its keys for so many accesses. */
  add(keys: readonly SampledKey[], commands: number, accesses: number, nowMs: number): void {
    this.#roll(nowMs);
    const window = this.#open;
    window.commands += commands;
    for (const { db, slot, name, access } of keys) {
      let heat = window.slots.get(db * SLOT_COUNT + slot);
      if (heat === undefined) window.slots.set(db * SLOT_COUNT + slot, (heat = { write: 0, read: 0, copy: 0 }));
      heat[access] += accesses;
      if (name !== undefined) window.keys.add(name, accesses);
    }
  }

  /** The reply of a sampled command was ready after so long. */
  waited(waitMs: number, nowMs: number): void {
    this.#roll(nowMs);
    this.#open.waitsMs[this.#open.waits % MOST_WAITS] = waitMs;
    this.#open.waits += 1;
  }

  commandsPerSecond(nowMs: number): number {
    const { windows, seconds } = this.#span(nowMs);
    return windows.reduce((sum, { commands }) => sum + commands, 0) / seconds;
  }

  /** 0: there are too few samples. */
  p99Ms(nowMs: number): number {
    const waitsMs = Float64Array.from(this.#span(nowMs).windows.flatMap((window) => window.waitsMs)).sort();
    return waitsMs.length < LEAST_WAITS ? 0 : (waitsMs[Math.ceil(waitsMs.length * 0.99) - 1] as number);
  }

  /** A slot may come twice; its heat is then the sum. */
  *slots(nowMs: number): Generator<SlotHeat> {
    const { windows, seconds } = this.#span(nowMs);
    for (const window of windows) {
      for (const [place, { write, read, copy }] of window.slots) {
        const [db, slot] = [Math.floor(place / SLOT_COUNT), place % SLOT_COUNT];
        yield { db, slot, write: write / seconds, read: read / seconds, copy: copy / seconds };
      }
    }
  }

  /** The hottest first. */
  keys(nowMs: number): { readonly name: string; readonly perSecond: number }[] {
    const { windows, seconds } = this.#span(nowMs);
    const hitters = windows.flatMap(({ keys }) => [...keys]);
    return heaviest(hitters, SKETCH_KEYS).map(({ item, weight }) => ({ name: item, perSecond: weight / seconds }));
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
