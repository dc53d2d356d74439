/**
 * The faults that the nemesis injects. Each one is injected, held for a while and healed, and returns whether it was
 * observed to take effect. All stay within the guarantees of docs/internals/failover.md.
 */
import { randomBytes, randomInt } from 'node:crypto';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Random } from '@torc/base/ports/random';
import type { NodeStatus } from '@torc/server/status';
import { OpenLoopLoad } from '@torc/sim/load/open-loop-load';
import { HotKeyTransfers, PlainWrites } from '@torc/sim/load/write-workloads';
import { loadTargetAt } from '../../clients/load-target.ts';
import { starve } from '../../processes/starve.ts';
import { until } from '../../until.ts';
import { NemesisClient } from '../client.ts';
import type { StampDisorder } from '../key-history.ts';
import type { FaultInjectableMachine } from './fault-injectable-machine.ts';
import type { OneWayProxyLink } from './proxy.ts';
import type { NemesisRing } from './ring.ts';
import { BROKEN_LINK_BOUND_MS, outagesDuring, SLOW_LEADER_BOUND_MS } from './serving-check.ts';

const LOOK_MS = 100;
const GREETING_MS = 60_000;
const WRITE_MS = 5000;
const FILLER_KEYS = 8;
const FILLER_BYTES = 256 * 1024;
const HOUR_MS = 3_600_000;
const OVERLOAD_CONNECTIONS = 300;
const OVERLOAD_PER_SECOND = 50_000;
/** The times in ms for which a starved node is stopped, and then runs. */
const DUTY_CYCLES = [
  [150, 30],
  [50, 50],
  [80, 20],
  [400, 100],
  [900, 100],
] as const;

export interface FaultContext {
  readonly ring: NemesisRing;
  readonly victim: FaultInjectableMachine;
  /** The nodes that no other fault is affecting, in random order. */
  readonly others: readonly FaultInjectableMachine[];
  readonly draw: Random;
  readonly longestMs: number;
  /** No other fault is injected while this one lasts. */
  readonly isAlone: boolean;
  /** Waits for `ms`, or until the fault must end. Resolves to whether the fault may continue. */
  readonly wait: (ms: number) => Promise<boolean>;
  /** Adds a line to the fault log. */
  readonly note: (text: string) => void;
  /** Reports that the ring did not overcome the fault in time, which fails the run. */
  readonly missedBound: (text: string) => void;
}

export interface Fault {
  readonly summary: string;
  readonly needs?: 'proxies' | 'small disks';
  /** No other fault is injected while this one lasts. */
  readonly isExclusive?: boolean;
  /** The ring must overcome this fault within a time. To check that, it is alone in every second of its rounds. */
  readonly hasBound?: boolean;
  /**
   * How the fault can make write timestamps disagree with real time. A write that was accepted without a leader (a
   * hint) is ordered by its timestamp, so it may then take effect out of real-time order.
   */
  readonly stampDisorder?: StampDisorder;
  readonly inject: (scene: FaultContext) => Promise<boolean>;
}

const LINK = { needs: 'proxies', stampDisorder: 'ties' } as const;
const PARTIAL = { ...LINK, hasBound: true } as const;
const DISK = { isExclusive: true, stampDisorder: 'skew' } as const;

