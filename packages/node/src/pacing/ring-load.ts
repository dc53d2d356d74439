/** Summarizes the members' gossip about their clients, for background work that affects the whole ring. */
import type { GossipHost } from '../membership/gossip-host.ts';
import type { RingView } from '../membership/ring-view.ts';

/**
 * Below this total rate a ring counts as idle, because its pacers would mostly measure the commits of the background
 * work itself. A forwarded command counts twice.
 */
const IDLE_COMMANDS_PER_SECOND = 100;

export interface RingLoad {
  readonly hasClients: boolean;
  /** The lowest allowance (`shares.ts`) of the members that run or forward commands. */
  readonly lowestAllowance: number;
}

export function ringLoadOf(ring: Pick<RingView, 'topology'>, gossip: Pick<GossipHost, 'factsIfAlive'>): RingLoad {
  let [commandsPerSecond, throttlePercent] = [0, 0];
  for (const { actor } of ring.topology.members) {
    const facts = gossip.factsIfAlive(actor);
    if (facts === undefined || facts.commandsPerSecond === 0) continue;
    commandsPerSecond += facts.commandsPerSecond;
    throttlePercent = Math.max(throttlePercent, facts.throttlePercent);
  }
  return { hasClients: commandsPerSecond >= IDLE_COMMANDS_PER_SECOND, lowestAllowance: 1 - throttlePercent / 100 };
}
