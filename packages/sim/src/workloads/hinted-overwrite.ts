/**
 * Checks hinted writes to keys that hold lists. One member is cut off, reads its own copy, and accepts strings and
 * deletes as hints, while the others go on pushing. The newer write must win whole, and no hint or losing version may
 * have a head.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { PlantedBug } from '@torc/base/ports/probe';
import type { TorcRecord } from '@torc/base/record/record';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { EngineKey } from '@torc/storage/key';
import { readLocalRecord } from '../cluster/buckets.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { sendPipeline, generateListElements, findStoredCollectionCorruption } from './list-client.ts';
import { createSmallRingFixture } from './small-ring.ts';

const LENGTH = 100;
const KEYS = ['set-wins', 'del-wins', 'set-loses', 'del-loses', 'expired', 'replaced'];
const EMPTY_CONTEXT = '01';

export async function runHintedWriteOverListWorkload(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const { violations, world } = createSmallRingFixture(seed, 'hints', {
    planted,
    racks: ['r', 'r', 'r'],
    partitionBits: 0,
    levels: SLOPPY_LEVELS,
  });
  const [first, , apart] = world.members as [SimMember, SimMember, SimMember];
  const expect = async (at: SimMember, line: string, wanted: RegExp): Promise<void> => {
    const [reply = 'nothing'] = await sendPipeline(world, at, line);
    if (!wanted.test(reply)) violations.push(`${line} at ${at.id} answered ${reply.slice(0, 100)}`);
  };
  await world.start();
  const pushes = KEYS.map((key) => `RPUSH ${key} ${generateListElements('e', LENGTH)}`);
  await sendPipeline(world, first, ...pushes, 'PEXPIRE expired 1000');
  await sendPipeline(world, first, 'EXPIRE set-loses 1000', 'SET replaced text');
  await expect(first, 'TYPE replaced', /^string$/);
  await world.pass(100);

  const cut = world.network.isolate([apart.host]);
  await world.pass(3000);
  await expect(apart, 'TYPE set-wins', /^list$/);
  await expect(apart, 'EXISTS set-wins', /^1$/);
  await expect(apart, 'TTL set-loses', /^99\d$/);
  await expect(apart, 'GET set-wins', /^WRONGTYPE/);
  await expect(apart, 'LLEN set-wins', /^UNAVAILABLE/);
  const [, last] = await sendPipeline(world, apart, 'TORC.LEVEL READ one', 'LINDEX set-wins -1');
  if (last?.startsWith(`e${LENGTH - 1}.`) !== true) violations.push(`a read of the own copy answered ${last}`);

  await sendPipeline(world, first, 'RPUSH set-wins early', 'RPUSH del-wins early');
  await sendPipeline(world, apart, 'SET set-wins text', 'DEL del-wins', 'SET set-loses text', 'DEL del-loses');
  await expect(apart, `TORC.PUT expired text CONTEXT ${EMPTY_CONTEXT}`, /dot/);
  await expect(apart, 'GET set-wins', /^text$/);
  for (const key of KEYS) {
    const hint = apart.running.leaders.store.hinted.recordOf(
      new EngineKey().pointAt(0, asciiBytes(key), 0, key.length),
    );
    if (hasHead(hint, 0)) violations.push(`the hint for ${key} carries a head`);
  }
  await sendPipeline(world, first, 'RPUSH set-loses late', 'RPUSH del-loses late');

  cut.heal();
  await world.pass(5000);
  await expect(first, 'MGET set-wins expired', /^text text$/);
  await expect(first, 'EXISTS del-wins', /^0$/);
  for (const key of ['set-loses', 'del-loses']) await expect(apart, `RPUSH ${key} last`, new RegExp(`^${LENGTH + 2}$`));
  await world.pass(100);
  for (const member of world.members) {
    for (const key of KEYS) {
      const fault = hasHead(readLocalRecord(member.running.node, { db: 0, key }), 1)
        ? 'a losing head'
        : findStoredCollectionCorruption(member, 0, key);
      if (fault !== undefined) violations.push(`${key} on ${member.id}: ${fault}`);
    }
  }
  return violations;
}

/** Whether a version other than the first `skipped` is a collection. */
function hasHead(record: TorcRecord | undefined, skipped: number): boolean {
  return record?.siblings.slice(skipped).some(({ type }) => type !== undefined) === true;
}
