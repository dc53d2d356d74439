/** Resident memory of another process of this machine, from `/proc`: also what it had between two looks. */
import { readFileSync, writeFileSync } from 'node:fs';

const KIB = 1024;

export class Resident {
  readonly #pid: number;
  readonly #baseBytes: number;

  /** From now on growth is counted, and the peak begins anew. */
  constructor(pid: number) {
    this.#pid = pid;
    writeFileSync(`/proc/${pid}/clear_refs`, '5');
    this.#baseBytes = this.#field('VmRSS');
  }

  /** How far above the beginning it is, and was at the most. */
  get grownBytes(): number {
    return this.#field('VmRSS') - this.#baseBytes;
  }

  get peakGrownBytes(): number {
    return this.#field('VmHWM') - this.#baseBytes;
  }

  #field(name: 'VmRSS' | 'VmHWM'): number {
    const status = readFileSync(`/proc/${this.#pid}/status`, 'latin1');
    const found = new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(status);
    if (found === null) throw new Error(`/proc/${this.#pid}/status has no ${name}`);
    return Number(found[1]) * KIB;
  }
}
