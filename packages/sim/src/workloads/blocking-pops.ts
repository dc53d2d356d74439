/**
 * Checks blocking pops on a ring whose leaders crash, are cut off or hand over, and whose partitions may split. The
 * clients are connected to two members that stay up. Producers push long elements onto lists in several slots, and
 * consumers wait for all of these lists with short timeouts. The run reports a violation if:
 *
 * 1. an element is popped twice, or an acknowledged one is neither popped nor left in its list;
 * 2. the reply of a pop is lost in a failover;
 * 3. a client that has waited through all faults is not woken by a push, or gets a reply before.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { doublePartitions } from '@torc/cluster/topology/edits';
import type { Topology } from '@torc/cluster/topology/topology';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { bytesToText } from '../cluster/buckets.ts';
import { callMembershipApi } from '../cluster/operator.ts';
import type { ReplyRecordingConnection } from '../cluster/reply-recording-connection.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import { type SmallRingFixture, createSmallRingFixture } from './small-ring.ts';

const QUEUES = ['q0', 'q1', 'q2', 'q3'];
const TIMEOUTS = ['0.001', '0.003', '0.01', '0.5'];
const SLEEPERS = 8;

/** An element is longer than the replies that every command keeps. */
const ELEMENT_BYTES = 300;

const HEAL_MS = 4000;

/** A wake-up that does not depend on a renewal takes far less than this. */
const WAKE_MS = 400;

export type BlockingPopFault = 'crash' | 'cut' | 'stop' | 'split';

export interface BlockingPopOptions {
  readonly seed: number;
  readonly planted?: readonly PlantedBug[];
  readonly faults: readonly BlockingPopFault[];
}

export interface BlockingPopResult {
  readonly violations: readonly string[];
  readonly popped: number;
  /** The number of pops with an unknown outcome, each of which excuses one lost element. */
  readonly unknown: number;
}

export function runBlockingPopWorkload({ seed, planted = [], faults }: BlockingPopOptions): Promise<BlockingPopResult> {
  const shape = { racks: ['r', 'r', 'r', 'r'], partitionBits: 2 };
  return new BlockingPopWorkload(createSmallRingFixture(seed, 'blocking', { ...shape, planted })).run(faults);
}

class BlockingPopWorkload {
  readonly #ring: SmallRingFixture;
  readonly #pushed = new Set<string>();
  readonly #seen = new Set<string>();
  #elements = 0;
  #unknown = 0;

  constructor(ring: SmallRingFixture) {
    this.#ring = ring;
  }

