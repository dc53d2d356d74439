/** `npm run bench -- overload`: how a ring behaves under several times its maximum load, and how it recovers. */
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { startRing } from '../cluster/contenders/torc.ts';
import type { LoadTarget } from '../cluster/load.ts';
import { describeMachine } from '../machine.ts';
import { mainFileOf, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { machineText, rateText, renderTable } from '../text.ts';
import { OpenLoopLoad } from './open-loop.ts';
import type { OverloadOptions } from './options.ts';
import { totalCpuMs } from '../server-process.ts';
import { type Summary, secondsToRecover, summaryOf } from './summary.ts';

const KEYS = 100_000;
const SETTLE_MS = 4000;
const AIMS = { goodputShare: 0.8, refusalMs: 50, calmSeconds: 10 };

/** The load before any measurement, to warm up the nodes' JIT compilers. */
const WARM_UP = { rates: [2000, 10_000, 30_000, 10_000], seconds: 3 };

/**
 * Settings of the search for peak throughput. The search starts at `firstRate`, and multiplies the request rate by
 * `growth` at each step. It ends after two consecutive steps in which the fraction of requests answered in time is
 * below `minShare`.
 */
const SEARCH = { firstRate: 8000, growth: 1.25, seconds: 2, minShare: 0.9 };

/**
 * Settings for repeating the search for the ring's peak throughput. One search is not enough, because it also warms up
 * the nodes, which may raise the peak. Each new search starts at a request rate of `fromShare` times the previous peak.
 * The searches stop when one finds a peak of at most `gain` times the previous peak.
 */
const REPEAT = { fromShare: 0.7, gain: 1.1 };
const AFTER_SECONDS = 13;
const DRAIN_MS = 10_000;

export async function benchOverload(options: OverloadOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const [nodesCore, loadCore] = twoCores();
  const programs = (await ringNodeCommands(dataRoot, mainFileOf())).map((program) => ({
    ...program,
    file: 'taskset',
    args: ['-c', nodesCore, program.file, ...program.args, '--latency-budget', options.budget],
  }));
  execFileSync('taskset', ['-a', '-p', '-c', loadCore, String(process.pid)]);
  const ring = await startRing(programs);
  process.stderr.write('warming up\n');
  const load = await warmLoad(ring, options);
  const search = options.peak === undefined ? await searchPeak(load, options) : [];
  const peak = options.peak ?? peakOf(search);

  process.stderr.write(`offering ${options.times} times ${rateText(peak)} for ${options.seconds} s\n`);
  const nodesCpuMs = (): number => totalCpuMs(ring.servers);
  const [cpuBefore, nodesBeforeMs] = [process.cpuUsage(), nodesCpuMs()];
  const during = await load.offer(Math.round(options.times * peak), options.seconds);
  const { user, system } = process.cpuUsage(cpuBefore);
  const nodesShare = (nodesCpuMs() - nodesBeforeMs) / 1000 / options.seconds;
  const after = await load.offer(Math.round(peak / 2), AFTER_SECONDS);
  await load.drain(DRAIN_MS);
  load.close();
  await Promise.all(ring.servers.map((server) => server.stop()));

  const [overload, calm] = [summaryOf(during, options.deadlineMs), summaryOf(after, options.deadlineMs)];
  const seconds = [...during, ...after].map((tally) => summaryOf([tally], options.deadlineMs));
  const calmSeconds = secondsToRecover(seconds.slice(during.length));
  const loadShare = (user + system) / 1e6 / options.seconds;
  const lines = [
    `SETs a second; goodput: answered OK within ${options.deadlineMs} ms\n`,
    renderTable(HEADING, [
      ...search.map((step) => rowOf('search', step)),
      rowOf('overload', overload),
      rowOf('after', calm),
    ]),
    aimsText(overload, peak, calmSeconds),
    `During the overload the load used ${percent(loadShare)} of its core, and the nodes ${percent(nodesShare)} of theirs.\n`,
    machineText(machine, machine.runtime),
  ];
  process.stdout.write(lines.join('\n'));
  const result = { peak, search, overload, calm, calmSeconds, loadShare, nodesShare, seconds };
  writeResult(options.jsonFile, { bench: 'overload', machine, options, ...result });
}

/** Returns the first two cores that this process may use. */
function twoCores(): readonly [string, string] {
  const said = execFileSync('taskset', ['-p', String(process.pid)], { encoding: 'utf8' });
  const mask = BigInt(`0x${said.trim().split(' ').at(-1)?.replaceAll(',', '')}`);
  const bits = mask.toString(2).split('').reverse();
  const [first, second] = bits.flatMap((bit, core) => (bit === '1' ? [String(core)] : []));
  if (first === undefined || second === undefined)
    throw new Error('overload needs two cores: for the nodes, and the load');
  return [first, second];
}

async function warmLoad(ring: LoadTarget, { anyNode, connections }: OverloadOptions): Promise<OpenLoopLoad> {
  const all = Array.from({ length: KEYS }, (_, key) => key);
  const anywhere = ring.ports.map((_, node) => all.filter((key) => key % ring.ports.length === node));
  // Wait for leadership to settle. In a new ring, any replica may win a partition's first election, and it soon hands
  // over to the partition's preferred leader.
  await sleep(SETTLE_MS);
  const load = await OpenLoopLoad.open(
    ring.ports,
    (anyNode ? undefined : await ring.keysByLeader?.(all)) ?? anywhere,
    connections,
  );
  for (const warmRate of WARM_UP.rates) await load.offer(warmRate, WARM_UP.seconds);
  await load.drain(DRAIN_MS);
  return load;
}

async function searchPeak(load: OpenLoopLoad, { deadlineMs }: OverloadOptions): Promise<Summary[]> {
  process.stderr.write('looking for the peak\n');
  const steps = await raiseRate(load, SEARCH.firstRate, deadlineMs);
  for (let before = 0; peakOf(steps) > REPEAT.gain * before; ) {
    before = peakOf(steps);
    steps.push(...(await raiseRate(load, REPEAT.fromShare * before, deadlineMs)));
  }
  return steps;
}

function peakOf(steps: readonly Summary[]): number {
  return Math.max(...steps.map(({ goodput }) => goodput));
}

async function raiseRate(load: OpenLoopLoad, firstRate: number, deadlineMs: number): Promise<Summary[]> {
  const steps: Summary[] = [];
  const isBeyond = ({ goodput, offered }: Summary): boolean => goodput < SEARCH.minShare * offered;
  for (let offered = firstRate; steps.length < 2 || !steps.slice(-2).every(isBeyond); offered *= SEARCH.growth) {
    const tallies = await load.offer(Math.round(offered), SEARCH.seconds);
    await load.drain(DRAIN_MS);
    steps.push(summaryOf(tallies, deadlineMs));
  }
  return steps;
}

const HEADING = ['', 'offered', 'goodput', 'p99 of OK, ms', 'refused', 'p50 of refusals', 'p99', 'other errors'];

function rowOf(name: string, one: Summary): string[] {
  const refusalMs = [one.refusedP50Ms, one.refusedP99Ms].map((ms) => (one.refused === 0 ? '-' : String(ms)));
  return [
    name,
    rateText(one.offered),
    rateText(one.goodput),
    String(one.okP99Ms),
    rateText(one.refused),
    ...refusalMs,
    String(one.failed),
  ];
}

function percent(share: number): string {
  return `${Math.round(100 * share)} %`;
}

function aimsText({ goodput, refused, refusedP99Ms }: Summary, peak: number, calmSeconds: number | undefined): string {
  const verdict = (isMet: boolean): string => (isMet ? 'met' : 'MISSED');
  return renderTable(
    ['', '', 'aim', 'measured'],
    [
      [
        verdict(goodput >= AIMS.goodputShare * peak),
        `goodput, of a peak of ${rateText(peak)}`,
        `>= ${100 * AIMS.goodputShare} %`,
        percent(goodput / peak),
      ],
      [
        verdict(refused > 0 && refusedP99Ms <= AIMS.refusalMs),
        'p99 of refusals',
        `<= ${AIMS.refusalMs} ms`,
        refused > 0 ? `${refusedP99Ms} ms` : 'none was refused',
      ],
      [
        verdict(calmSeconds !== undefined && calmSeconds <= AIMS.calmSeconds),
        'calm again after',
        `<= ${AIMS.calmSeconds} s`,
        calmSeconds === undefined ? 'not calm' : `${calmSeconds} s`,
      ],
    ],
  );
}
