/**
 * A background job's view of a disk: the same files, but each call is attributed to the job. Only synchronous calls are
 * attributed, since jobs make no others.
 */
import type { Disk } from '@torc/base/ports/disk';
import { DiskDecorator } from '@torc/base/ports/disk-decorator';

/** Names the job whose disk call is currently executing, if any. */
export interface CurrentBackgroundJob {
  job: string | undefined;
}

export class JobTrackingDisk extends DiskDecorator {
  readonly #job: string;
  readonly #activeJob: CurrentBackgroundJob;

  constructor(disk: Disk, job: string, atWork: CurrentBackgroundJob) {
    super(disk);
    this.#job = job;
    this.#activeJob = atWork;
  }

  protected later<T>(work: () => Promise<T>): Promise<T> {
    return work();
  }

  protected now<T>(_path: string, work: () => T): T {
    this.#activeJob.job = this.#job;
    try {
      return work();
    } finally {
      this.#activeJob.job = undefined;
    }
  }
}
