/** One HOTKEYS session: accumulates CPU time and bytes per key, and reports them with the fields of Redis 8.6. */
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import type { Clock, Timer } from '@torc/base/ports/clock';
import { SLOT_COUNT } from '@torc/base/position';
import { heaviestItems, HeavyHitters, type SampledKey } from '@torc/control/balancing/heat-meter';
import type { ReplyValue } from '@torc/wire/resp/reply-buffer';
import type { Call } from '../../call.ts';
import { parseHotKeyIfUserMayReadIt } from './sampled-keys.ts';

const SKETCH_KEYS = 1024;

export interface HotKeyTrackingOptions {
  readonly tracksCpu: boolean;
  readonly tracksNet: boolean;
  /** How many of the hottest keys to report, for each tracked metric (CPU time and network bytes). */
  readonly count: number;
  /** How long to track keys. 0 means until HOTKEYS STOP. */
  readonly durationSeconds: number;
  readonly sampleRatio: number;
  /** The slots to track, or `undefined` for all. */
  readonly slots: ReadonlySet<number> | undefined;
}

interface Reading {
  readonly atMs: number;
  readonly userMs: number;
  readonly systemMs: number;
  readonly netBytes: number;
}

class Cost {
  us = 0;
  bytes = 0;

  add(us: number, bytes: number): void {
    this.us += us;
    this.bytes += bytes;
  }
}

/** Server-wide totals, reported for comparison with the per-key values. */
interface ServerLoad {
  readonly traffic: { readonly inputBytes: number; readonly outputBytes: number };
  cpuSeconds(): { readonly user: number; readonly system: number };
}

export class HotKeyTracker {
  readonly #options: HotKeyTrackingOptions;
  readonly #clock: Clock;
  readonly #info: ServerLoad;
  readonly #byCpu = new HeavyHitters(SKETCH_KEYS);
  readonly #byNet = new HeavyHitters(SKETCH_KEYS);
  readonly #costs = { all: new Cost(), selected: new Cost(), sampled: new Cost() };
  readonly #beganWallMs: number;
  readonly #began: Reading;
  readonly #timer: Timer | undefined;
  #ended: Reading | undefined;

  constructor(options: HotKeyTrackingOptions, clock: Clock, info: ServerLoad) {
    this.#options = options;
    this.#clock = clock;
    this.#info = info;
    this.#beganWallMs = clock.wallMs();
    this.#began = this.#read();
    if (options.durationSeconds > 0) this.#timer = clock.setTimer(1000 * options.durationSeconds, () => this.stop());
  }

  get isActive(): boolean {
    return this.#ended === undefined;
  }

  /** Divides a command's cost evenly among its keys. `draw` is a random number in [0, 1). */
  add(keys: readonly SampledKey[], tookUs: number, bytes: number, draw: number): void {
    if (!this.isActive) return;
    const { sampleRatio, slots, tracksCpu, tracksNet } = this.#options;
    this.#costs.all.add(tookUs, bytes);
    const [usEach, bytesEach] = [tookUs / keys.length, bytes / keys.length];
    for (const { slot, name } of keys) {
      if (slots?.has(slot) === false) continue;
      this.#costs.selected.add(usEach, bytesEach);
      if (draw * sampleRatio >= 1) continue;
      this.#costs.sampled.add(usEach, bytesEach);
      if (name !== undefined && tracksCpu) this.#byCpu.add(name, usEach);
      if (name !== undefined && tracksNet) this.#byNet.add(name, bytesEach);
    }
  }

  stop(): void {
    this.#ended ??= this.#read();
    this.#timer?.cancel();
  }

  /** Builds the reply of HOTKEYS GET. It includes only keys that the calling user may read. */
  report(call: Call): ReplyValue {
    const { sampleRatio, slots, tracksCpu, tracksNet } = this.#options;
    const { all, selected, sampled } = this.#costs;
    const [began, ended] = [this.#began, this.#ended ?? this.#read()];
    const [hasSlots, isSampled] = [slots !== undefined, slots !== undefined && sampleRatio > 1];
    const only = (isShown: boolean, value: number): number | undefined => (isShown ? Math.round(value) : undefined);
    return {
      'tracking-active': Number(this.isActive),
      'sample-ratio': sampleRatio,
      'selected-slots': slots === undefined ? [[0, SLOT_COUNT - 1]] : rangesOf(slots),
      'sampled-commands-selected-slots-us': only(isSampled, sampled.us),
      'all-commands-selected-slots-us': only(hasSlots, selected.us),
      'all-commands-all-slots-us': Math.round(all.us),
      'net-bytes-sampled-commands-selected-slots': only(isSampled, sampled.bytes),
      'net-bytes-all-commands-selected-slots': only(hasSlots, selected.bytes),
      'net-bytes-all-commands-all-slots': all.bytes,
      'collection-start-time-unix-ms': Math.round(this.#beganWallMs),
      'collection-duration-ms': Math.round(ended.atMs - began.atMs),
      'total-cpu-time-user-ms': only(tracksCpu, ended.userMs - began.userMs),
      'total-cpu-time-sys-ms': only(tracksCpu, ended.systemMs - began.systemMs),
      // Clamped to 0, because CONFIG RESETSTAT may have reset the byte counter since tracking began.
      'total-net-bytes': only(tracksNet, Math.max(0, ended.netBytes - began.netBytes)),
      'by-cpu-time-us': tracksCpu ? this.#list(this.#byCpu, call) : undefined,
      'by-net-bytes': tracksNet ? this.#list(this.#byNet, call) : undefined,
    };
  }

  /**
   * Builds a list of the hottest keys and their totals for the HOTKEYS reply. The reply has no database field, so keys
   * with the same name in different databases are merged.
   */
  #list(sketch: HeavyHitters, call: Call): ReplyValue[] {
    const shown = [...sketch].flatMap(({ item, weight }) => {
      const key = parseHotKeyIfUserMayReadIt(item, call)?.key;
      return key === undefined ? [] : [{ item: latin1Text(key), weight }];
    });
    const top = heaviestItems(shown, this.#options.count);
    return top.flatMap(({ item, weight }) => [latin1Bytes(item), Math.round(weight)]);
  }

  #read(): Reading {
    const { user, system } = this.#info.cpuSeconds();
    const { inputBytes, outputBytes } = this.#info.traffic;
    const atMs = this.#clock.monotonicMs();
    return { atMs, userMs: 1000 * user, systemMs: 1000 * system, netBytes: inputBytes + outputBytes };
  }
}

/** Formats a single slot as `[slot]`, and consecutive slots as `[first, last]`. */
function rangesOf(slots: ReadonlySet<number>): number[][] {
  const ranges: number[][] = [];
  for (const slot of [...slots].sort((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last?.at(-1) === slot - 1) last[1] = slot;
    else ranges.push([slot]);
  }
  return ranges;
}
