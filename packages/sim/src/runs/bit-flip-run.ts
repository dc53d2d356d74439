/**
 * Tests the detection of corruption. Builds a small data directory with tables, manifest and log, then flips a bit in
 * each of its bytes, one at a time. Opening the directory and reading from it must give the right value or an error. A
 * wrong value, or an acknowledged write that is silently missing, is a violation.
 *
 * Every flip must also be detected: at startup, by a read or by the checksum scrubber. Undetected damage means a gap in
 * the checksums, even if it is harmless today.
 *
 * The node that writes the directory is either stopped cleanly or killed. After a clean stop, every write must be
 * present. After a kill, recovery may discard the newest log batch as a torn write, since no later log frame proves
 * that the batch was durable.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { PlantedBug } from '@torc/base/ports/probe';
import { SimDisk, type DiskImage } from '../disk/disk.ts';
import { SimRandom } from '../random.ts';
import { Scheduler } from '../scheduler.ts';
import { DataDirectoryFixture } from './data-directory-fixture.ts';

export interface BitFlipResult {
  readonly flips: number;
  /** Number of flips after which the directory failed to open. */
  readonly errors: number;
  /**
   * Number of injected bit flips that a read detected. The next field, `scrubbed`, counts the flips that only the
   * checksum scrubber detected.
   */
  readonly damagedReads: number;
  readonly scrubbed: number;
  /** Bytes tested, by kind of file: table, manifest or log. */
  readonly bytes: ReadonlyMap<string, number>;
  readonly reached: ReadonlyMap<string, number>;
  readonly violations: readonly string[];
}

export class BitFlipRun {
  readonly #random: SimRandom;
  readonly #directory: DataDirectoryFixture;
  #errors = 0;
  #damagedReads = 0;
  #scrubbed = 0;

  constructor(seed: number, clean: boolean, planted: readonly PlantedBug[] = []) {
    this.#random = new SimRandom(seed);
    this.#directory = new DataDirectoryFixture(this.#random, clean, planted);
  }

  /** Flips one bit in each byte of the directory in turn, and stops at the first violation. */
  async run(): Promise<BitFlipResult> {
    const image = await this.#directory.build();
    let flips = 0;
    const bytes = new Map<string, number>();
    for (const { path, sizeBytes } of new SimDisk(this.#directory.ports(), { image }).inspect()) {
      const kind = path.replace(/-\d+.*$/, '');
      bytes.set(kind, (bytes.get(kind) ?? 0) + sizeBytes);
      for (let offset = 0; offset < sizeBytes && this.#directory.violations.length === 0; offset += 1) {
        flips += 1;
        await this.#check(image, path, offset, this.#random.below(8));
      }
    }
    return {
      flips,
      errors: this.#errors,
      damagedReads: this.#damagedReads,
      scrubbed: this.#scrubbed,
      bytes,
      reached: this.#directory.reached,
      violations: this.#directory.violations,
    };
  }

  /** Flips one bit in a copy of the data directory, then opens the copy and checks every key. */
  async #check(image: DiskImage, path: string, offset: number, bit: number): Promise<void> {
    const scheduler = new Scheduler();
    const ports = this.#directory.ports(scheduler);
    const disk = new SimDisk(ports, { image });
    disk.flipBit(path, offset, bit);
    const flip = `${path} byte ${offset} bit ${bit} flipped`;
    try {
      const node = await scheduler.settle(this.#directory.open(disk, ports.clock));
      const damaged = this.#directory.compareAll(node, flip);
      const { manifest, scrubber } = node.engine.parts;
      const cut = node.engine.recovery.cutBytes + manifest.recovered.cutBytes;
      if (damaged > 0) this.#damagedReads += 1;
      else if (cut === 0) {
        const { damagedBlocks } = await scheduler.settle(scrubber.scrubAll());
        if (damagedBlocks > 0) this.#scrubbed += 1;
        else this.#directory.violations.push(`${flip}, and the damage was not detected`);
        // The scrub has marked a key range as damaged. Check that this has not changed the result of any read.
        this.#directory.compareAll(node, `${flip}, scrubbed`);
      }
    } catch (error) {
      const gone = error instanceof DiskError && error.code === 'missing';
      if (!(error instanceof DamageError || gone)) throw error;
      this.#errors += 1;
      return;
    }
    if (!path.startsWith('table-')) await this.#checkAfterRestart(disk, flip);
  }

  /**
   * Restarts the node once more and checks every key again. A value that was readable after the first start must still
   * be readable.
   */
  async #checkAfterRestart(opened: SimDisk, flip: string): Promise<void> {
    const scheduler = new Scheduler();
    const { clock } = this.#directory.ports(scheduler);
    const disk = opened.restart('dropped', { clock });
    try {
      const node = await scheduler.settle(this.#directory.open(disk, clock));
      this.#directory.compareAll(node, `${flip}, second start`);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#directory.violations.push(`${flip}: the first start succeeded, but the second failed: ${error.message}`);
    }
  }
}
