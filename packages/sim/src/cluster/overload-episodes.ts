/**
 * The fault `overload` of a cluster run. During an episode all CPUs are slow, so that a few hundred requests are a
 * backlog of several seconds. A light load follows, still on slow CPUs, because a collapse sustains itself only under
 * load. The recovery is judged if the other faults leave the ring alone for long enough.
 *
 * All rates derive from the capacity at the start. Another fault can lower it severalfold, by moving a leader to
 * another data centre. The light load is then no longer light, so the episode is repeated with the current capacity.
 * That decision does not depend on how the ring has fared, and a verdict is never withdrawn.
 */
import { livenessViolations, RECOVERY_MS, servedPerSecond } from '../checkers/liveness.ts';
import { OpenLoopLoad } from '../load/open-loop-load.ts';
import { leaderDcsOf, leftoversOf, loadTargetOf } from './load-target.ts';
import { storedDataViolations, type Workload } from '../load/workload.ts';
import { HotKeyTransfers, PlainWrites } from '../load/write-workloads.ts';
import type { SimRandom } from '../random.ts';
import type { ClusterWorld } from './cluster-world.ts';
import type { CpuCosts } from './cpu-costs.ts';
import { COMMAND_TIMEOUT_MS } from './member-resp-server.ts';

export const EPISODE_CPU: CpuCosts = { routeMs: 2, runMs: 4, hintMs: 6, messageMs: 0.1, byteMs: 0.001 };

const CAPACITY_CONCURRENCY = 4;
const STEP_MS = 1000;
/** Replaces the measured capacity if another fault has stopped the ring. */
const MIN_CAPACITY_PER_SECOND = 2;
/** The pool has a connection for each request that the ring can serve in this time, which exceeds every timeout. */
const BACKLOG_SECONDS = 5;
const FACTOR = 5;
/** In some bursts the clients disconnect and try again, so that withdrawals meet the other faults. */
const CLIENT_TIMEOUTS_MS = [undefined, undefined, 300, 1000];
/** Less than half, because other faults can move the leaders, and so lower the capacity. */
const LIGHT_SHARE = 0.25;
/** An episode runs at most this often. */
const MAX_ROUNDS = 2;
const POLL_MS = 10;

export interface OverloadEpisodeHost {
  readonly world: ClusterWorld;
  readonly random: SimRandom;
  /** Otherwise the loads write at `sloppy`, at which an overload can cause hints. */
  readonly usesDefaults: boolean;
  /** Whether no other fault has affected the ring since this time. */
  isCalmSince(sinceMs: number): boolean;
  reportViolation(what: string): void;
}

export class OverloadEpisodes {
  readonly #host: OverloadEpisodeHost;
  readonly #transfers = new HotKeyTransfers(20);
  /** Their values are not checked, because clock jumps reorder hints, and lost disks lose them. */
  readonly #writes = new PlainWrites({ groups: 8, pipelineLength: 8 });
  #episode: Promise<void> | undefined;

  constructor(host: OverloadEpisodeHost) {
    this.#host = host;
  }

  get isActive(): boolean {
    return this.#episode !== undefined;
  }

  /** Runs an episode. No other may be active. */
  run(overloadMs: number): Promise<void> {
    const { random, world } = this.#host;
    const episode = this.#overload(random.pick<Workload>([this.#transfers, this.#writes]), overloadMs);
    this.#episode = world.slack.during(episode).finally(() => (this.#episode = undefined));
    return this.#episode;
  }

  async rest(): Promise<void> {
    await this.#episode;
  }

