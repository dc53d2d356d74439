/**
 * The nemesis test: runs a ring of real processes under load while injecting faults. Then all faults are healed, `torc
 * converge --wait` and `torc verify` run, and every key is checked (`key-history.ts`, `counter-history.ts`,
 * `slot-history.ts`, `job-queue.ts`, `large-keys.ts`).
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { saveWriteLog } from './write-log.ts';
import { NemesisClient } from './client.ts';
import { FAULTS } from './faults/faults.ts';
import { type FaultyRing, type FaultyRingOptions, runOnFaultyRing } from './faulty-ring.ts';
import { countUndeletedExpiredKeys, FINAL_READ_CONNECTIONS, checkAllKeys } from './final-check.ts';
import { isForbiddenAnomaly } from './key-history.ts';
import { LargeCollectionLoad, type LargeCollectionLoadOptions } from './large-load.ts';
import { NemesisLoad, SIBLING_VALUES_DB_NUMBER } from './load.ts';
import { leaderExecutedCommandMix, strictConsistencyCommandMix } from './command-mixes.ts';
import { checkLinearizability, LinearizabilityLoad } from './linearizability-load.ts';
import { JobQueueLoad } from './queue-load.ts';
import { type FinalCheckResults, nemesisReport, type NemesisReport } from './report.ts';

export interface NemesisOptions extends FaultyRingOptions {
  readonly clients: number;
  readonly thinkMs: number;
  readonly large: LargeCollectionLoadOptions;
  /**
   * The minimum number of injected faults (`troubles`) and of writes in a run. If a slow machine has not reached both
   * in time, the run continues, for up to ten times its planned duration.
   */
  readonly least?: { readonly troubles: number; readonly writes: number };
}

interface RunParts extends FaultyRing {
  readonly load: NemesisLoad;
  readonly ordered: LinearizabilityLoad;
  readonly queues: JobQueueLoad;
  readonly large: LargeCollectionLoad;
}

/**
 * Starts a ring, runs the load and the faults, checks the result and stops the ring. A failed run keeps its data and
 * logs.
 */
export function runNemesis(options: NemesisOptions): Promise<NemesisReport> {
  const { seed, layout, clients, thinkMs } = options;
  const disorders = options.faults.map((name) => FAULTS[name].stampDisorder);
  const stampDisorder = (['skew', 'ties'] as const).find((one) => disorders.includes(one)) ?? 'none';
  return runOnFaultyRing(options, ['--bucket', `db${SIBLING_VALUES_DB_NUMBER}:siblings`], async (parts) => {
    const { ring, random } = parts;
    const load = new NemesisLoad({ ports: ring.ports, random: random.fork('load'), clients, thinkMs, stampDisorder });
    const large = new LargeCollectionLoad(ring.ports, random.fork('large'), options.large);
    await large.create();
    const cast = { ...parts, load, large, ordered: new LinearizabilityLoad(), queues: new JobQueueLoad() };
    const loadMs = await runLoadWithFaults(cast, options);
    const ending = await runFinalChecks(cast, options);
    const report = nemesisReport({ seed, layout, loadMs, ...cast, ...ending });
    if (!report.isSound || options.keeps === true) saveWriteLog(join(ring.folder, 'writes.log'), load, cast.ordered);
    return report;
  });
}

/** Runs the client workloads while injecting faults. Returns the elapsed time in ms. */
async function runLoadWithFaults(cast: RunParts, options: NemesisOptions): Promise<number> {
  const { ring, random, load, ordered, queues, large, trouble } = cast;
  const { seconds, clients, thinkMs, signal, progress } = options;
  const beganMs = performance.now();
  const callers = Array.from({ length: clients }, (_, n) => {
    const caller = new NemesisClient(ring.ports, random.fork(`ports ${n}`), n % 2 === 0);
    ordered.add(
      caller,
      caller.isStrict ? strictConsistencyCommandMix : leaderExecutedCommandMix,
      random.fork(`calls ${n}`),
      thinkMs,
    );
    return caller;
  });
  for (let n = 0; n < clients / 2; n += 1) {
    const worker = new NemesisClient(ring.ports, random.fork(`worker ports ${n}`), n % 2 === 0);
    queues.add(worker, random.fork(`jobs ${n}`), thinkMs);
  }
  load.begin();
  large.begin();
  trouble.begin();
  const { troubles = 0, writes = 0 } = options.least ?? {};
  const plainWrites = (): number[] => [load.count('write strict answered'), load.count('write sloppy answered')];
  const isEnough = (): boolean =>
    (writes === 0 || options.large.clients === 0 || large.hasAnswers) &&
    trouble.struck >= troubles &&
    ordered.answeredCalls >= 4 * writes &&
    Math.min(...plainWrites()) >= writes;
  for (let left = seconds; left > 0 || (!isEnough() && left > -9 * seconds);) {
    await sleep((left > 0 ? Math.min(left, 5) : 1) * 1000);
    left = seconds - (performance.now() - beganMs) / 1000;
    const acknowledged = plainWrites().reduce((sum, count) => sum + count, ordered.acknowledgedWrites);
    const wrong = load.violations.filter(isForbiddenAnomaly).length + large.violations.length;
    const figures = `${acknowledged} writes acknowledged, ${trouble.struck} faults, ${wrong} violations`;
    const elections = `${trouble.elections.unprovoked.length} elections without a fault`;
    progress?.(`${(seconds - left).toFixed(0)} s of ${seconds}: ${figures}, ${elections}`);
    if (signal?.aborted === true || trouble.failures.length > 0) break;
  }
  await trouble.finish();
  await Promise.all([load.finish(), ordered.finish(), queues.finish(), large.finish()]);
  for (const caller of callers) caller.close();
  return performance.now() - beganMs;
}

/**
 * Runs the final checks. It stops at the first step that fails, because later steps would report spurious violations.
 */
async function runFinalChecks(cast: RunParts, { progress }: NemesisOptions): Promise<FinalCheckResults> {
  const { ring, random, load, ordered, queues, large, trouble } = cast;
  const ending: FinalCheckResults = { failures: [...trouble.failures], disorders: [], queueViolations: [] };
  if (ending.failures.length > 0) return ending;
  progress?.('torc converge --wait');
  ending.converge = await ring.converge();
  if (!ending.converge.isOk) return ending;
  progress?.('waiting for the expiry sweep');
  ending.unswept = await countUndeletedExpiredKeys(ring.ports);
  progress?.('torc verify');
  ending.verify = await ring.verify();
  progress?.('reading and judging every key');
  const readers = Array.from(
    { length: FINAL_READ_CONNECTIONS },
    (_, n) => new NemesisClient(ring.ports, random.fork(`reader ${n}`), true),
  );
  try {
    ending.verdict = await checkAllKeys(ring.ports, load);
    ending.disorders = await checkLinearizability(ordered.histories, ...readers);
    ending.queueViolations = await queues.judge(readers[0] as NemesisClient);
    await large.judge();
  } catch (error) {
    ending.failures.push(`the last reads failed: ${String(error)}`);
  }
  for (const reader of readers) reader.close();
  return ending;
}
