/** Connects the simulator's open-loop loads to real nodes on this machine. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createDialer } from '@torc/client/socket';
import type { LoadTarget } from '@torc/sim/load/load-connection';

export function loadTargetAt(ports: readonly number[]): LoadTarget {
  const dial = createDialer(undefined, new Uint8Array(64 * 1024));
  return {
    nodeCount: ports.length,
    nowMs: () => performance.now(),
    sleep: (ms) => sleep(ms),
    dial: (node, events) => dial(`127.0.0.1:${ports[node]}`, events),
  };
}
