/**
 * Checks commands that run in slices, on a ring whose nodes crash. One client copies a list again and again, while
 * others push numbers onto it, directly and by a script, and read both lists. The run reports a violation if:
 *
 * 1. a list is damaged, or is not a prefix of the source's final contents;
 * 2. a push that was acknowledged is missing, or a push ran twice.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { bytesToText } from '../cluster/buckets.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import { type SmallRingFixture, createSmallRingFixture } from './small-ring.ts';

const ROUNDS = 2;
const HEAL_MS = 4000;
const CHECK_INTERVAL_MS = 20;
const FIRST_ELEMENTS = 80;

/** At scale 1, one copy of the list can fill all eight memtables, so that the next write fails with `OOM`. */
const ENGINE_SCALE = 8;

const PUSH = "return redis.call('RPUSH', KEYS[1], ARGV[1])";

export interface ListCopyWorkloadResult {
  readonly violations: readonly string[];
  /** The number of copies that were acknowledged. */
  readonly copies: number;
}

export function runListCopyWorkload(seed: number, planted: readonly PlantedBug[]): Promise<ListCopyWorkloadResult> {
  const always = ['command-runs-long', 'tiny-slices'];
  return new ListCopyWorkload(
    createSmallRingFixture(seed, 'copies', {
      planted,
      always,
      racks: ['a1', 'a2', 'a3'],
      partitionBits: 1,
      engineScale: ENGINE_SCALE,
    }),
  ).run();
}

class ListCopyWorkload {
  readonly #ring: SmallRingFixture;
  readonly #acknowledged: string[] = [];
  readonly #seen: string[][] = [];
  #pushes = 0;
  #copies = 0;

  constructor(ring: SmallRingFixture) {
    this.#ring = ring;
  }

  async run(): Promise<ListCopyWorkloadResult> {
    const { random, violations, world } = this.#ring;
    await world.start();
    await world.pass(HEAL_MS);
    const first = Array.from({ length: FIRST_ELEMENTS }, () => this.#nextElement());
    await world.settle(this.#push(['RPUSH', '{c}source', ...first], first));
    for (let round = 0; round < ROUNDS && violations.length === 0; round += 1) {
      const load = { isOver: false };
      const clients = [this.#copy, this.#pushOne, this.#readOne].map(async (step) => {
        while (!load.isOver && violations.length === 0) await step().then(() => world.sleep(1 + random.below(20)));
      });
      if (!(await this.#passUntilViolation(200 + random.below(100)))) break;
      const victim = random.pick(world.members);
      victim.crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
      if (!(await this.#passUntilViolation(1000))) break;
      load.isOver = true;
      await world.settle(Promise.all([...clients, victim.start()]));
      await world.pass(HEAL_MS);
    }
    if (violations.length === 0) await world.settle(this.#checkSource());
    return { violations, copies: this.#copies };
  }

  /** Returns false as soon as there is a violation. A faulty copy may restart forever, which is slow to simulate. */
  async #passUntilViolation(ms: number): Promise<boolean> {
    const { violations, world } = this.#ring;
    for (let leftMs = ms; leftMs > 0 && violations.length === 0; leftMs -= CHECK_INTERVAL_MS) {
      await world.pass(Math.min(leftMs, CHECK_INTERVAL_MS));
    }
    return violations.length === 0;
  }

  readonly #copy = async (): Promise<void> => {
    if ((await this.#ask(['COPY', '{c}source', '{c}copy', 'REPLACE'])) === 1) this.#copies += 1;
  };

  readonly #pushOne = (): Promise<void> => {
    const element = this.#nextElement();
    const command = this.#ring.random.chance(0.5) ? ['RPUSH'] : ['EVAL', PUSH, '1'];
    return this.#push([...command, '{c}source', element], [element]);
  };

  readonly #readOne = async (): Promise<void> => {
    await this.#read(this.#ring.random.pick(['{c}source', '{c}copy', '{c}copy']));
  };

  #nextElement(): string {
    this.#pushes += 1;
    return `${this.#pushes}`.padEnd(200, '.');
  }

  async #push(command: readonly string[], elements: readonly string[]): Promise<void> {
    if (typeof (await this.#ask(command)) === 'number') this.#acknowledged.push(...elements);
  }

  async #read(key: string): Promise<string[] | undefined> {
    const reply = await this.#ask(['LRANGE', key, '0', '-1']);
    if (!Array.isArray(reply)) return undefined;
    const elements = reply.map((element) => bytesToText(element as Uint8Array));
    if (elements.length > 0 && elements.length < FIRST_ELEMENTS) this.#ring.violations.push(`${key} is incomplete`);
    this.#seen.push(elements);
    return elements;
  }

  async #checkSource(): Promise<void> {
    const { violations } = this.#ring;
    const source = (await this.#read('{c}source')) ?? [];
    if (new Set(source).size < source.length) violations.push('a push ran twice');
    if (this.#acknowledged.some((element) => !source.includes(element))) violations.push('a push was lost');
    if (this.#seen.some((seen) => seen.some((element, at) => source[at] !== element))) {
      violations.push('a list was read that is not a prefix of the source');
    }
  }

  /** Returns `undefined` if the node has crashed. */
  async #ask(command: readonly string[]): Promise<Reply | undefined> {
    const { random, violations, world } = this.#ring;
    const member: SimMember = random.pick(world.members.filter((one) => one.member !== undefined));
    const connection = member.connectRaw();
    connection.send(encodeRespCommand(command));
    for (let waits = 0; waits < 3000 && member.member !== undefined && connection.received.length === 0; waits += 1)
      await world.sleep(2);
    connection.close();
    const [reply] = connection.received;
    if (reply instanceof ErrorReply && !/^(UNKNOWN|UNAVAILABLE)/.test(reply.text)) {
      violations.push(`${command[0]} answered ${reply.text}`);
    }
    return reply;
  }
}
