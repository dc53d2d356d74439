/**
 * A disk as a job sees it: the same files, and its calls are marked as the job's. Only calls that take effect at once
 * are told apart; jobs make no others.
 */
import type { Disk } from '@torc/base/ports/disk';
import { WrappedDisk } from '@torc/base/ports/wrapped-disk';

/** The running job: set for as long as a call of a job takes. */
export interface AtWork {
  job: string | undefined;
}

export class JobDisk extends WrappedDisk {
  readonly #job: string;
  readonly #atWork: AtWork;

  constructor(disk: Disk, job: string, atWork: AtWork) {
    super(disk);
    this.#job = job;
    this.#atWork = atWork;
  }

  protected later<T>(work: () => Promise<T>): Promise<T> {
    return work();
  }

  protected now<T>(_path: string, work: () => T): T {
    this.#atWork.job = this.#job;
    try {
      return work();
    } finally {
      this.#atWork.job = undefined;
    }
  }
}
