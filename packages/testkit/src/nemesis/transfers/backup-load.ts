/** Takes backups of the ring with `torc backup`, restores each into a standalone node, and checks its books there. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@torc/base/ports/random';
import { RawRespClient } from '../../clients/raw-client.ts';
import { TorcProcess } from '../../processes/torc-process.ts';
import { type NemesisRing, runTorc } from '../faults/ring.ts';
import { checkBooks, readBooks } from './books.ts';
import type { TransferLoad } from './transfer-load.ts';

const MAX_VIOLATIONS_PER_BACKUP = 3;

export class BackupLoad {
  /** The backups that were restored and checked, and those among them that had a violation. */
  readonly counts: Record<'checked' | 'wrong', number> = { checked: 0, wrong: 0 };
  /** The output of each backup that failed, which faults may cause. */
  readonly failures: string[] = [];
  readonly violations: string[] = [];
  readonly #ring: NemesisRing;
  readonly #load: TransferLoad;
  readonly #over = new AbortController();
  #running: Promise<void> | undefined;

  constructor(ring: NemesisRing, load: TransferLoad) {
    this.#ring = ring;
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
    while (await sleep(pauseMs, true, { signal }).catch(() => false)) {
      const ports = this.#ring.machines.filter(({ isRunning }) => isRunning).map(({ port }) => port);
      await this.#backUpAndCheck(ports[random.below(ports.length)] as number, target.port);
    }
  }

  /** All backups share a location, so each but the first is incremental. */
  async #backUpAndCheck(port: number, targetPort: number): Promise<void> {
    const location = join(this.#ring.folder, 'backups');
    const [began, expectation] = [new Date().toISOString(), this.#load.expectFromNow()];
    const created = await runTorc(port, 'backup', 'create', location);
    if (!created.isOk) return void this.failures.push(`${began} after ${created.seconds} s: ${created.output}`);
    const expected = expectation();
    using client = await RawRespClient.connect(targetPort);
    await client.command('FLUSHALL');
    const restored = await runTorc(targetPort, 'backup', 'restore', location);
    const violations = restored.isOk
      ? checkBooks(await readBooks(targetPort), expected)
      : [`the restore failed: ${restored.output}`];
    this.counts.checked += 1;
    if (violations.length > 0) this.counts.wrong += 1;
    this.violations.push(...violations.slice(0, MAX_VIOLATIONS_PER_BACKUP).map((one) => `backup of ${began}: ${one}`));
  }
}
