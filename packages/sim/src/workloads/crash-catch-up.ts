/**
 * Tests how replicas catch up after a crash. One node or all nodes crash under load, and are restarted. Each leader
 * must then send its followers the keys that they missed, which it has either tracked in memory or finds in its commit
 * log.
 *
 * The load ends before the restart. Otherwise a later write could overwrite a key that the catch-up omitted, and hide
 * the bug.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { convergenceProblems } from '../cluster/convergence.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import { type SmallRingFixture, createSmallRingFixture } from './small-ring.ts';

const KEYS = Array.from({ length: 200 }, (_, n) => ({ db: 0, key: `key-${n}` }));
const ROUNDS = 3;
const CLIENTS = 4;
/** Possible pauses between two crashes or two starts. The longest leaves time for an election. */
const GAPS_MS = [0, 0, 2, 20, 600];
const HEALED_WITHIN_MS = 30_000;

export interface CrashCatchUpResult {
  readonly violations: readonly string[];
  readonly reached: ReadonlyMap<string, number>;
}

export async function runCrashCatchUpWorkload(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<CrashCatchUpResult> {
  const always = [...(seed % 2 === 0 ? [] : ['short-backlogs']), ...(seed % 3 === 0 ? [] : ['frequent-bookmarks'])];
  const ring = createSmallRingFixture(seed, 'crashed ring', {
    always,
    planted,
    racks: ['a1', 'a2', 'a3'],
    partitionBits: 2,
  });
  const { probe, random, violations, world } = ring;
  await world.start();
  for (let round = 0; round < ROUNDS && violations.length === 0; round += 1) {
    await (random.chance(0.6) ? crashAll(ring) : crashOne(ring));
    await inTurn(ring, (member) => world.settle(member.start()));
    await world.pass(500);
    for (let ms = 0; ms < HEALED_WITHIN_MS && convergenceProblems(world, KEYS).length > 0; ms += 100)
      await world.pass(100);
    violations.push(...convergenceProblems(world, KEYS));
  }
  return { violations, reached: probe.counts };
}

async function crashAll(ring: SmallRingFixture): Promise<void> {
  const { random, world } = ring;
  const crash = (member: SimMember): void => member.crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
  await underLoad(ring, () => inTurn(ring, crash));
  if (!random.chance(0.3)) return;
  await inTurn(ring, (member) => world.settle(member.start()));
  await world.pass(random.below(500));
  await inTurn(ring, crash);
}

/**
 * Crashes a random node under load. Sometimes another node crashes afterwards, so that the node that crashed earlier
 * must catch up from a newly elected leader.
 */
async function crashOne(ring: SmallRingFixture): Promise<void> {
  const { random, world } = ring;
  await underLoad(ring, async () => {
    random.pick(world.members).crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
    await world.pass(500 + random.below(1000));
    if (random.chance(0.3)) random.pick(world.members).crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
  });
}

async function underLoad(ring: SmallRingFixture, during: () => Promise<void>): Promise<void> {
  const load = { isOver: false };
  const clients = Array.from({ length: CLIENTS }, () => write(ring, load));
  await ring.world.pass(300 + ring.random.below(300));
  await during();
  load.isOver = true;
  await ring.world.settle(Promise.all(clients));
}

async function write({ random, world }: SmallRingFixture, load: { readonly isOver: boolean }): Promise<void> {
  while (!load.isOver) {
    const value = random.chance(0.3) ? undefined : `v${random.uint32()}`;
    const request = { kind: 'write', ...random.pick(KEYS), value, level: 'strict', isPlain: true } as const;
    const running = world.members.filter(({ member }) => member !== undefined);
    if (running.length > 0) await random.pick(running).ask(request, 200);
    await world.sleep(1 + random.below(20));
  }
}

/** Applies `act` to all members, in a random order and with random pauses. */
async function inTurn(
  { random, world }: SmallRingFixture,
  act: (member: SimMember) => Promise<void> | void,
): Promise<void> {
  for (const left = [...world.members]; left.length > 0;) {
    for (const member of left.splice(random.below(left.length), 1)) await act(member);
    await world.pass(random.pick(GAPS_MS));
  }
}
