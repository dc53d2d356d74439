/** The frame of a nemesis run, whatever its workload: a ring, its faults, and the folder that a failed run keeps. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '@torc/base/ports/random';
import { SimRandom } from '@torc/sim/random';
import type { RingLayout } from '../processes/torc-ring.ts';
import { type FaultScheduleOptions, FaultScheduler } from './faults/fault-scheduler.ts';
import { FAULTS, type FaultName } from './faults/faults.ts';
import { whyTmpfsIsUnavailable } from './faults/fillable-tmpfs.ts';
import { NemesisRing } from './faults/ring.ts';

/**
 * The memtable, the log and the reserved disk space are small, so that a run of a few minutes includes flushes and
 * compactions, and so that nodes notice a full disk quickly.
 */
const FLAGS = ['--memtable', '1mb', '--log-bytes', '2mb', '--reserve', '4mb'];

export interface FaultyRingOptions extends FaultScheduleOptions {
  readonly seed: string;
  readonly seconds: number;
  readonly nodes: number;
  readonly layout: RingLayout;
  /** Keep the data and logs even if the run passes. */
  readonly keeps?: boolean;
  /** Ends the load early. The final checks still run. */
  readonly signal?: AbortSignal;
  /** Called every few seconds with a progress line. */
  readonly progress?: (line: string) => void;
}

export interface FaultyRing {
  readonly ring: NemesisRing;
  readonly random: Random;
  /** The workload calls its `begin` and `finish`. */
  readonly trouble: FaultScheduler;
  /** The faults that cannot be injected on this machine, with the reason. */
  readonly impossible: Readonly<Record<string, string>>;
}

/** Starts a ring with these additional flags, runs a workload and stops the ring. `folder` is set if it is kept. */
export async function runOnFaultyRing<Report extends { readonly isSound: boolean; readonly folder?: string }>(
  options: FaultyRingOptions,
  flags: readonly string[],
  workload: (parts: FaultyRing) => Promise<Report>,
): Promise<Report> {
  const { seed, nodes, layout, longestMs, calmMs } = options;
  const impossible = impossibleOf(options.faults);
  for (const [name, why] of Object.entries(impossible)) options.progress?.(`${name} cannot be injected here: ${why}`);
  const faults = options.faults.filter((name) => !(name in impossible));
  const needs = new Set(faults.map((name) => FAULTS[name].needs));
  const random = new SimRandom(seed);
  const ring = new NemesisRing();
  let keepsData = false;
  try {
    const [hasProxies, hasSmallDisks] = [needs.has('proxies'), needs.has('small disks')];
    await ring.start({ nodes, layout, hasProxies, hasSmallDisks, flags: [...flags, ...FLAGS] });
    keepsData = true;
    options.progress?.(`${nodes} nodes run in ${ring.folder}`);
    const trouble = new FaultScheduler(ring, random.fork('trouble'), { faults, longestMs, calmMs });
    const report = await workload({ ring, random, trouble, impossible });
    keepsData = !report.isSound || options.keeps === true;
    if (!keepsData) return report;
    writeFileSync(join(ring.folder, 'faults.log'), `${trouble.log.join('\n')}\n`);
    writeFileSync(join(ring.folder, 'report.json'), `${JSON.stringify(report, undefined, 2)}\n`);
    return { ...report, folder: ring.folder };
  } finally {
    await ring.remove(keepsData);
  }
}

function impossibleOf(faults: readonly FaultName[]): Partial<Record<FaultName, string>> {
  const why = faults.includes('full-disk') ? whyTmpfsIsUnavailable() : undefined;
  return why === undefined ? {} : { 'full-disk': why };
}
