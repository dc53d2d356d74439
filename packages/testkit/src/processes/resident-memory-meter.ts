/** Measures the current and peak resident memory of another local process, using `/proc`. */
import { readFileSync, writeFileSync } from 'node:fs';

const KIB = 1024;

export class ResidentMemoryMeter {
  readonly #pid: number;
  readonly #baseBytes: number;

  /**
   * Records the current resident memory of process `pid` as the baseline, and resets the kernel's record of its peak
   * resident memory.
   */
  constructor(pid: number) {
    this.#pid = pid;
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
    this.#baseBytes = this.#field('VmRSS');
  }

  /** The growth of the process's resident memory since this object was created. */
  get grownBytes(): number {
    return this.#field('VmRSS') - this.#baseBytes;
  }

  get peakBytes(): number {
    return this.#field('VmHWM');
  }

  get peakGrownBytes(): number {
    return this.peakBytes - this.#baseBytes;
  }

  #field(name: 'VmRSS' | 'VmHWM'): number {
    const status = readFileSync(`/proc/${this.#pid}/status`, 'latin1');
    const found = new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(status);
    if (found === null) throw new Error(`/proc/${this.#pid}/status has no ${name}`);
    return Number(found[1]) * KIB;
  }
}
