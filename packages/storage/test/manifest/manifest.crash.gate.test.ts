/**
 * Crashes a manifest at every disk operation, in every mode of losing unsynced data. After reopening, the contents must
 * be those after the last durable edit, or after the edit that was in progress.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { PlantedBug } from '@torc/base/ports/probe';
import { SimulatedCrash } from '@torc/sim/crash';
import { UNSYNCED_DATA_LOSS_MODES, type UnsyncedDataLossMode } from '@torc/sim/disk/loss';
import { CRASH_TIMINGS_IN_OPERATION, type CrashPoint } from '@torc/sim/disk/operations';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { manifestNumbers } from '../../src/commit-log/names.ts';
import type { LogFilePorts } from '../../src/commit-log/log-file.ts';
import { applyEdit } from '../../src/manifest/contents.ts';
import type { ManifestContents, VersionEdit } from '../../src/manifest/edit.ts';
import { World } from '../support/world.ts';
import { SAMPLE_EDITS, open, table } from './manifest-fixture.ts';

type Loss = UnsyncedDataLossMode | 'process';
const LOSSES: readonly Loss[] = [...UNSYNCED_DATA_LOSS_MODES, 'process'];

/** Edits that each replace one table with another, so that the manifest file grows while its snapshot does not. */
const CHURN: readonly VersionEdit[] = Array.from({ length: 20 }, (_, at) => ({
  put: [table(10 + at)],
  removed: [9 + at],
  logFloor: 10 + at,
}));

/** The edits of each session in the script. A session opens the manifest, appends its edits, and closes cleanly. */
const INCARNATIONS: readonly (readonly VersionEdit[])[] = [SAMPLE_EDITS.slice(0, 2), SAMPLE_EDITS.slice(2), CHURN];
const ROLL_ABOVE_BYTES = 100;

class CrashRun {
  readonly world = new World({ faults: { shortWrites: 0.2, writeBack: 0.3 } });
  readonly violations: string[] = [];
  rolls = 0;
  readonly #planted: readonly PlantedBug[];
  /** The contents last reported as durable. `#issued` also includes the edit in progress. */
  #durable: ManifestContents | undefined;
  #issued: ManifestContents | undefined;

  constructor(planted: readonly PlantedBug[]) {
    this.#planted = planted;
  }

  ports(): LogFilePorts {
    const random = this.world.random.fork('planted');
    return {
      ...this.world.ports(),
      probe: new SimCoverageAndFaultProbe({ random, cruelty: 0, planted: this.#planted }),
    };
  }

  /** Runs the script until it ends or crashes. Returns the number of disk operations performed. */
  async live(crash?: CrashPoint): Promise<number> {
    const { world } = this;
    world.disk.onCrash(() => world.clock.kill());
    world.disk.armCrash(crash);
    try {
      for (const edits of INCARNATIONS) await this.#runIncarnation(edits);
    } catch (error) {
      if (!(error instanceof SimulatedCrash)) throw error;
    }
    return world.disk.operations;
  }

  async #runIncarnation(edits: readonly VersionEdit[]): Promise<void> {
    const { manifest } = open(this.world, { ports: this.ports(), rollAboveBytes: ROLL_ABOVE_BYTES });
    const firstNumber = manifest.number;
    this.#durable ??= manifest.contents;
    for (const edit of edits) {
      this.#issued = applyEdit(manifest.contents, edit);
      await this.world.scheduler.settle(this.world.disk.alive(manifest.append(edit)));
      this.#durable = manifest.contents;
    }
    await this.world.scheduler.settle(this.world.disk.alive(manifest.settle()));
    manifest.close();
    this.rolls += manifest.number - firstNumber;
  }

  /**
   * Applies the data loss and reopens the manifest. A second reopening, with all unsynced data lost, must find the
   * same.
   */
  judge(loss: Loss): void {
    this.#lose(loss);
    const first = this.#open();
    if (first === undefined) return;
    const expected = [this.#durable, this.#issued].filter((each) => each !== undefined);
    if (this.#durable !== undefined && !expected.some((each) => isDeepStrictEqual(each, first))) {
      this.violations.push(`found ${describe(first)}, not ${expected.map(describe).join(' or ')}`);
    }
    const left = manifestNumbers(this.world.names());
    if (left.length !== 1) this.violations.push(`manifests ${left.join()} are left`);
    this.#lose('dropped');
    const second = this.#open();
    if (second !== undefined && !isDeepStrictEqual(first, second))
      this.violations.push('what was read once has changed');
  }

  #lose(loss: Loss): void {
    if (loss === 'process') this.world.restartProcess();
    else this.world.restart(loss);
  }

  #open(): ManifestContents | undefined {
    try {
      return open(this.world, { ports: this.ports() }).manifest.contents;
    } catch (error) {
      if (!(error instanceof Error)) throw error;
      this.violations.push(error.message);
      return undefined;
    }
  }
}

async function enumerate(
  planted: readonly PlantedBug[],
): Promise<{ points: number; rolls: number; violations: string[] }> {
  const whole = new CrashRun(planted);
  const operations = await whole.live();
  const violations: string[] = [];
  let points = 0;
  for (let operation = 1; operation <= operations; operation += 1) {
    for (const moment of CRASH_TIMINGS_IN_OPERATION) {
      for (const loss of LOSSES) {
        const run = new CrashRun(planted);
        await run.live({ operation, moment });
        run.judge(loss);
        points += 1;
        if (planted.length > 0 && run.violations.length > 0)
          return { points, rolls: whole.rolls, violations: run.violations };
        for (const what of run.violations) violations.push(`${moment} operation ${operation}, ${loss}: ${what}`);
      }
    }
  }
  return { points, rolls: whole.rolls, violations };
}

test('after a crash at any point, the manifest recovers to the last durable edit or the one in progress', async () => {
  const { points, rolls, violations } = await enumerate([]);
  assert.deepEqual(violations, []);
  assert.ok(rolls >= 2, `${rolls} rolls`);
  assert.ok(points > 1500, `${points} points`);
});

test('the crash test detects two injected bugs: a missing directory sync and an unfinished short write', async () => {
  for (const bug of ['directory-not-synced', 'short-write-not-continued'] as const) {
    const { violations } = await enumerate([bug]);
    assert.ok(violations.length > 0, bug);
  }
});

function describe(contents: ManifestContents): string {
  return `tables ${[...contents.tables.keys()].join()} floor ${contents.logFloor}`;
}
