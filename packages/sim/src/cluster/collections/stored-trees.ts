/** Checks the collections that the members of a healed ring store. */
import { DamageError } from '@torc/base/errors';
import { checkCollections } from '@torc/node/collector/check-collections';
import type { ClusterWorld } from '../cluster-world.ts';
import type { SimMember } from '../sim-member.ts';

const COLLECTED_WITHIN_MS = 60_000;
const LOOK_EVERY_MS = 3000;

/** Every tree must be valid at once. The collector gets some time to free the unreachable pages. */
export async function checkStoredCollections(world: ClusterWorld): Promise<string[]> {
  for (let waitedMs = 0; ; waitedMs += LOOK_EVERY_MS) {
    const found = world.members.map(faultsAt);
    const broken = found.flatMap((faults) => faults.broken);
    const unreachable = found.flatMap((faults) => faults.unreachable);
    if (broken.length > 0) return broken;
    if (unreachable.length === 0 || waitedMs >= COLLECTED_WITHIN_MS) return unreachable;
    world.slack.wake();
    await world.pass(LOOK_EVERY_MS);
  }
}

function faultsAt({ id, isCorrupted, member }: SimMember): {
  readonly broken: string[];
  readonly unreachable: string[];
} {
  try {
    const { broken = [], unreachable = [] } = member === undefined ? {} : checkCollections(member.node.engine);
    return {
      broken: broken.slice(0, 1).map((what) => `${id} has a broken collection\n${what}`),
      unreachable: unreachable.slice(0, 1).map((what) => `${id} keeps unreachable pages\n${what}`),
    };
  } catch (error) {
    // An injected bit flip can lie in a block that the member has not read yet.
    if (!(error instanceof DamageError && isCorrupted)) throw error;
    return { broken: [], unreachable: [] };
  }
}