  async run(faults: readonly BlockingPopFault[]): Promise<BlockingPopResult> {
    const { violations, world } = this.#ring;
    await world.start();
    await world.pass(HEAL_MS);
    const sleepers = Array.from({ length: SLEEPERS }, (_, n) => this.#connect(n));
    for (const [n, sleeper] of sleepers.entries()) sleeper.send(encodeRespCommand(['BRPOP', `idle${n}`, '0']));
    for (const fault of faults) await this.#round(fault);
    await this.#wake(sleepers);
    const popped = this.#seen.size;
    await world.settle(this.#checkElements());
    return { violations, popped, unknown: this.#unknown };
  }

  async #round(fault: BlockingPopFault): Promise<void> {
    const { random, world } = this.#ring;
    const load = { isOver: false };
    const producers = [0, 1, 2, 3].map((n) => this.#produce(this.#connect(n), load));
    const consumers = [0, 1, 2, 3, 4, 5].map((n) => this.#consume(this.#connect(n), load));
    await world.pass(30 + random.below(30));
    const victim = random.pick(world.members.slice(2));
    await this.#inject(fault, victim);
    await world.pass(100);
    load.isOver = true;
    await world.settle(Promise.all([...producers, ...consumers]));
    world.network.heal();
    if (fault === 'crash' || fault === 'stop') await world.settle(victim.start());
    await world.pass(HEAL_MS);
  }

  async #inject(fault: BlockingPopFault, victim: SimMember): Promise<void> {
    const { random, violations, world } = this.#ring;
    if (fault === 'crash') victim.crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
    else if (fault === 'cut') world.network.isolate([victim.host]);
    else if (fault === 'stop') await world.settle(victim.stop());
    else {
      const first = world.members[0] as SimMember;
      const isSplit = (): boolean => world.members.every(({ member }) => member?.leaders.partitions.bits === 3);
      const split = (now: Topology): Topology | undefined =>
        now.partitionBits < 3 ? doublePartitions(now) : undefined;
      await world.settle(callMembershipApi(first, (api) => api.edit(split)));
      for (let waits = 0; waits < 300 && !isSplit(); waits += 1) await world.pass(50);
      if (!isSplit()) violations.push('the partitions did not split');
    }
  }

  async #produce(connection: ReplyRecordingConnection, load: { readonly isOver: boolean }): Promise<void> {
    const { random, world } = this.#ring;
    for (let pushes = 0; !load.isOver; pushes += 1) {
      const element = String((this.#elements += 1));
      const reply = await this.#ask(connection, ['RPUSH', random.pick(QUEUES), element.padEnd(ELEMENT_BYTES)]);
      if (typeof reply === 'number') this.#pushed.add(element);
      await world.sleep(random.below(pushes < 40 ? 4 : 100));
    }
  }

  async #consume(connection: ReplyRecordingConnection, load: { readonly isOver: boolean }): Promise<void> {
    const { random, violations } = this.#ring;
    for (let pops = 0; !load.isOver; pops += 1) {
      const keys = random.chance(0.5) ? QUEUES : [random.pick(QUEUES)];
      const reply = await this.#ask(connection, ['BLPOP', ...keys, pops < 60 ? random.pick(TIMEOUTS) : '0.5']);
      if (Array.isArray(reply)) this.#see(reply[1] as Uint8Array);
      if (!(reply instanceof ErrorReply) || reply.text.startsWith('UNAVAILABLE')) continue;
      if (reply.text.startsWith('UNKNOWN') && !reply.text.includes('reply was lost')) this.#unknown += 1;
      else violations.push(`a pop answered ${reply.text}`);
    }
  }

  async #wake(sleepers: readonly ReplyRecordingConnection[]): Promise<void> {
    const { violations, world } = this.#ring;
    const pusher = this.#connect(0);
    for (const [n, { received }] of sleepers.entries()) {
      if (received.length > 0) violations.push(`the client that waits for idle${n} got a reply without a push`);
      pusher.send(encodeRespCommand(['LPUSH', `idle${n}`, 'element']));
    }
    await world.pass(WAKE_MS);
    for (const [n, { received }] of sleepers.entries()) {
      if (!Array.isArray(received[0])) violations.push(`the client that waits for idle${n} was not woken`);
    }
  }

  async #checkElements(): Promise<void> {
    const connection = this.#connect(0);
    for (const key of QUEUES) {
      const left = await this.#ask(connection, ['LRANGE', key, '0', '-1']);
      if (Array.isArray(left)) for (const element of left) this.#see(element as Uint8Array);
    }
    const lost = [...this.#pushed].filter((element) => !this.#seen.has(element));
    if (lost.length > this.#unknown) this.#ring.violations.push(`elements were lost: ${lost.join(' ')}`);
  }

  #see(bytes: Uint8Array): void {
    const element = bytesToText(bytes).trimEnd();
    if (this.#seen.has(element)) this.#ring.violations.push(`element ${element} was seen twice`);
    this.#seen.add(element);
  }

  #connect(n: number): ReplyRecordingConnection {
    return (this.#ring.world.members[n % 2] as SimMember).connectRaw();
  }

  /** Returns `undefined`, and reports a violation, if there is no reply. */
  async #ask(connection: ReplyRecordingConnection, command: readonly string[]): Promise<Reply | undefined> {
    const { violations, world } = this.#ring;
    const at = connection.received.length;
    connection.send(encodeRespCommand(command));
    for (let waits = 0; waits < 500 && connection.received.length === at; waits += 1) await world.sleep(1 + waits / 4);
    if (connection.received.length === at) violations.push(`${command[0]} got no reply`);
    return connection.received[at];
  }
}
