/**
 * Takes backups of the ring with `torc backup`, restores each into a standalone node, and checks its books there.
 *
 * A backup starts again whenever it loses a snapshot, so it rarely ends while nodes keep failing. The faults therefore
 * pause for the backup that follows a failed one. The transfers never pause.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@torc/base/ports/random';
import { RawRespClient } from '../../clients/raw-client.ts';
import { TorcProcess } from '../../processes/torc-process.ts';
import { runTorc } from '../faults/ring.ts';
import type { FaultyRing } from '../faulty-ring.ts';
import { checkBooks, readBooks } from './books.ts';
import type { TransferLoad } from './transfer-load.ts';

const MAX_VIOLATIONS_PER_BACKUP = 3;
/** The attempts after the last fault, if no backup has succeeded before. */
const LAST_ATTEMPTS = 3;

export class BackupLoad {
  /** The backups that were restored and checked, those of them for which the faults paused, and the wrong ones. */
  readonly counts: Record<'checked' | 'inPause' | 'wrong', number> = { checked: 0, inPause: 0, wrong: 0 };
  /** The last line of each backup that failed, which faults may cause. */
  readonly failures: string[] = [];
  readonly violations: string[] = [];
  readonly #parts: FaultyRing;
  readonly #load: TransferLoad;
  readonly #over = new AbortController();
  #hasLatestFailed = false;
  #running: Promise<void> | undefined;

  constructor(parts: FaultyRing, load: TransferLoad) {
    this.#parts = parts;
    this.#load = load;
  }

  begin(random: Random, pauseMs: number): void {
    this.#running = this.#loop(random, pauseMs).catch((error: unknown) => {
      this.violations.push(`a backup could not be checked: ${String(error)}`);
    });
  }

  /** Waits for the backup in progress. */
  async finish(): Promise<void> {
    this.#over.abort();
    await this.#running;
  }

  async #loop(random: Random, pauseMs: number): Promise<void> {
    await using target = await TorcProcess.start();
    const { signal } = this.#over;
    while (await sleep(pauseMs, true, { signal }).catch(() => false)) await this.#backUpAndCheck(random, target.port);
    for (let n = 0; n < LAST_ATTEMPTS && this.counts.checked === 0; n += 1) {
      await this.#backUpAndCheck(random, target.port);
    }
  }

  /** All backups share a location, so each but the first is incremental. */
  async #backUpAndCheck(random: Random, targetPort: number): Promise<void> {
    const { ring, trouble } = this.#parts;
    const location = join(ring.folder, 'backups');
    const backUp = async () => {
      const ports = ring.machines.filter(({ isRunning }) => isRunning).map(({ port }) => port);
      const [began, expectation] = [new Date().toISOString(), this.#load.expectFromNow()];
      const created = await runTorc(ports[random.below(ports.length)] as number, 'backup', 'create', location);
      return { began, created, expected: expectation() };
    };
    const isInPause = this.#hasLatestFailed || this.#over.signal.aborted;
    const { began, created, expected } = await (isInPause ? trouble.withoutFaults(backUp) : backUp());
    this.#hasLatestFailed = !created.isOk;
    if (!created.isOk) {
      this.failures.push(`${began} after ${created.seconds} s: ${created.output.split('\n').at(-1)}`);
      return;
    }
    using client = await RawRespClient.connect(targetPort);
    await client.command('FLUSHALL');
    const restored = await runTorc(targetPort, 'backup', 'restore', location);
    const violations = restored.isOk
      ? checkBooks(await readBooks(targetPort), expected)
      : [`the restore failed: ${restored.output}`];
    this.counts.checked += 1;
    if (isInPause) this.counts.inPause += 1;
    if (violations.length > 0) this.counts.wrong += 1;
    this.violations.push(...violations.slice(0, MAX_VIOLATIONS_PER_BACKUP).map((one) => `backup of ${began}: ${one}`));
  }
}
