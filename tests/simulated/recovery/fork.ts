/** Makes a ring of three continue on an old copy of a disk, and reads the writes that its members then save. */
import { latin1Text } from '@torc/base/bytes';
import { readSmallFile } from '@torc/node/documents/small-file';
import type { SimRing } from '@torc/testkit/sim-ring';
import { isCaughtUp, start } from './ring.ts';

type Step = () => Promise<unknown>;

/** Runs `first` on n1 and n2, and then `second` on n3 and an earlier snapshot of n2, while n1 is stopped. */
export async function fork(ring: SimRing, first: Step, second?: Step): Promise<void> {
  const { world } = ring;
  await ring.stopNode('n3');
  await world.pass(1500);
  const image = ring.sim('n2').copyDisk();
  await first();
  await world.pass(500);
  await ring.stopNode('n1');
  ring.sim('n2').restoreDisk(image);
  await start(ring, 'n2', 'n3');
  await world.pass(3000);
  await second?.();
  await start(ring, 'n1');
  await world.pass(3000);
  await world.until(() => isCaughtUp(ring));
}

export function savedLines(ring: SimRing, id: string, kind = 'lost'): unknown[] {
  const bytes = readSmallFile(ring.sim(id).disk, `cluster/${kind}-writes.jsonl`, Infinity);
  const lines = bytes === undefined ? [] : latin1Text(bytes).trimEnd().split('\n');
  return lines.toSorted().map((line) => JSON.parse(line) as unknown);
}
