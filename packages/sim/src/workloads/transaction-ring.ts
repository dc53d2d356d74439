/** A simulated ring in which a scripted check can stop a command across slots between any two steps of its protocol. */
import { assert } from '@torc/base/assert';
import { asciiBytes } from '@torc/base/bytes';
import type { PlantedBug } from '@torc/base/ports/probe';
import { ringPositionOf } from '@torc/base/position';
import {
  type AddressedRequest,
  type SlotId,
  slotIdAt,
  type TransactionRequest,
} from '@torc/cluster/transactions/messages';
import { RESTORED_FILE } from '@torc/ring/membership/cluster-files';
import { BATCH_ENCODING, REQUEST_ENCODING } from '@torc/ring/transactions/codec';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import type { ClusterWorld, ClusterWorldOptions } from '../cluster/cluster-world.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { replyText } from './list-client.ts';
import { createSmallRingFixture } from './small-ring.ts';

/** A command's words, or a line of them. */
export type CommandLine = string | readonly string[];

type HoldCondition = (step: AddressedRequest, leader: SimMember) => boolean;

export interface PendingReply {
  /** The reply to the last command, once it has arrived. */
  readonly text: string | undefined;
}

/** Long enough for a command's messages and commits, and too short for any timeout. */
export const MOMENT_MS = 40;
/** Database 0 is sharded. */
export const UNSHARDED_DB = 1;
const KEY_NAMES = Array.from({ length: 40 }, (_, n) => `{k${n}}`);
const STARTUP_MS = 2000;
const REPLY_WITHIN_MS = 10_000;

export class TransactionRing {
  readonly world: ClusterWorld;
  readonly violations: string[];
  /** Keys with different leaders. The leaders of `x` and `y` have no replica of each other's key. */
  readonly keys: { readonly x: string; readonly y: string; readonly z: string };
  #hold: { readonly applies: HoldCondition; readonly ended: Promise<void>; end(): void } | undefined;

  constructor(
    seed: number,
    planted: readonly PlantedBug[],
    always: readonly string[] = [],
    worldOptions: Pick<
      ClusterWorldOptions,
      'engineScale' | 'hintPolicy' | 'levels' | 'overrides' | 'spareAfterMs'
    > = {},
  ) {
    const racks = ['r', 'r', 'r', 'r', 'r'];
    const options = {
      planted,
      always,
      racks,
      cruelty: 0,
      partitionBits: 3,
      engineScale: 8,
      buckets: ['default', 'other'],
      unsharded: [UNSHARDED_DB],
      ...worldOptions,
    };
    ({ world: this.world, violations: this.violations } = createSmallRingFixture(seed, 'transactions', options));
    const isApart = (a: string, b: string): boolean => !this.replicasOf(b).includes(this.leaderOf(a));
    const pairs = KEY_NAMES.flatMap((a) => KEY_NAMES.map((b) => [a, b] as const));
    const [x, y] = pairs.find(([a, b]) => isApart(a, b) && isApart(b, a)) ?? [];
    assert(x !== undefined && y !== undefined, 'two partitions must have their leaders apart');
    const z = KEY_NAMES.find((key) => ![x, y].some((other) => this.leaderOf(other) === this.leaderOf(key))) as string;
    this.keys = { x, y, z };
  }

  async start(absent?: SimMember): Promise<this> {
    await this.world.start(absent && [absent.id]);
    await this.world.pass(STARTUP_MS);
    for (const member of this.world.members.filter((one) => one !== absent)) {
      const { transactions } = member.running;
      const serveStep = transactions.serveStep.bind(transactions);
      transactions.serveStep = (request) => {
        const hold = this.#hold;
        const isHeld = hold !== undefined && stepsOf(request.body).some((step) => hold.applies(step, member));
        return isHeld ? member.disk.alive(hold.ended).catch(never) : serveStep(request);
      };
      // Every member learns the leaders and their clocks, so that no step is delayed by a redirect.
      await this.ask(member, ...Object.values(this.keys).map((key) => `EXISTS ${key}`));
    }
    return this;
  }

  /** Crashes the members, and marks their directories as restored from checkpoints. */
  markRestored(): void {
    for (const member of this.world.members) {
      member.disk.create(RESTORED_FILE).close();
      member.disk.syncDirectory('cluster');
      member.crash('process');
    }
  }

  replicasOf(key: string): readonly SimMember[] {
    return this.world.replicasOf({ db: 0, key });
  }

  /** The leader at the start. */
  leaderOf(key: string): SimMember {
    return this.replicasOf(key)[0] as SimMember;
  }

  followerOf(key: string): SimMember {
    return this.replicasOf(key)[1] as SimMember;
  }

