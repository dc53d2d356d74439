/** `npm run bench -- follow`: what a continuous backup costs a store, and how long its points take to restore. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { BackupArchive } from '@torc/cli/backup/archive';
import { DirectoryTarget } from '@torc/cli/backup/directory-target';
import { PointHistory } from '@torc/cli/backup/points/history';
import { nodeArgsOf, runTorcCommand } from '../built-torc.ts';
import { startTorc } from '../contenders/torc.ts';
import { Deployment, type Measurement } from '../latency/deployment.ts';
import { measurementText } from '../latency/report.ts';
import { Dataset } from '../load/dataset.ts';
import { describeMachine } from '../machine.ts';
import { mainFileOf, profileFlags } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { type ServerProcess, startServer } from '../server-process.ts';
import { minMedianMaxOf } from '../statistics.ts';
import { machineText, mebibytesText, minMedianMaxText, rateText, ratioText } from '../text.ts';
import type { FollowOptions } from './options.ts';

const VALUE_BYTES = 100;
const CONNECTIONS = 48;
const FIRST_BACKUP_LIMIT_SECONDS = 1800;
const MIN_TIMED_POINTS = 6;

interface Run extends FollowOptions {
  readonly main: string;
  readonly deployment: Deployment;
  /** An equal store that is not followed. */
  readonly control: Deployment;
  readonly folder: string;
  readonly location: string;
  report(title: string, figures: object, text: string): void;
}

export async function benchFollow(options: FollowOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const [machine, main, rows] = [describeMachine(dataRoot), options.torcMain ?? mainFileOf(), [] as object[]];
  for (const name of options.servers) {
    for (const keys of options.keys) {
      const folder = join(dataRoot, name);
      const dataset = new Dataset(keys, VALUE_BYTES);
      const shape = { dataset, connections: CONNECTIONS, rate: options.rate, isSet: (): boolean => true };
      const contender = { label: name, name, torcMain: main, peers: [] };
      const deployment = new Deployment(contender, join(folder, 'store'), options.programs, shape);
      const control = new Deployment(contender, join(folder, 'control'), options.programs, shape);
      const report: Run['report'] = (title, figures, text) => {
        console.log(`${name}, ${rateText(keys)} keys, ${title}: ${text}`);
        rows.push({ name, keys, title, ...figures });
      };
      const run = { ...options, main, deployment, control, folder, location: join(folder, 'backups'), report };
      await measureRestore(run, await measureFollowing(run));
      rmSync(folder, { recursive: true });
    }
  }
  writeResult(options.jsonFile, { bench: 'follow', machine, options, rows });
  process.stdout.write(machineText(machine, machine.runtime));
}

async function measureFollowing(run: Run): Promise<PointHistory> {
  const { deployment, control } = run;
  await prepare(control, run);
  control.suspend();
  await prepare(deployment, run);
  const follower = await startFollowerUnderLoad(run);
  const { plain, followed } = await measureInTurns(run, follower);
  reportLatency(run, plain, followed);
  await control.end('kill');

  // A suspension delays the follower's points, so their ages are measured afterwards, without interruption.
  await deployment.measure(run.leadInSeconds + run.everySeconds);
  const [beganMs, beganCpuMs] = [Date.now(), follower.cpuMs()];
  requireNoErrors(await deployment.measure(Math.max(run.seconds, MIN_TIMED_POINTS * run.everySeconds)));
  const followerCpuMs = follower.cpuMs() - beganCpuMs;
  // A follower that stops writes a last point, which would be late.
  const history = await PointHistory.read(new BackupArchive(new DirectoryTarget(run.location)));
  await follower.stop();
  await deployment.end('kill');
  const addedCpuUs = followed.map((round, at) => cpuUsOf(round) - cpuUsOf(plain[at] as Measurement));
  const nodesMs = Math.round((minMedianMaxOf(addedCpuUs).median * run.rate * run.everySeconds) / 1000);
  reportPoints(run, history, { beganMs, followerCpuMs, nodesMs });
  return history;
}

async function prepare(deployment: Deployment, { warmSeconds }: Run): Promise<void> {
  await deployment.start();
  await deployment.fill();
  // Otherwise the compaction after the load would disturb the first rounds.
  await deployment.runTorcCommand(['compact']);
  await deployment.measure(warmSeconds);
}

/** Measures the two stores alternately. `control` is suspended before the call, and again after it. */
async function measureInTurns(run: Run, follower: ServerProcess): Promise<Record<'plain' | 'followed', Measurement[]>> {
  const { deployment, control } = run;
  const rounds = { plain: [] as Measurement[], followed: [] as Measurement[] };
  const measure = async (store: Deployment, name: keyof typeof rounds): Promise<void> => {
    await store.measure(run.leadInSeconds);
    const round = requireNoErrors(await store.measure(run.seconds));
    console.error(`${name}, round ${rounds[name].push(round)}: ${measurementText(round)}`);
  };
  while (rounds.plain.length < run.rounds) {
    await measure(deployment, 'followed');
    follower.signal('SIGSTOP');
    deployment.suspend();
    control.resume();
    await measure(control, 'plain');
    control.suspend();
    deployment.resume();
    follower.signal('SIGCONT');
  }
  return rounds;
}

