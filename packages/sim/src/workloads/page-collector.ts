/**
 * Checks the collector on a ring. A client trims, expires, deletes and recreates a large list, and its leader crashes.
 * The run reports a violation if:
 *
 * 1. any replica ever has a head without all its pages, even an expired head;
 * 2. the list has an element that was deleted, or lacks one that was not;
 * 3. the collector ends a lock without waiting for it;
 * 4. unreachable pages remain at rest.
 */
import { asciiBytes } from '@torc/base/bytes';
import type { PlantedBug } from '@torc/base/ports/probe';
import { ringPositionOf } from '@torc/base/position';
import { checkCollections } from '@torc/node/collector/check-collections';
import type { RingMember } from '@torc/control/member';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import type { Reply } from '@torc/wire/resp/reply';
import { bytesToText } from '../cluster/buckets.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { type SmallRingFixture, createSmallRingFixture } from './small-ring.ts';

const KEY = 'list';
const HEAL_MS = 4000;
const REST_MS = 1000;

/** More than a trim removes at once. */
const ELEMENTS = 1500;

export function runListPageGarbageCollectionWorkload(
  seed: number,
  planted: readonly PlantedBug[],
): Promise<readonly string[]> {
  const ring = createSmallRingFixture(seed, 'collector', { planted, racks: ['a1', 'a2', 'a3'], partitionBits: 1 });
  return new PageCollectorWorkload(ring).run();
}

class PageCollectorWorkload {
  readonly #ring: SmallRingFixture;

  constructor(ring: SmallRingFixture) {
    this.#ring = ring;
  }

  async run(): Promise<readonly string[]> {
    const { violations, world } = this.#ring;
    await world.start();
    await world.pass(HEAL_MS);
    const stories = [
      () => this.#trim(),
      () => this.#expire(),
      () => this.#lock(),
      () => this.#recreate(),
      () => this.#crash(),
    ];
    for (const story of stories) if (violations.length === 0) await story();
    return violations;
  }

  async #trim(): Promise<void> {
    await this.#fill('old', ELEMENTS);
    await this.#ask(['LTRIM', KEY, '-200', '-1']);
    await this.#checkWhenIdle('a trim');
    await this.#expectList('old', 200);
  }

  /** The trim makes the collector look at the head, usually before background expiry does. */
  async #expire(): Promise<void> {
    await this.#fill('old', ELEMENTS);
    await this.#ask(['PEXPIRE', KEY, '80'], ['LTRIM', KEY, '-200', '-1']);
    for (let checks = 0; checks < 6; checks += 1) {
      await this.#ring.world.pass(50);
      this.#check('an expiry', false);
    }
    await this.#checkWhenIdle('an expiry');
  }

  async #lock(): Promise<void> {
    await this.#fill('old', ELEMENTS);
    await this.#ask(['LTRIM', KEY, '-200', '-1']);
    const { keyLocks } = this.#leader().running.node;
    const lock = keyLocks.open({ scope: { covers: () => true } });
    await this.#ring.world.pass(REST_MS);
    if (lock.end !== undefined) this.#ring.violations.push('the collector ended a key lock without waiting for it');
    lock.close('released');
    await this.#checkWhenIdle('a key lock');
  }

  async #recreate(): Promise<void> {
    await this.#fill('old', 400);
    await this.#ask(['DEL', KEY], ['RPUSH', KEY, ...elementsOf('new', 200)]);
    await this.#checkWhenIdle('a new list');
    await this.#expectList('new', 200);
  }

  /** The leader crashes before or while it frees the pages. */
  async #crash(): Promise<void> {
    const { random, world } = this.#ring;
    await this.#fill('old', 3 * ELEMENTS);
    // The list fills the simulator's small memtables, and a push would be rejected until they are flushed.
    await world.pass(REST_MS);
    const leader = this.#leader();
    await this.#ask(['DEL', KEY], ['RPUSH', KEY, ...elementsOf('last', 200)]);
    await world.pass(random.pick([0, 80 + random.below(25)]));
    leader.crash('dropped');
    await world.pass(HEAL_MS);
    await this.#expectList('last', 200);
    await world.settle(leader.start());
    await world.pass(HEAL_MS);
    await this.#checkWhenIdle('a failover');
  }

  async #fill(tag: string, count: number): Promise<void> {
    await this.#ask(['RPUSH', KEY, ...elementsOf(tag, count)]);
  }

  async #expectList(tag: string, count: number): Promise<void> {
    const [reply] = await this.#ask(['LRANGE', KEY, '0', '-1']);
    const found = Array.isArray(reply) ? reply.map((element) => bytesToText(element as Uint8Array)) : [];
    if (found.length === count && found.every((element) => element.startsWith(tag))) return;
    this.#ring.violations.push(`the list does not consist of ${count} ${tag} elements`);
  }

  async #checkWhenIdle(after: string): Promise<void> {
    await this.#ring.world.pass(REST_MS);
    this.#check(after, true);
  }

  #check(after: string, isAtRest: boolean): void {
    for (const { id, running } of this.#ring.world.members) {
      const { broken, unreachable } = checkCollections(running.node.engine);
      const faults = [...broken, ...(isAtRest ? unreachable.map((what) => `unreachable: ${what}`) : [])];
      this.#ring.violations.push(...faults.map((fault) => `${id}, after ${after}: ${fault}`));
    }
  }

  #leader(): SimMember {
    const position = ringPositionOf(asciiBytes(KEY), 0, KEY.length);
    const leaderFor = ({ router }: RingMember): number | undefined =>
      router.leaderOf(router.partitionAt(0, position) ?? 0);
    return this.#ring.world.members.find(({ actor, running }) => leaderFor(running) === actor) as SimMember;
  }

  async #ask(...commands: readonly string[][]): Promise<readonly Reply[]> {
    const { random, world } = this.#ring;
    const connection = random.pick(world.members.filter(({ member }) => member !== undefined)).connectRaw();
    for (const command of commands) connection.send(encodeRespCommand(command));
    for (let waits = 0; waits < 2000 && connection.received.length < commands.length; waits += 1) await world.pass(5);
    connection.close();
    return connection.received;
  }
}

function elementsOf(tag: string, count: number): string[] {
  return Array.from({ length: count }, (_, n) => `${tag} ${n}`.padEnd(60, '.'));
}
