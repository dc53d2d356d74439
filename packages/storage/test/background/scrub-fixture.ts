/** A fixture with the engine parts that the scrubber needs: SSTables, a manifest, a worker, and a disk to corrupt. */
import { SimExecutor } from '@torc/sim/executor';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import type { SimRandom } from '@torc/sim/random';
import type { Executor } from '@torc/base/ports/executor';
import { BackgroundJobControl } from '../../src/background/job-control.ts';
import { Scrubber, type DamageRecorder } from '../../src/background/scrubber.ts';
import type { BackgroundContext } from '../../src/background/background-context.ts';
import { decodeJob, type ScrubJob } from '../../src/jobs/job-codec.ts';
import { GlobalKeyFilter } from '../../src/filter/global-key-filter.ts';
import { createStorageJobs } from '../../src/jobs.ts';
import type { KeyRange } from '../../src/key.ts';
import { DEFAULT_ENGINE_OPTIONS } from '../../src/options.ts';
import { VersionSet } from '../../src/version/version-set.ts';
import { unionWithRange } from '../../src/version/key-ranges.ts';
import {
  compressor,
  TestDirectory,
  entriesOf,
  manifestTableOf,
  type TableLayout,
} from '../inspect/directory-fixture.ts';

/** An executor that records the table number of each job that it runs. */
class RecordingExecutor implements Executor {
  readonly scrubbedTables: number[] = [];
  readonly #inner: Executor;

  constructor(inner: Executor) {
    this.#inner = inner;
  }

  run(kind: string, input: Uint8Array, shared?: readonly SharedArrayBuffer[]): Promise<Uint8Array> {
    this.scrubbedTables.push(decodeJob<ScrubJob>(input).table);
    return this.#inner.run(kind, input, shared);
  }

  close(): Promise<void> {
    return this.#inner.close();
  }
}

export class ScrubFixture implements DamageRecorder {
  readonly directory: TestDirectory = TestDirectory.make();
  readonly versionSet: VersionSet;
  readonly control: BackgroundJobControl;
  readonly scrubber: Scrubber;
  readonly scrubbedTables: readonly number[];
  /** The table numbers and key ranges that were marked as damaged, in order. */
  readonly marks: { readonly number: number; readonly range: KeyRange }[] = [];
  isClosed = false;

  constructor(bytesPerSecond: number) {
    const { clock, disk } = this.directory;
    const random: SimRandom = this.directory.random.fork('jobs');
    const probe = new SimCoverageAndFaultProbe({ random, cruelty: 0 });
    const jobs = createStorageJobs({ disk, compressor, clock, probe });
    const executor = new RecordingExecutor(new SimExecutor({ clock, random, jobs }));
    this.scrubbedTables = executor.scrubbedTables;
    this.versionSet = new VersionSet(
      { disk, compressor },
      new GlobalKeyFilter({ minBytes: 0, maxBytes: 0 }),
      () => {},
      (paths) => paths.forEach((path) => disk.remove(path)),
    );
    this.control = new BackgroundJobControl({ executor, random, clock }, 100, (work) => void work);
    const { manifest } = this.directory;
    const context: Partial<BackgroundContext> = {
      disk,
      clock,
      probe,
      options: { ...DEFAULT_ENGINE_OPTIONS, scrubBytesPerSecond: bytesPerSecond },
      manifest,
      versionSet: this.versionSet,
      control: this.control,
      isClosed: () => this.isClosed,
      inBackground: (work) => void work,
    };
    this.scrubber = new Scrubber(context as BackgroundContext, this);
  }

  async add(number: number, count = 60, shape: TableLayout = {}): Promise<void> {
    const { directory, versionSet } = this;
    const meta = directory.writeTable(number, entriesOf(number * 1000, count), shape);
    await directory.append({ put: [manifestTableOf(meta, { rank: number })] });
    versionSet.install(directory.manifest.contents.tables.values());
  }

  /** Advances virtual time. */
  pass(ms: number): Promise<void> {
    return this.directory.scheduler.runFor(ms);
  }

  settle<T>(work: Promise<T>): Promise<T> {
    return this.directory.scheduler.settle(work);
  }

  exclusively<T>(work: () => Promise<T>): Promise<T> {
    return work();
  }

  async markDamaged(number: number, range: KeyRange): Promise<boolean> {
    const { manifest } = this.directory;
    this.marks.push({ number, range });
    const now = manifest.contents.tables.get(number);
    if (now === undefined) return false;
    await manifest.append({ put: [{ ...now, damaged: unionWithRange(now.damaged, range) }] });
    return true;
  }
}