function requireNoErrors(measurement: Measurement): Measurement {
  if (measurement.errors > 0) throw new Error(`${measurement.errors} writes have failed: ${measurement.firstError}`);
  return measurement;
}

/** Resolves when the first backup is complete. */
async function startFollowerUnderLoad(run: Run): Promise<ServerProcess> {
  const port = run.deployment.ports[0] as number;
  const words = [
    'backup',
    'follow',
    run.location,
    '--every',
    `${Math.round(1000 * run.everySeconds)}ms`,
    '--port',
    `${port}`,
  ];
  const starting = startServer({
    file: process.execPath,
    args: [...profileFlags(run.profileFolder), ...nodeArgsOf(run.main), ...words],
    ready: /created the backup/,
    port,
    readyLimitMs: 1000 * FIRST_BACKUP_LIMIT_SECONDS,
  });
  const measured = await run.deployment.measure(FIRST_BACKUP_LIMIT_SECONDS, () => starting);
  const [seconds, p99Ms] = [requireNoErrors(measured).requests / run.rate, measured.set.p99];
  run.report('first backup', { seconds, p99Ms }, `${seconds.toFixed(1)} s, with a p99 of ${p99Ms.toFixed(1)} ms`);
  return starting;
}

/** The CPU time of all nodes for one write. */
function cpuUsOf({ perRequest }: Measurement): number {
  return (perRequest['mainCpuUs'] ?? 0) + (perRequest['otherCpuUs'] ?? 0);
}

function reportLatency(run: Run, plain: readonly Measurement[], followed: readonly Measurement[]): void {
  for (const rank of ['p50', 'p99'] as const) {
    const alone = minMedianMaxOf(plain.map(({ set }) => set[rank]));
    const following = minMedianMaxOf(followed.map(({ set }) => set[rank]));
    const [from, to] = [alone, following].map((times) => minMedianMaxText(times, ratioText));
    const ratio = ratioText(following.median / alone.median);
    run.report(`${rank} in ms`, { alone, following }, `${from} alone, ${to} followed: ${ratio} times`);
  }
}

/** A point is oldest just before the file of its successor is complete. */
function reportPoints(
  run: Run,
  { files, points: all }: PointHistory,
  { beganMs, followerCpuMs, nodesMs }: Record<'beganMs' | 'followerCpuMs' | 'nodesMs', number>,
): void {
  const points = all.filter(({ timeMs }) => timeMs >= beganMs);
  const agesMs = points.map(
    ({ timeMs, previousMs }) => Math.max(...(files.get(timeMs) ?? []).map(({ modifiedMs }) => modifiedMs)) - previousMs,
  );
  const oldestMs = minMedianMaxOf(agesMs).max;
  const sizeBytes = minMedianMaxOf(points.map((point) => point.sizeBytes)).median;
  const followerMs = Math.round(followerCpuMs / points.length);
  const texts = [
    `the newest was at most ${(oldestMs / 1000).toFixed(1)} s old`,
    `each has ${rateText(sizeBytes)} bytes`,
    `and takes ${followerMs} ms of CPU time in the follower and ${nodesMs} in the nodes`,
  ];
  run.report(`${points.length} points`, { oldestMs, sizeBytes, followerMs, nodesMs }, texts.join(', '));
}

async function measureRestore(run: Run, history: PointHistory): Promise<void> {
  const lineages = history.restorable.map((point) => history.lineageOf(point));
  const { backup, points } = lineages.reduce((most, one) => (one.points.length > most.points.length ? one : most));
  const sizeBytes = points.slice(1).reduce((sum, point) => sum + point.sizeBytes, 0);
  const aloneSeconds = await timeRestore(run, ['--id', backup.id]);
  const seconds = await timeRestore(run, ['--at', new Date(points.at(-1)?.timeMs ?? 0).toISOString()]);
  const added = `${points.length - 1} points of ${mebibytesText(sizeBytes)}`;
  const text = `${aloneSeconds.toFixed(1)} s for a backup, and ${seconds.toFixed(1)} s with ${added}`;
  run.report('restore', { aloneSeconds, seconds, points: points.length - 1, sizeBytes }, text);
}

async function timeRestore({ main, folder, location }: Run, flags: readonly string[]): Promise<number> {
  const target = join(folder, 'restored');
  const server = await startTorc(main, target);
  const beganMs = performance.now();
  await runTorcCommand(main, server.port, ['backup', 'restore', location, ...flags]);
  const seconds = (performance.now() - beganMs) / 1000;
  await server.kill();
  rmSync(target, { recursive: true });
  return seconds;
}