  /**
   * Returns a primary key, and two keys that share another leader. If that leader is cut off from the followers of
   * the second, it still reaches the primary and a majority for the first.
   */
  findBatchedKeys(): readonly [primary: string, first: string, second: string] {
    for (const second of KEY_NAMES) {
      const isOutside = (member: SimMember): boolean => !this.replicasOf(second).includes(member);
      const primary = KEY_NAMES.find((key) => isOutside(this.leaderOf(key)));
      const first = KEY_NAMES.find(
        (key) => this.leaderOf(key) === this.leaderOf(second) && this.replicasOf(key).some(isOutside),
      );
      if (primary !== undefined && first !== undefined) return [primary, first, second];
    }
    assert(false, 'one member must lead two partitions with different followers');
  }

  /** A member that leads none of the keys at the start. */
  get bystander(): SimMember {
    const leaders = new Set(Object.values(this.keys).map((key) => this.leaderOf(key)));
    return this.world.members.find((member) => !leaders.has(member)) as SimMember;
  }

  /**
   * Makes the leader of a key's slot, or of an unsharded database, delay one kind of request, until the next call or
   * `release`. The other steps of its batch wait too.
   */
  hold(
    type: TransactionRequest['type'],
    key: string | typeof UNSHARDED_DB,
    when: (request: TransactionRequest) => boolean = () => true,
  ): void {
    this.#holdRequests(({ slot, request }) => slot === slotOfKey(key) && request.type === type && when(request));
  }

  /** Like `hold`, for several kinds of request. */
  holdAll(...steps: readonly (readonly [type: TransactionRequest['type'], key: string])[]): void {
    this.#holdRequests(({ slot, request }) =>
      steps.some(([type, key]) => slot === slotOfKey(key) && request.type === type),
    );
  }

  /** Like `hold`, for all slots that a member leads. */
  holdAt(type: TransactionRequest['type'], leader: SimMember): void {
    this.#holdRequests(({ request }, member) => member === leader && request.type === type);
  }

  #holdRequests(applies: HoldCondition): void {
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    this.#hold?.end();
    this.#hold = { applies, ended, end };
  }

  async release(): Promise<void> {
    this.#hold?.end();
    this.#hold = undefined;
    await this.world.pass(MOMENT_MS);
  }

  /** Delays all messages between a key's leader and its followers. */
  cutLeaderFromFollowers(key: string): void {
    const [leader, ...followers] = this.replicasOf(key).map(({ host }) => host);
    this.world.disableRelays();
    this.world.network.cut([leader as string], followers);
  }

  /** Sends a pipeline, without advancing time. */
  send(member: SimMember, ...commands: readonly CommandLine[]): PendingReply {
    const pending: { text: string | undefined } = { text: undefined };
    let count = 0;
    const connection = member.connectRaw((reply) => {
      if ((count += 1) === commands.length) pending.text = replyText(reply);
    });
    for (const command of commands) {
      connection.send(encodeRespCommand(typeof command === 'string' ? command.split(' ') : command));
    }
    return pending;
  }

  /** Sends a pipeline, and lets it proceed as far as it can without a timeout. */
  async begin(member: SimMember, ...commands: readonly CommandLine[]): Promise<PendingReply> {
    const pending = this.send(member, ...commands);
    await this.world.pass(MOMENT_MS);
    return pending;
  }

  async replyOf(pending: PendingReply): Promise<string> {
    for (let ms = 0; ms < REPLY_WITHIN_MS && pending.text === undefined; ms += 2) await this.world.pass(2);
    return pending.text ?? 'no reply';
  }

  ask(member: SimMember, ...commands: readonly CommandLine[]): Promise<string> {
    return this.replyOf(this.send(member, ...commands));
  }

  /** Reads keys from their leaders. */
  read(...keys: readonly string[]): Promise<string> {
    return this.ask(this.bystander, 'TORC.LEVEL READ strict', ['MGET', ...keys]);
  }

  /** Writes a key as a hint on its follower, which delivers it as soon as it can. */
  async writeHint(key: string, value: string): Promise<void> {
    const { text } = await this.begin(this.followerOf(key), 'TORC.LEVEL WRITE one', ['SET', key, value]);
    this.expect('the reply to a hinted write', text, 'OK');
  }

  expect(what: string, actual: string | undefined, ...allowed: readonly (string | undefined)[]): void {
    if (!allowed.includes(actual)) this.violations.push(`${what} is "${actual}", and not "${allowed.join('" or "')}"`);
  }
}

export function stepsOf(body: Uint8Array): readonly AddressedRequest[] {
  return BATCH_ENCODING.matches(body) ? BATCH_ENCODING.decode(body) : [REQUEST_ENCODING.decode(body)];
}

function slotOfKey(key: string | typeof UNSHARDED_DB): SlotId {
  return key === UNSHARDED_DB ? slotIdAt(key, 0) : slotIdAt(0, ringPositionOf(asciiBytes(key), 0, key.length));
}

/** A process that has crashed does not continue. */
function never(): Promise<never> {
  return new Promise(() => {});
}