const TABLE = {
  kill: { summary: 'kill -9, then a restart within 4 s', inject: (scene) => restart(scene, 'SIGKILL') },
  stop: { summary: 'a clean stop, then a restart within 4 s', inject: (scene) => restart(scene, 'SIGTERM') },
  stall: { summary: 'SIGSTOP for 1 to 60 s; one in four ends with kill -9', inject: stall },
  'stall-in-write': { summary: 'a stall between a file write and its acknowledgement', inject: stallInWrite },
  cut: { summary: 'one link, one node or two nodes are cut off for 1 to 20 s', ...LINK, inject: cut },
  'one-way': { summary: 'a cut in one direction only', ...LINK, inject: oneWay },
  slow: { summary: 'links are delayed by 20 ms to 2 s', ...LINK, inject: slow },
  'link-reset': { summary: 'one link resets all connections', ...PARTIAL, inject: resetLink },
  'link-hole': { summary: 'one link drops everything', ...PARTIAL, inject: (scene) => blockLink(scene, 'both') },
  'link-one-way': { summary: 'one link drops one direction', ...PARTIAL, inject: (scene) => blockLink(scene, 'one') },
  'link-lossy': { summary: 'one link loses 5 to 50 % of its transmissions', ...PARTIAL, inject: lossyLink },
  starved: { summary: 'a node is stopped for 50 to 90 % of the time, in short turns', hasBound: true, inject: starved },
  'full-disk': { summary: 'a disk is full for 1 to 10 s', needs: 'small disks', inject: fullDisk },
  clock: { summary: 'a wall clock jumps by 1 s to 1 h, either way, and back', stampDisorder: 'skew', inject: clock },
  overload: {
    summary: '300 clients send more than the ring can serve, for up to 20 s',
    inject: overload,
  },
  'lost-disk': { summary: 'kill -9, then a restart on an empty directory', ...DISK, inject: lostDisk },
  'old-copy': { summary: 'kill -9, then a restart on a copy from before the last start', ...DISK, inject: oldCopy },
  'two-nodes': { summary: 'two nodes are killed or stalled at the same time', isExclusive: true, inject: twoNodes },
  'rolling-restart': { summary: 'all nodes stop and start, one after the other', isExclusive: true, inject: rolling },
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof TABLE;

export const FAULTS: Readonly<Record<FaultName, Fault>> = TABLE;
export const FAULT_NAMES: readonly FaultName[] = Object.keys(TABLE) as FaultName[];

async function restart({ victim, draw, wait }: FaultContext, signal: 'SIGKILL' | 'SIGTERM'): Promise<boolean> {
  const hasStruck = await victim.end(signal);
  await wait(draw.fraction() * 4000);
  await victim.start();
  return hasStruck;
}

async function stall(scene: FaultContext): Promise<boolean> {
  return scene.victim.signal('SIGSTOP') && endStall(scene);
}

async function stallInWrite(scene: FaultContext): Promise<boolean> {
  const { victim } = scene;
  victim.armStall();
  await watch(scene, WRITE_MS, () => !victim.isStallArmed);
  return !victim.disarmStall() && endStall(scene);
}

async function endStall(scene: FaultContext): Promise<boolean> {
  const { victim, draw, wait, note } = scene;
  const [ms, isKilled] = [randomDurationMs(scene, 60_000), draw.below(4) === 0];
  note(`${victim.name} is suspended for up to ${ms} ms${isKilled ? ', and is then killed' : ''}`);
  await wait(ms);
  return isKilled ? restart(scene, 'SIGKILL') : victim.signal('SIGCONT');
}

function cut(scene: FaultContext): Promise<boolean> {
  return disruptLinks(scene, 'between', Infinity);
}

function oneWay(scene: FaultContext): Promise<boolean> {
  return disruptLinks(scene, scene.draw.below(2) === 0 ? 'from' : 'to', Infinity);
}

function slow(scene: FaultContext): Promise<boolean> {
  return disruptLinks(scene, 'between', logUniform(scene.draw, 20, 2000));
}

/**
 * Blocks or delays the traffic on some links between nodes. When the fault ends, the connections are either reset or
 * the withheld bytes are delivered, with equal probability.
 */
async function disruptLinks(scene: FaultContext, way: 'between' | 'from' | 'to', delayMs: number): Promise<boolean> {
  const { ring, victim, others, draw, wait, note } = scene;
  const shape = draw.below(4);
  const near = shape === 0 && others.length > 2 ? [victim, ...others.slice(0, 1)] : [victim];
  const far = shape === 1 ? others.slice(0, 1) : ring.machines.filter((machine) => !near.includes(machine));
  const pairs = near.flatMap((one) => far.map((other) => [one.index, other.index] as const));
  const wires = pairs.flatMap(([one, other]) => [
    ...(way === 'to' ? [] : [ring.network.wire(one, other)]),
    ...(way === 'from' ? [] : [ring.network.wire(other, one)]),
  ]);
  const hindered = (): number => wires.reduce((sum, wire) => sum + wire.delayedChunks, 0);
  const [before, ms, isReset] = [hindered(), randomDurationMs(scene, 20_000), draw.below(2) === 0];
  const arrow = { between: '<->', from: '->', to: '<-' }[way];
  const effect = delayMs === Infinity ? 'is cut' : `takes ${delayMs} ms`;
  note(`${namesOf(near)} ${arrow} ${namesOf(far)} ${effect} for up to ${ms} ms${isReset ? ', and is then reset' : ''}`);
  for (const wire of wires) wire.delayMs = delayMs;
  await wait(ms);
  if (isReset) for (const [one, other] of pairs) ring.network.reset(one, other);
  for (const wire of wires) wire.delayMs = 0;
  return hindered() > before;
}

function resetLink(scene: FaultContext): Promise<boolean> {
  return breakLink(scene, async (one, other, hold) => {
    using _ = scene.ring.network.reject(one, other);
    await hold();
    return true;
  });
}

function blockLink(scene: FaultContext, directions: 'one' | 'both'): Promise<boolean> {
  return impairWires(scene, directions, (wire, isOn) => (wire.delayMs = isOn ? Infinity : 0));
}

function lossyLink(scene: FaultContext): Promise<boolean> {
  const [percent, losses] = [logUniform(scene.draw, 5, 50), scene.draw.fork('losses')];
  scene.note(`${percent} % of the transmissions are lost`);
  return impairWires(scene, 'both', (wire, isOn) => (wire.isLost = () => isOn && losses.below(100) < percent));
}

function impairWires(
  scene: FaultContext,
  directions: 'one' | 'both',
  impair: (wire: OneWayProxyLink, isOn: boolean) => unknown,
): Promise<boolean> {
  const { network } = scene.ring;
  return breakLink(scene, async (one, other, hold) => {
    const [forth, back] = [network.wire(one, other), network.wire(other, one)];
    const wires = directions === 'both' ? [forth, back] : [scene.draw.below(2) === 0 ? forth : back];
    const hindered = (): number => wires.reduce((sum, wire) => sum + wire.delayedChunks, 0);
    const before = hindered();
    for (const wire of wires) impair(wire, true);
    await hold();
    for (const wire of wires) impair(wire, false);
    return hindered() > before;
  });
}

/** Breaks the link between the victim and one other node. `breakWhile` calls `hold` while the link is broken. */
async function breakLink(
  scene: FaultContext,
  breakWhile: (one: number, other: number, hold: () => Promise<void>) => Promise<boolean>,
): Promise<boolean> {
  const { ring, victim, others, isAlone, longestMs, wait, note } = scene;
  const [other] = others as [FaultInjectableMachine];
  const ms = Math.min((isAlone ? BROKEN_LINK_BOUND_MS : 0) + randomDurationMs(scene, 20_000), longestMs);
  if (isAlone) await ring.settle();
  note(`the link to ${other.name} is broken for up to ${ms} ms`);
  return breakWhile(victim.index, other.index, () => checkServing(scene, BROKEN_LINK_BOUND_MS, wait(ms)));
}

async function starved(scene: FaultContext): Promise<boolean> {
  const { ring, victim, draw, isAlone, note } = scene;
  const [stoppedMs, runningMs] = DUTY_CYCLES[draw.below(DUTY_CYCLES.length)] ?? DUTY_CYCLES[0];
  const ms = randomDurationMs(scene, 20_000);
  if (isAlone) await ring.settle();
  note(`${victim.name} is stopped for ${stoppedMs} ms and runs for ${runningMs} ms, in turn`);
  await using _ = starve((signal) => victim.signal(signal), { stoppedMs, runningMs });
  const handedOver = isAlone ? checkHandOver(scene) : Promise.resolve();
  await checkServing(
    scene,
    SLOW_LEADER_BOUND_MS,
    handedOver.then(() => scene.wait(ms)),
  );
  return victim.isRunning;
}

async function checkHandOver(scene: FaultContext): Promise<void> {
  const { victim, longestMs, wait, note, missedBound } = scene;
  if (longestMs < SLOW_LEADER_BOUND_MS) return;
  const beganMs = performance.now();
  const leadsNothing = async (): Promise<boolean> => (await victim.status())?.ring?.leaders?.leads === 0;
  if (await watch(scene, SLOW_LEADER_BOUND_MS, leadsNothing))
    note(`${victim.name} leads nothing after ${Math.round(performance.now() - beganMs)} ms`);
  else if (await wait(0)) missedBound(`${victim.name} still leads after ${SLOW_LEADER_BOUND_MS} ms`);
}

/** Waits for `during`. If the fault is alone, every node must serve meanwhile. */
async function checkServing(scene: FaultContext, boundMs: number, during: Promise<unknown>): Promise<void> {
  const { ring, draw, isAlone, missedBound } = scene;
  if (isAlone) for (const line of await outagesDuring(during, ring.machines, boundMs, draw)) missedBound(line);
  await during;
}

/**
 * Fills a node's disk, and writes large values to use up the space left in its files. The fault's duration counts from
 * when the node reports that the disk is full.
 */
async function fullDisk(scene: FaultContext): Promise<boolean> {
  const { victim, draw, note } = scene;
  const [ms, takesReserve] = [randomDurationMs(scene, 10_000), draw.below(2) === 0];
  victim.disk?.fill();
  using client = new NemesisClient([victim.port], draw.fork('filler'), true);
  const isFull = await watch(scene, 15_000, async () => {
    await client.ask(['SET', `filler:${randomInt(FILLER_KEYS)}`, randomBytes(FILLER_BYTES).toString('base64')]);
    return (await victim.status())?.engine.isDiskFull === true;
  });
  if (isFull) {
    note(`${victim.name} has a full disk for up to ${ms} ms${takesReserve ? ', and loses its reserve' : ''}`);
    await watch(scene, ms, () => {
      if (takesReserve) victim.disk?.topUp();
      return false;
    });
  }
  victim.disk?.makeRoom();
  return isFull;
}

async function clock(scene: FaultContext): Promise<boolean> {
  const { victim, draw, wait, note } = scene;
  const offsetMs = logUniform(draw, 1000, HOUR_MS) * (draw.below(2) === 0 ? 1 : -1);
  const ms = randomDurationMs(scene, 10_000);
  note(`the clock of ${victim.name} is off by ${offsetMs} ms for up to ${ms} ms`);
  victim.setClock(offsetMs);
  const isOff = await watch(scene, WRITE_MS, async () => {
    const { timeMs = Number.NaN, clockAheadMs = 0 }: Partial<NodeStatus> = (await victim.status()) ?? {};
    return Math.abs(timeMs - clockAheadMs - Date.now() - offsetMs) < Math.abs(offsetMs) / 2;
  });
  await wait(ms);
  victim.setClock(0);
  return isOff;
}

/** Keeps many connections busy with pipelines of writes, or with transactions on one key, and then abandons them. */
async function overload(scene: FaultContext): Promise<boolean> {
  const { ring, draw, longestMs, wait, note } = scene;
  const [ms, hasHotKey] = [Math.min(5000 + draw.below(15_000), longestMs), draw.below(2) === 0];
  note(`${hasHotKey ? 'transactions on one key' : 'pipelines of writes'} overload the ring for up to ${ms} ms`);
  const workload = hasHotKey ? new HotKeyTransfers(1000) : new PlainWrites({ groups: 100, pipelineLength: 100 });
  const load = new OpenLoopLoad(loadTargetAt(ring.ports), workload, OVERLOAD_CONNECTIONS);
  let hasBacklog = false;
  for (const untilMs = performance.now() + ms; performance.now() < untilMs && (await wait(0));) {
    const { dropped } = await load.offer(OVERLOAD_PER_SECOND, LOOK_MS);
    hasBacklog ||= dropped > 0 && load.pendingCount > OVERLOAD_CONNECTIONS / 2;
  }
  load.close();
  return hasBacklog;
}

function lostDisk(scene: FaultContext): Promise<boolean> {
  return replaceDisk(scene, undefined);
}

/**
 * Simulates restoring a node from an outdated backup. It copies the node's data, restarts the node and runs it for a
 * while, and then restores the copy. The peers can detect that the restored data is outdated: they have recorded the
 * node's restart, whereas the copy has no record of it.
 */
async function oldCopy(scene: FaultContext): Promise<boolean> {
  const { victim, wait } = scene;
  const copy = join(victim.folder, 'old-copy');
  await victim.end('SIGTERM');
  rmSync(copy, { recursive: true, force: true });
  cpSync(victim.data, copy, { recursive: true });
  await victim.start();
  await wait(randomDurationMs(scene, 10_000));
  return replaceDisk(scene, copy);
}

/**
 * Replaces a node's data with an old copy or an empty disk.
 *
 * Before the replacement, it waits until all replicas have caught up. Data lost in an earlier fault must be rebuilt
 * first, and this node may hold the only copy of a write that was accepted without a leader.
 *
 * After the replacement, it waits until a peer has detected the data loss, because the next fault might stop the peers.
 * It does not wait for the node's data to be rebuilt.
 */
async function replaceDisk({ ring, victim, note }: FaultContext, copy: string | undefined): Promise<boolean> {
  await ring.settle();
  const epoch = (await victim.status())?.ring?.epoch ?? Infinity;
  await victim.end('SIGKILL');
  note(`${victim.name} gets ${copy === undefined ? 'an empty disk' : 'its old copy'}`);
  rmSync(victim.data, { recursive: true });
  if (copy !== undefined) cpSync(copy, victim.data, { recursive: true });
  await victim.start();
  return until(`the ring notices the disk of ${victim.name}`, GREETING_MS, async () => {
    const now = (await victim.status())?.ring;
    return now?.standing === 'sound' && now.epoch > epoch;
  });
}

async function twoNodes(scene: FaultContext): Promise<boolean> {
  const strikes = [scene.victim, ...scene.others.slice(0, 1)].map((victim) => {
    const own = { ...scene, victim, draw: scene.draw.fork(victim.name), longestMs: Math.min(scene.longestMs, 10_000) };
    if (own.draw.below(3) === 0) return stall(own);
    scene.note(`${victim.name} is killed`);
    return restart(own, 'SIGKILL');
  });
  return (await Promise.all(strikes)).every(Boolean);
}

/** A rolling restart without waiting for catch-up: each node stops as soon as the previous one is ready. */
async function rolling({ victim, others, wait }: FaultContext): Promise<boolean> {
  for (const machine of [victim, ...others]) {
    if (!(await wait(0))) return false;
    await machine.end('SIGTERM');
    await machine.start();
  }
  return true;
}

/** Resolves to whether `holds` becomes true within `ms`. */
async function watch({ wait }: FaultContext, ms: number, holds: () => boolean | Promise<boolean>): Promise<boolean> {
  const untilMs = performance.now() + ms;
  do {
    if (await holds()) return true;
  } while (performance.now() < untilMs && (await wait(LOOK_MS)));
  return false;
}

function randomDurationMs({ draw, longestMs }: FaultContext, maxMs: number): number {
  return logUniform(draw, 1000, Math.min(maxMs, longestMs));
}

/** Returns a random integer between `min` and `max`, in which each order of magnitude is equally likely. */
function logUniform(draw: Random, min: number, max: number): number {
  return Math.round(min * (max / min) ** draw.fraction());
}

function namesOf(machines: readonly FaultInjectableMachine[]): string {
  return machines.map(({ name }) => name).join(',');
}
