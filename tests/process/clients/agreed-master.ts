/** Finds the node that a ring names to Sentinel clients. */
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import type { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

/** Waits until all running nodes name the same running master. */
export function agreedMaster(ring: TorcRing): Promise<TorcProcess> {
  const running = ring.nodes.filter(({ isRunning }) => isRunning);
  return until('the nodes agree on the master', 60_000, async () => {
    const named = running.map(async ({ port }) => {
      using client = await RawRespClient.connect(port);
      return Number(((await client.command('SENTINEL', 'get-master-addr-by-name', 'mymaster')) as Buffer[])[1]);
    });
    const ports = await Promise.all(named);
    return running.find(({ port }) => ports.every((one) => one === port));
  });
}
