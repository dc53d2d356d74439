/**
 * Segments whose entries all stand in tables, kept to be written over: the next segment takes the file of one instead of a new one. To give
 * 32 MiB back and take as much again goes through the file system's journal, which every sync of the log waits for, and where blocks are
 * discarded a removal holds it up for 20 ms.
 *
 * They keep their names, below the log's floor, so a start removes those that are left. A frame of the file's former life cannot pass for one of
 * the new: each life has a seed of its own (`frame.ts`). Never kept is a file that the engine may have given a second name, in a checkpoint or
 * aside by a salvage; a second name that others gave it is found when its turn comes (`log-file.ts`).
 */
import type { Disk } from '@torc/base/ports/disk';
import type { EngineOptions } from '../options.ts';
import { removeIfPossible } from '../remove-files.ts';
import { logName, logNumbers } from './names.ts';

export class OlderSegments {
  readonly #disk: Disk;
  readonly #most: number;
  readonly #kept: number[] = [];
  /** Segments below this may have a second name. */
  #firstOwn = Number.POSITIVE_INFINITY;
  #lastSeen = 0;
  #isFull = false;

  constructor(disk: Disk, { aheadBytes, reserveBytes, logBytes, segmentBytes }: EngineOptions) {
    this.#disk = disk;
    // As many as one flush lets go. Without a reserve a start on a full disk would need their room before it can remove them.
    this.#most = aheadBytes === 0 || reserveBytes === 0 ? 0 : Math.ceil(logBytes / segmentBytes);
  }

  /** Every segment below this one may have been given a second name. */
  linkedBelow(segment: number): void {
    this.#firstOwn = segment;
  }

  /** Takes from `names`, of files that no start needs any more, what it keeps. Answers those that are to be removed. */
  keep(names: readonly string[]): string[] {
    for (const number of logNumbers(names)) {
      // Once only: what was not kept then may be on its way to be removed.
      if (number <= this.#lastSeen) continue;
      this.#lastSeen = number;
      if (!this.#isFull && number >= this.#firstOwn && this.#kept.length < this.#most) this.#kept.push(number);
    }
    const kept = new Set(this.#kept.map(logName));
    return names.filter((name) => !kept.has(name));
  }

  /** A file to be written over, under its old name; `undefined` when there is none. It is the caller's from now on. */
  take(): string | undefined {
    const number = this.#kept.shift();
    return number === undefined ? undefined : logName(number);
  }

  /** While the disk is full nothing is kept. Answers what is to be removed. */
  setFull(isFull: boolean): string[] {
    this.#isFull = isFull;
    return isFull ? this.release() : [];
  }

  /** Gives up the files that are kept now. Answers what is to be removed. */
  release(): string[] {
    return this.#kept.splice(0).map(logName);
  }

  /** Removes all of them: nothing is written any more. */
  close(): void {
    removeIfPossible(this.#disk, this.setFull(true));
  }
}
