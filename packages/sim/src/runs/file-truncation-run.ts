/**
 * Tests truncated files, as left by an interrupted copy of a cleanly stopped node's directory. Each file is truncated
 * to many lengths, and also removed entirely. If the directory opens, every key must return its last value or an error,
 * both then and after another restart.
 */
import { DamageError, DiskError } from '@torc/base/errors';
import type { PlantedBug } from '@torc/base/ports/probe';
import { SimDisk, type DiskImage } from '../disk/disk.ts';
import { SimRandom } from '../random.ts';
import { Scheduler } from '../scheduler.ts';
import { DataDirectoryFixture } from './data-directory-fixture.ts';

/**
 * The step between truncation lengths. Log frames end at multiples of eight bytes, so a step of seven cuts both at
 * frame boundaries and at every alignment between them.
 */
const STEP_BYTES = 7;

export interface FileTruncationRunResult {
  readonly cuts: number;
  readonly refused: number;
  readonly violations: readonly string[];
}

export class FileTruncationRun {
  readonly #directory: DataDirectoryFixture;
  #refused = 0;

  constructor(seed: number, planted: readonly PlantedBug[] = []) {
    this.#directory = new DataDirectoryFixture(new SimRandom(seed), true, planted);
  }

  async run(): Promise<FileTruncationRunResult> {
    const image = await this.#directory.build();
    let cuts = 0;
    for (const { path, sizeBytes } of new SimDisk(this.#directory.ports(), { image }).inspect()) {
      await this.#check(image, `${path} removed`, (disk) => disk.remove(path));
      for (let size = 0; size < sizeBytes; size += STEP_BYTES) {
        await this.#check(image, `${path} cut to ${size} of ${sizeBytes} bytes`, (disk) => truncate(disk, path, size));
        cuts += 1;
      }
    }
    return { cuts, refused: this.#refused, violations: this.#directory.violations };
  }

  async #check(image: DiskImage, cut: string, change: (disk: SimDisk) => void): Promise<void> {
    let disk = new SimDisk(this.#directory.ports(), { image });
    change(disk);
    disk.syncDirectory('');
    for (const start of ['first', 'second']) {
      const scheduler = new Scheduler();
      const { clock } = this.#directory.ports(scheduler);
      disk = disk.restart('dropped', { clock });
      try {
        const node = await scheduler.settle(this.#directory.open(disk, clock));
        this.#directory.compareAll(node, `${cut}, ${start} start`);
      } catch (error) {
        if (!(error instanceof DamageError || (error instanceof DiskError && error.code === 'missing'))) throw error;
        if (start === 'second')
          this.#directory.violations.push(`${cut}: the first start succeeded, but the second failed`);
        this.#refused += 1;
        return;
      }
    }
  }
}

function truncate(disk: SimDisk, path: string, sizeBytes: number): void {
  const file = disk.open(path);
  file.truncate(sizeBytes);
  file.syncNow();
  file.close();
}
