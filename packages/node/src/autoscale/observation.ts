/** From the loads that members tell to the inputs of a decision. */
import type { Observation } from '@torc/cluster/autoscale/decide';
import { type MemberLoad, ringHeat } from '../balancing/load-survey.ts';

/** `loads`: of those among the `nodes` members that have answered. */
export function loadObservation(
  nodes: number,
  loads: readonly MemberLoad[],
): Omit<Observation, 'isChanging' | 'isReplicated'> {
  const most = (valueOf: (load: MemberLoad) => number): number => Math.max(0, ...loads.map(valueOf));
  const mean = (valueOf: (load: MemberLoad) => number): number => sum(loads.map(valueOf)) / Math.max(1, loads.length);
  const heat = [...ringHeat(loads).values()];
  const hottest = heat.reduce((max, one) => Math.max(max, one), 0);
  // Reads of copies are no partition's heat, and more nodes take more of them.
  const allHeat = Math.max(1, sum(heat), sum(loads.map(({ commandsPerSecond }) => commandsPerSecond)));
  return {
    nodes,
    silent: nodes - loads.length,
    disk: thousandths(most(({ dataBytes, freeBytes }) => dataBytes / Math.max(1, dataBytes + freeBytes))),
    eventLoop: thousandths(mean(({ busyPermille }) => busyPermille / 1000)),
    p99Ms: most(({ p99Us }) => p99Us / 1000),
    commands: Math.round(mean(({ commandsPerSecond }) => commandsPerSecond)),
    hotPartition: thousandths(hottest / allHeat),
  };
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function thousandths(share: number): number {
  return Math.round(1000 * share) / 1000;
}
