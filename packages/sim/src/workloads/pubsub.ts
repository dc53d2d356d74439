/**
 * Checks publish and subscribe on a ring whose nodes crash and are cut off. Each publisher pipelines transactions that
 * set a new key and publish its name, mixed with plain messages. A subscriber on every node records the messages and
 * keyspace events. The run reports a violation if:
 *
 * 1. a subscriber hears of a key that is absent after the ring has healed, so that its write was never committed;
 * 2. a subscriber hears a message twice, or a publisher's messages out of order;
 * 3. after the ring has healed, a message or an event does not reach every subscriber, or PUBLISH miscounts them.
 */
import { latin1Text } from '@torc/base/bytes';
import type { PlantedBug } from '@torc/base/ports/probe';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import type { Reply } from '@torc/wire/resp/reply';
import type { ReplyRecordingConnection } from '../cluster/reply-recording-connection.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { UNSYNCED_DATA_LOSS_MODES } from '../disk/loss.ts';
import { type SmallRingFixture, createSmallRingFixture } from './small-ring.ts';

const ROUNDS = 3;
const HEAL_MS = 4000;
const EVENTS = '__keyevent@0__:set';

export interface PubSubResult {
  readonly violations: readonly string[];
  /** The number of messages and events that subscribers received. */
  readonly heard: number;
}

export function runPubSubWorkload(seed: number, planted: readonly PlantedBug[]): Promise<PubSubResult> {
  return new PubSubWorkload(
    createSmallRingFixture(seed, 'pub/sub', { planted, racks: ['a1', 'a2', 'a3'], partitionBits: 2 }),
  ).run();
}

class PubSubWorkload {
  readonly #ring: SmallRingFixture;
  readonly #subscribers: ReplyRecordingConnection[] = [];
  #publishers = 0;

  constructor(ring: SmallRingFixture) {
    this.#ring = ring;
  }

  async run(): Promise<PubSubResult> {
    const { violations, world } = this.#ring;
    await world.start();
    await this.#ask([['CONFIG', 'SET', 'notify-keyspace-events', 'E$'], ['PING']]);
    for (let round = 0; round < ROUNDS; round += 1) await this.#round();
    await this.#checkDelivery();
    for (const subscriber of this.#subscribers) this.#checkOrder(subscriber);
    await this.#checkCommits();
    return { violations, heard: this.#subscribers.flatMap((one) => messagesOf(one)).length };
  }

  async #round(): Promise<void> {
    const { random, world } = this.#ring;
    await this.#subscribe();
    const load = { isOver: false };
    const publishers = world.members.map((member) => this.#publish(member, load));
    await world.pass(50 + random.below(100));
    const victim = random.pick(world.members);
    if (random.chance(0.7)) {
      world.network.isolate([victim.host]);
      await world.pass(random.pick([20, 100, 1000]));
    }
    if (random.chance(0.7)) victim.crash(random.pick(UNSYNCED_DATA_LOSS_MODES));
    await world.pass(random.below(800));
    load.isOver = true;
    world.network.heal();
    await world.settle(Promise.all([...publishers, victim.start()]));
    await world.pass(HEAL_MS);
  }

  /** Replaces the subscribers with a new one on each node. */
  async #subscribe(): Promise<ReplyRecordingConnection[]> {
    const { world } = this.#ring;
    for (const subscriber of this.#subscribers) subscriber.close();
    const fresh = world.members.map((member) => member.connectRaw());
    for (const subscriber of fresh) subscriber.send(encodeRespCommand(['SUBSCRIBE', 'keys', 'plain', EVENTS]));
    this.#subscribers.push(...fresh);
    await world.pass(500);
    return fresh;
  }

  async #publish(member: SimMember, load: { readonly isOver: boolean }): Promise<void> {
    const { random, world } = this.#ring;
    const connection = member.connectRaw();
    const publisher = (this.#publishers += 1);
    for (let count = 1; !load.isOver; count += 1) {
      const name = `${publisher}:${count}`;
      const commands = random.chance(0.6) ? transaction(name) : [['PUBLISH', 'plain', name]];
      for (const command of commands) connection.send(encodeRespCommand(command));
      if (random.chance(0.6)) await world.sleep(1 + random.below(60));
    }
  }

  async #checkDelivery(): Promise<void> {
    const { violations, world } = this.#ring;
    const subscribers = await this.#subscribe();
    for (const member of world.members) {
      const name = `${(this.#publishers += 1)}:1`;
      const result = (await this.#ask(transaction(name), member)).at(-1);
      if (!Array.isArray(result) || result[1] !== subscribers.length) {
        violations.push(`on the healed ring, PUBLISH at ${member.id} did not count ${subscribers.length} subscribers`);
      }
      for (const subscriber of subscribers) {
        const count = messagesOf(subscriber).filter(({ text }) => text === name).length;
        if (count !== 2) violations.push(`on the healed ring, a subscriber got ${count} of 2 messages about ${name}`);
      }
    }
  }

  #checkOrder(subscriber: ReplyRecordingConnection): void {
    const { violations } = this.#ring;
    const last = new Map<number, number>();
    const events = new Set<string>();
    for (const { channel, text } of messagesOf(subscriber)) {
      const [publisher = 0, count = 0] = text.split(':').map(Number);
      if (channel === EVENTS) {
        if (events.has(text)) violations.push(`a subscriber got the event of ${text} twice`);
        events.add(text);
        continue;
      }
      if (count <= (last.get(publisher) ?? 0)) violations.push(`a subscriber got ${text} twice, or out of order`);
      last.set(publisher, count);
    }
  }

  async #checkCommits(): Promise<void> {
    const heard = this.#subscribers.flatMap((one) => messagesOf(one)).filter(({ channel }) => channel !== 'plain');
    const keys = [...new Set(heard.map(({ text }) => text))];
    const replies = await this.#ask([['TORC.LEVEL', 'READ', 'strict'], ...keys.map((key) => ['EXISTS', key])]);
    for (const [at, key] of keys.entries()) {
      if (replies[at + 1] !== 1) this.#ring.violations.push(`a subscriber heard of ${key}, which was not committed`);
    }
  }

  /** Returns the replies, after allowing time for the resulting messages to arrive. */
  async #ask(commands: readonly string[][], member?: SimMember): Promise<readonly Reply[]> {
    const { random, world } = this.#ring;
    const connection = (member ?? random.pick(world.members)).connectRaw();
    for (const command of commands) connection.send(encodeRespCommand(command));
    for (let waits = 0; waits < 100 && connection.received.length < commands.length; waits += 1) await world.pass(100);
    await world.pass(300);
    connection.close();
    return connection.received;
  }
}

function transaction(name: string): string[][] {
  return [['MULTI'], ['SET', name, 'value'], ['PUBLISH', 'keys', name], ['EXEC']];
}

function messagesOf({ received }: ReplyRecordingConnection): { readonly channel: string; readonly text: string }[] {
  return received.flatMap((reply) => {
    const [, channel, payload] = Array.isArray(reply) ? (reply as readonly Reply[]) : [];
    if (!(channel instanceof Uint8Array && payload instanceof Uint8Array)) return [];
    return [{ channel: latin1Text(channel), text: latin1Text(payload) }];
  });
}
