/** Summarizes the members' gossip about their clients, for background work that affects the whole ring. */
import type { GossipedMemberStatus } from '@torc/cluster/gossip/messages';
import type { RingLoad } from '@torc/node/pacing/background-work-pacer';

/**
 * Below this total rate a ring counts as idle, because its pacers would mostly measure the commits of the background
 * work itself. A forwarded command counts twice.
 */
const IDLE_COMMANDS_PER_SECOND = 100;

/** `statuses` has `undefined` for a member that is down. */
export function ringLoadOf(statuses: readonly (GossipedMemberStatus | undefined)[]): RingLoad {
  let [commandsPerSecond, throttlePercent] = [0, 0];
  for (const facts of statuses) {
    if (facts === undefined || facts.commandsPerSecond === 0) continue;
    commandsPerSecond += facts.commandsPerSecond;
    throttlePercent = Math.max(throttlePercent, facts.throttlePercent);
  }
  return { hasClients: commandsPerSecond >= IDLE_COMMANDS_PER_SECOND, lowestAllowance: 1 - throttlePercent / 100 };
}