  /** Call when the ring has healed. */
  async checkFinalState(): Promise<string[]> {
    const { world } = this.#host;
    const wrongData = await world.settle(
      world.slack.during(storedDataViolations(loadTargetOf(world), [this.#transfers])),
    );
    const leftovers = await world.settle(world.slack.during(this.#leftovers(true)));
    return [...wrongData, ...livenessViolations({ leftovers })].map((what) => `overload: after healing, ${what}`);
  }

  async #overload(workload: Workload, overloadMs: number, round = 1): Promise<void> {
    const { random, world } = this.#host;
    const beganMs = world.scheduler.nowMs();
    const trial = await this.#connect(workload, CAPACITY_CONCURRENCY);
    const leaderDcs = leaderDcsOf(world);
    const measured = servedPerSecond(await trial.saturate(CAPACITY_CONCURRENCY, STEP_MS));
    trial.close();
    const capacity = Math.max(measured, MIN_CAPACITY_PER_SECOND);
    const load = await this.#connect(workload, Math.ceil(BACKLOG_SECONDS * capacity));
    load.setTimeout(random.pick(CLIENT_TIMEOUTS_MS));
    const burst = await load.offer(FACTOR * capacity, overloadMs);
    load.setTimeout(undefined);
    if (burst.abandoned > 0) world.probe.reached('overload: clients gave up');
    const lightPerSecond = LIGHT_SHARE * capacity;
    const after = await load.offer(lightPerSecond, RECOVERY_MS);
    world.trace.note(() => `overload: ${workload.constructor.name} ${JSON.stringify({ capacity, burst, after })}`);
    if (burst.dropped > burst.succeeded) world.probe.reached('overload: more requests dropped than served');
    if (Math.max(burst.maxLatencyMs, after.maxLatencyMs) > COMMAND_TIMEOUT_MS)
      world.probe.reached('overload: backlog beyond the timeout');
    const isDue = (): boolean => this.#host.isCalmSince(world.scheduler.nowMs() - RECOVERY_MS);
    for (let waitedMs = 0; !isDue() && waitedMs < RECOVERY_MS; waitedMs += 2 * STEP_MS)
      await load.offer(lightPerSecond, 2 * STEP_MS);
    const isOutdated = this.#hasFaultMovedLeaders(beganMs, leaderDcs);
    if (isOutdated) await this.#awaitBacklog(load);
    else if (isDue()) await this.#judge(load, lightPerSecond);
    load.close();
    if (!isOutdated || round === MAX_ROUNDS) return;
    world.probe.reached('overload: repeated after leaders changed data centre');
    await this.#overload(workload, overloadMs, round + 1);
  }

  /** Whether a leader changed data centre, and another fault occurred during the episode or shortly before it. */
  #hasFaultMovedLeaders(beganMs: number, dcsBefore: readonly (string | undefined)[]): boolean {
    if (this.#host.isCalmSince(beganMs - RECOVERY_MS)) return false;
    return leaderDcsOf(this.#host.world).some((dc, at) => dc !== undefined && dc !== (dcsBefore[at] ?? dc));
  }

  /** The backlog may drain slowly, but it must not stall. */
  async #awaitBacklog(load: OpenLoopLoad): Promise<void> {
    for (let before = Infinity; load.pendingCount > 0 && load.pendingCount < before;) {
      before = load.pendingCount;
      await load.drain(RECOVERY_MS);
    }
    if (load.pendingCount > 0 && this.#host.isCalmSince(this.#host.world.scheduler.nowMs() - RECOVERY_MS))
      this.#host.reportViolation(`overload: ${load.pendingCount} requests stay unanswered`);
  }

  async #connect(workload: Workload, connections: number): Promise<OpenLoopLoad> {
    const setup = this.#host.usesDefaults ? [] : [['TORC.LEVEL', 'WRITE', 'sloppy']];
    const load = new OpenLoopLoad({ ...loadTargetOf(this.#host.world), setup }, workload, connections);
    await this.#host.world.sleep(1);
    return load;
  }

  async #judge(load: OpenLoopLoad, offeredPerSecond: number): Promise<void> {
    const { world } = this.#host;
    const beganMs = world.scheduler.nowMs();
    load.forgetEarlierErrors();
    const counts = await load.offer(offeredPerSecond, 2 * STEP_MS);
    const late = await load.drain(COMMAND_TIMEOUT_MS);
    // With so few requests, those in progress at the end must count too.
    const errors = { ...late.errors, ...counts.errors };
    const recovered = { ...counts, succeeded: counts.succeeded + late.succeeded, errors, offeredPerSecond };
    const leftovers = { 'unanswered requests': load.pendingCount, ...(await this.#leftovers(false)) };
    if (!this.#host.isCalmSince(beganMs - RECOVERY_MS)) return;
    world.probe.reached('overload: recovery judged');
    for (const what of livenessViolations({ recovered, leftovers }))
      this.#host.reportViolation(`overload, at ${beganMs.toFixed(0)} ms: ${what}`);
  }

  /** Counts the work that stays in the ring. That is possible only while the run's other clients pause. */
  async #leftovers(haveClientsEnded: boolean): Promise<Readonly<Record<string, number>>> {
    const { world } = this.#host;
    const isEmpty = (): boolean => Object.values(leftoversOf(world)).every((count) => count === 0);
    for (let waitedMs = 0; !isEmpty() && waitedMs < COMMAND_TIMEOUT_MS; waitedMs += POLL_MS) {
      await world.sleep(POLL_MS);
      // The caller has one hold, and each pending request another.
      if (!haveClientsEnded && world.slack.holdCount > 1) return {};
    }
    world.probe.reached('overload: leftovers judged');
    return leftoversOf(world);
  }
}
