/** Explains why a member does not lead although it is up. */
import type { SlownessCause, SlownessVerdict } from '@torc/ring/membership/slow-members';
import type { ClusterView } from './cluster-view.ts';

const CAUSES: Readonly<Record<SlownessCause, (delay: number) => readonly [finding: string, remedy: string]>> = {
  paused: (percent) => [`its process is paused ${percent} % of the time`, 'check its CPU quota, its host and swapping'],
  cpu: (percent) => [
    `it waits for a CPU ${(percent / 100).toFixed(1)} times as long as it runs`,
    'check its priority, its CPU quota and other processes on its machine',
  ],
  disk: (ms) => [`its disk syncs take ${ms} ms or more`, 'check its disk with iostat -x 1'],
  network: (ms) => [`round trips in its data centre take ${ms} ms or more`, 'check its network interface and its --dc'],
  loss: (ms) => [
    `most of its links lose packets or are congested, which delays answers by ${ms} ms or more`,
    'check its network interface, cable and switch port with ip -s link and ping',
  ],
};

export function slowMemberWarnings({ ring }: ClusterView): string[] {
  return ring.members.flatMap(({ node, gossip }) => {
    const verdict = gossip.health === 'down' ? undefined : gossip.facts?.slowness?.verdict;
    return verdict === undefined ? [] : verdictText(node, verdict);
  });
}

function verdictText(node: string, { cause, delay, isRecovering }: SlownessVerdict): string {
  if (isRecovering) return `${node} was recently slow (${cause}): it will lead again if it stays healthy`;
  const [finding, remedy] = CAUSES[cause](delay);
  return `${node} is slow, and leads only as a last resort, because ${finding}: ${remedy}`;
}
