/** Checks the live bytes that the members of a healed ring report, against their records and their budget. */
import { equalBytes } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { unstoredBytesOf } from '@torc/node/eviction/unstored-bytes';
import type { RingMember } from '@torc/control/member';
import { forEachRecordSync } from '@torc/ring/replication/replica-store/record-scan';
import { isFeedBucket, databaseOfBucket, KEY_PREFIX_BYTES, readBucketFromKeyPrefix } from '@torc/storage/key';
import type { ClusterWorld } from '../cluster-world.ts';

const SETTLED_WITHIN_MS = 60_000;
const LOOK_EVERY_MS = 3000;

/** Allows for `WARM_MARGIN`: a leader with comparatively warm keys evicts only at 3 % above the budget. */
const MAX_BUDGET_SHARE = 1.04;

export async function checkStoredSizes(world: ClusterWorld, db: number): Promise<string[]> {
  for (let waitedMs = 0; ; waitedMs += LOOK_EVERY_MS) {
    const first = world.members[0]?.member;
    const problems = world.members.flatMap(({ id, isCorrupted, member }) => {
      const problem = member && first && problemAt(member, first, db, isCorrupted);
      return problem === undefined ? [] : [`after healing: ${id} ${problem}`];
    });
    if (problems.length === 0 || waitedMs >= SETTLED_WITHIN_MS) return problems;
    world.slack.wake();
    await world.pass(LOOK_EVERY_MS);
  }
}

function problemAt(member: RingMember, first: RingMember, db: number, isCorrupted: boolean): string | undefined {
  const { evictor } = member.node;
  const [own, other] = [evictor.settings.document.bytes, first.node.evictor.settings.document.bytes];
  if (!equalBytes(own, 0, own.length, other, 0, other.length)) return 'has other eviction settings than its peers';
  const storedBytes = liveBytesOf(member, db);
  if (storedBytes === undefined) return isCorrupted ? undefined : 'has a damaged block';
  const reportedBytes = evictor.status().databases.find((one) => one.db === db)?.liveBytes;
  if (reportedBytes !== storedBytes) return `reports ${reportedBytes} live bytes, but stores ${storedBytes}`;
  const { maxBytes } = evictor.settings.budgetOf(db);
  return storedBytes > MAX_BUDGET_SHARE * maxBytes ? `stores ${storedBytes} bytes, above ${maxBytes}` : undefined;
}

/**
 * Adds up the database's live records on a member. Returns `undefined` if it finds a block with an injected bit flip.
 */
function liveBytesOf({ leaders: { partitions }, node }: RingMember, db: number): number | undefined {
  const ranges = [...partitions.all()]
    .filter(({ partition }) => partitions.replicasOf(partition).includes(node.identity.actor))
    .flatMap(({ partition }) => partitions.rangesOf(partition))
    .filter(({ from }) => databaseOfBucket(readBucketFromKeyPrefix(from, 0)) === db)
    // A budget does not cover the database's change feed.
    .filter(({ from }) => !isFeedBucket(readBucketFromKeyPrefix(from, 0)));
  let bytes = 0;
  try {
    for (const range of ranges) {
      forEachRecordSync(node.engine, [range], ({ keyStart, keyEnd, recordBytes, recordStart, recordEnd }) => {
        if (winningSiblingIsTombstone(recordBytes, recordStart)) return;
        bytes +=
          keyEnd - keyStart - KEY_PREFIX_BYTES + recordEnd - recordStart + unstoredBytesOf(recordBytes, recordStart);
      });
    }
    return bytes;
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    return undefined;
  }
}
