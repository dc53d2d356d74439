/**
 * Reports the elections that no fault caused. It polls each node's count of the terms that it has begun as leader.
 *
 * The effects of a fault outlast it, because preferred leaders regain their partitions only after they have caught up.
 * So a calm period begins once all faults have ended and every node leads the partitions for which it is preferred.
 * Every term that begins in a calm period is reported, including hand-overs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { SlownessVerdict } from '@torc/ring/membership/slow-members';
import type { NodeStatus } from '@torc/server/status';
import type { FaultInjectableMachine, EventLoopPause } from './fault-injectable-machine.ts';

const POLL_MS = 500;

/** A calm period begins after this time even if leaders keep changing, since the faults no longer explain that. */
const MAX_SETTLE_MS = 90_000;

/** A member that was slow regains its partitions within this time after its probation. */
const RETURN_MS = 20_000;

/** An election is reported with each node's longest pause in this time before it. */
const CAUSE_MS = 3000;

type Watched = Pick<FaultInjectableMachine, 'name' | 'status' | 'pauses'>;

export class ElectionMonitor {
  /** One line for each poll that found new terms in a calm period. */
  readonly unprovoked: string[] = [];
  /** The total length of the calm periods. */
  calmMs = 0;
  readonly #machines: readonly Watched[];

  constructor(machines: readonly Watched[]) {
    this.#machines = machines;
  }

  /** Waits for the ring to settle, and then watches it for `ms`. No fault may be injected meanwhile. */
  async watch(ms: number, signal: AbortSignal): Promise<void> {
    const giveUpMs = performance.now() + MAX_SETTLE_MS;
    let before = await this.#poll();
    let returnsByMs = 0;
    while (!before.every(isSettled) && performance.now() < giveUpMs && !signal.aborted) {
      await sleep(POLL_MS);
      before = await this.#poll();
      if (before.some((status) => ownVerdictOf(status) !== undefined)) returnsByMs = performance.now() + RETURN_MS;
    }
    if (performance.now() >= giveUpMs) this.#reportSlowMembers(before);
    // After repeated faults, a probation can outlast the wait. Its end would look like an election without a fault.
    if (Number.isFinite(ms) && !before.every(isSettled) && performance.now() < returnsByMs) return;
    const [beganMs, earlierMs] = [performance.now(), this.calmMs];
    while (this.calmMs - earlierMs < ms && !signal.aborted) {
      const sinceMs = Date.now();
      await sleep(POLL_MS);
      const now = await this.#poll();
      this.#compare(before, now, sinceMs);
      before = now.map((status, at) => status ?? before[at]);
      this.calmMs = earlierMs + performance.now() - beganMs;
    }
  }

  /** A false verdict moves leaders only once, and would then keep the ring from ever having a calm period. */
  #reportSlowMembers(statuses: readonly (NodeStatus | undefined)[]): void {
    for (const [at, { name }] of this.#machines.entries()) {
      const verdict = ownVerdictOf(statuses[at]);
      if (verdict?.isRecovering === false)
        this.unprovoked.push(`${new Date().toISOString()} without a fault, ${name} is slow (${verdict.cause})`);
    }
  }

  #poll(): Promise<(NodeStatus | undefined)[]> {
    return Promise.all(this.#machines.map((machine) => machine.status()));
  }

  #compare(
    before: readonly (NodeStatus | undefined)[],
    now: readonly (NodeStatus | undefined)[],
    sinceMs: number,
  ): void {
    const gains = this.#machines.flatMap(({ name }, at) => {
      const terms = termsOf(now[at]) - termsOf(before[at]);
      return terms > 0 ? [`${name} became leader of ${terms} partitions (${causesOf(before[at], now[at])})`] : [];
    });
    if (gains.length === 0) return;
    const pauses = this.#machines.flatMap((machine) => {
      const recent = machine.pauses().filter(({ endMs }) => endMs >= sinceMs - CAUSE_MS);
      const [longest] = recent.sort((a, b) => b.ms - a.ms);
      return longest === undefined ? [] : [`${machine.name} ${formatEventLoopPause(longest)}`];
    });
    const cause = pauses.length === 0 ? 'no node paused' : pauses.join(', ');
    this.unprovoked.push(`${new Date().toISOString()} without a fault, ${gains.join(', ')}; ${cause}`);
  }
}

export function formatEventLoopPause({ ms, cpuMs }: EventLoopPause): string {
  return `paused for ${ms} ms (${cpuMs} ms of CPU time)`;
}

/** NaN if the node did not answer. */
function termsOf(status: NodeStatus | undefined): number {
  return status?.ring?.leaders?.terms ?? Number.NaN;
}

/** An election may have been counted one poll before its term began, in which case the totals are shown. */
function causesOf(before: NodeStatus | undefined, now: NodeStatus | undefined): string {
  const earlier = before?.ring?.leaders?.elections ?? {};
  const risen = Object.entries(now?.ring?.leaders?.elections ?? {}).filter(
    ([cause, count]) => count !== earlier[cause],
  );
  return (
    risen.map(([cause]) => cause).join(', ') || `no new election; totals since its start: ${JSON.stringify(earlier)}`
  );
}

function ownVerdictOf(status: NodeStatus | undefined): SlownessVerdict | undefined {
  return status?.ring?.members.find(({ actor }) => actor === status.ring?.actor)?.gossip?.facts?.slowness?.verdict;
}

function isSettled(status: NodeStatus | undefined): boolean {
  const { actor, leaders, members = [] } = status?.ring ?? {};
  if (leaders === undefined || leaders.leaderless > 0 || Object.values(leaders.behind).some((count) => count > 0)) {
    return false;
  }
  const own = members.find((member) => member.actor === actor);
  return leaders.leads === own?.firstSeats && members.every(({ isUp, fillingSeats }) => isUp && fillingSeats === 0);
}
