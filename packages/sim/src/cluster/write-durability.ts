/**
 * Checks that an acknowledged write is on as many disks as its consistency level requires. At the moment of the
 * acknowledgement, each replica's disk is copied, keeping only the data that would survive a power failure. The copies
 * are opened and checked after the run.
 */
import type { Level } from '@torc/base/consistency-level';
import { composeNodeParts } from '@torc/node/compose';
import { TorcNode } from '@torc/node/node';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { SimClock } from '../clock.ts';
import { SimDisk, type DiskImage } from '../disk/disk.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';
import { randomEngineOptions, createEnginePorts } from '../runs/engine-setup.ts';
import { Scheduler } from '../scheduler.ts';
import { formatDbAndKey, readLocalRecord } from './buckets.ts';
import type { ClientRequest } from './call-log.ts';

export interface WriteDurabilityCheckInput {
  /** The write whose durability is checked. No other write uses its key. */
  readonly write: ClientRequest;
  readonly disks: readonly { readonly dc: string; readonly image: DiskImage }[];
}

export async function checkWriteDurability({ write, disks }: WriteDurabilityCheckInput): Promise<readonly string[]> {
  const { level } = write;
  for (const group of Map.groupBy(disks, ({ dc }) => (level === 'each_quorum' ? dc : '')).values()) {
    let missing = needed(level, group.length);
    for (const { image } of group) if (missing > 0 && (await holds(image, write))) missing -= 1;
    if (missing > 0)
      return [
        `key ${formatDbAndKey(write)}: a write at [${level}] was acknowledged while it was missing from ${missing} required disks`,
      ];
  }
  return [];
}

function needed(level: Level, replicas: number): number {
  const count = level === 'all' ? replicas : level === 'three' ? 3 : typeof level === 'number' ? level : 0;
  return Math.max(count, (replicas >> 1) + 1);
}

async function holds(image: DiskImage, write: ClientRequest): Promise<boolean> {
  const clock = new SimClock(new Scheduler());
  const random = new SimRandom('copy of a disk');
  const disk = new SimDisk({ clock, random }, { image });
  const ports = createEnginePorts({ clock, disk, random, probe: new SimCoverageAndFaultProbe({ random, cruelty: 0 }) });
  const options = { ...DEFAULT_NODE_OPTIONS, engine: randomEngineOptions(random) };
  const deaf = { durable(): void {}, refused(): void {}, stopped(): void {} };
  const parts = await clock.scheduler.settle(composeNodeParts(ports, deaf, options, { actor: 1, isStandalone: false }));
  return readLocalRecord(new TorcNode(parts), write) !== undefined;
}
