/**
 * When a leader lets another replica lead, and which one.
 *
 * 1. It has to go when its node stops or its copy is damaged.
 * 2. It has room on its disk exactly if a majority has. Otherwise a full replica leads, which refuses writes before they
 *    run and answers reads.
 * 3. A preferred replica gets its partitions back when it has been level for a while, a few at a time. A node that
 *    takes nearly all commands comes before it (`gathering.ts`), and so does the data centre that writes
 *    (`writing-dc.ts`). A node that an operator has taken out of service comes last.
 * 4. A successor first acknowledges a fresh frame, since an idle leader cannot tell a silent follower from a level one.
 */
import type { Context } from '../replication/protocol-context.ts';
import type { Leading } from '../replication/leader/leader.ts';
import type { Led } from '../replication/leader/leader-state.ts';
import { DISK_FULL, STOPPING } from '../replication/messages.ts';
import type { Outgoing } from '../replication/leader/outgoing-stream.ts';
import type { Replica } from '../replication/replica.ts';

const LOOK_MS = 100;
/** How long a preferred replica is level before it leads again, and how many partitions return at one look. */
const LEVEL_MS = 10_000;
const MOST_RETURNED = 64;
/** How long a successor has to answer, and the pause before a leader that has to go tries again. */
const ANSWER_MS = 400;
const AGAIN_MS = 1000;

/** Steps in the order of successors, each beyond all that are smaller. */
const FAR = 2 ** 8;
const AVOIDED = 2 ** 16;

interface Attempt {
  /** The frame that a successor has to acknowledge. */
  readonly number: number;
  readonly untilMs: number;
}

export class HandOvers {
  /** As `Gathering.favourite`; the host sets it. */
  favourite: number | undefined;
  /** By partition: the node that is to lead it for its heat, while there is no favourite. The host sets it. */
  steering: ReadonlyMap<number, number> = new Map();
  /** The nodes of the data centre that writes, if there is one; the host sets them. */
  near: ReadonlySet<number> | undefined;
  readonly #context: Context;
  readonly #leading: Leading;
  readonly #attempts = new Map<Led, Attempt>();
  readonly #triedMs = new WeakMap<Led, number>();
  /** A stream that breaks is replaced, so the same stream means the follower has stayed. */
  readonly #preferred = new WeakMap<Led, { readonly stream: Outgoing; readonly sinceMs: number }>();
  /** What a stopping node has given away, and to which node. */
  readonly #given = new Map<Replica, number>();
  #dueMs = 0;

  constructor(context: Context, leading: Leading) {
    this.#context = context;
    this.#leading = leading;
  }

  /** Whether a stopping node has nothing more to wait for: others lead, or nobody can take over. */
  get isDone(): boolean {
    for (const replica of this.#context.replicas.values()) {
      const { role } = replica;
      if (role.state === 'leads' && this.#successors(role.led).length > 0) return false;
      const successor = this.#given.get(replica);
      if (role.state !== 'alone' || successor === undefined) continue;
      if (this.#leading.streamTo(successor) !== undefined && !this.#has(successor, STOPPING)) return false;
    }
    return true;
  }

  /** The next tick looks at all partitions. */
  wake(): void {
    this.#dueMs = 0;
  }

  /** Damage was met just now. Commands wait for the next leader, if there can be one. */
  onDamage(partition: number): void {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.state === 'leads' && this.#isDue(role.led)) role.led.isLeaving = true;
    this.wake();
  }

  tick(): void {
    const { nowMs, replicas } = this.#context;
    for (const [led, attempt] of this.#attempts) this.#goOn(led, attempt);
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + LOOK_MS;
    for (const { role } of replicas.values()) {
      if (role.state !== 'leads' || this.#attempts.has(role.led)) continue;
      const { led } = role;
      const isDue = this.#isDue(led);
      led.isLeaving = isDue && this.#mustGo(led);
      if (!isDue || (!led.isLeaving && this.#attempts.size >= MOST_RETURNED)) continue;
      this.#triedMs.set(led, nowMs);
      this.#preferred.delete(led);
      this.#attempts.set(led, { number: this.#leading.confirm(led), untilMs: nowMs + ANSWER_MS });
    }
  }

  #goOn(led: Led, { number, untilMs }: Attempt): void {
    const { node, nowMs, patience } = this.#context;
    const successors = this.#successors(led);
    const successor = successors.find(({ acked }) => acked >= number);
    if (successor === undefined && successors.length > 0 && nowMs < untilMs + patience.extraMs) return;
    this.#attempts.delete(led);
    led.isLeaving = false;
    // Only a successor that failed to answer is a reason to pause.
    if (successors.length === 0) this.#triedMs.delete(led);
    if (successor === undefined) return;
    if (this.#has(node, STOPPING)) this.#given.set(led.replica, successor.to);
    this.#leading.handOver(led, successor.to);
  }

  #isDue(led: Led): boolean {
    const { node, nowMs } = this.#context;
    const [stream] = this.#successors(led);
    if (stream === undefined) this.#preferred.delete(led);
    if (stream === undefined || !led.serves || led.successor !== undefined) return false;
    const triedMs = this.#triedMs.get(led);
    if (this.#mustGo(led)) return triedMs === undefined || nowMs - triedMs >= AGAIN_MS || this.#has(node, STOPPING);
    const favourite = this.#favouriteOf(led);
    const isBetter = this.#distance(stream.to) < this.#distance(node);
    if (isBetter || stream.to === favourite) return triedMs === undefined || nowMs - triedMs >= AGAIN_MS;
    // The nodes of a new ring start one after the other, so its first leaders are a matter of chance.
    const isFirstLeader = led.replica.copy.commit.term.count === 0;
    if (isFirstLeader && triedMs === undefined && led.replica.rank(stream.to) === 0) return true;
    const known = this.#preferred.get(led);
    if (known?.stream === stream) return nowMs - known.sinceMs >= LEVEL_MS && favourite !== node;
    this.#preferred.set(led, { stream, sinceMs: nowMs });
    return false;
  }

  #favouriteOf({ partition }: Led): number | undefined {
    return this.favourite ?? this.steering.get(partition);
  }

  #mustGo(led: Led): boolean {
    const { isDamaged, node } = this.#context;
    return this.#has(node, STOPPING) || isDamaged(led.partition) || !this.#suits(led, node);
  }

  /** Level followers that are to lead rather than this node, the best first. */
  #successors(led: Led): Outgoing[] {
    const { isDamaged, node } = this.#context;
    const { group, partition, replica } = led;
    const favourite = this.#favouriteOf(led);
    const rank = (other: number): number =>
      this.#distance(other) + (other === favourite && other !== node ? -1 : replica.rank(other));
    if (!this.#mustGo(led) && rank(node) === 0 && (favourite ?? node) === node) return [];
    const staying = (group?.followers ?? []).filter(({ to }) => !this.#has(to, STOPPING));
    staying.sort((a, b) => rank(a.to) - rank(b.to));
    const suited = staying.filter(({ to }) => this.#suits(led, to));
    if (!this.#mustGo(led)) return suited.filter(({ to }) => rank(to) < rank(node)).slice(0, 1);
    return suited.length === 0 && (this.#has(node, STOPPING) || isDamaged(partition)) ? staying : suited;
  }

  /** 0 for a node that is as welcome as any. */
  #distance(node: number): number {
    const isFar = this.near?.has(node) === false && node !== this.favourite;
    return (this.#context.avoided.has(node) ? AVOIDED : 0) + (isFar ? FAR : 0);
  }

  /** Rule 2. */
  #suits({ group, replica }: Led, candidate: number): boolean {
    const { conditions, node } = this.#context;
    if (conditions.size === 0) return true;
    const level = [node, ...(group?.followers ?? []).map(({ to }) => to)];
    const withRoom = level.filter((one) => !this.#has(one, DISK_FULL));
    return withRoom.includes(candidate) === withRoom.length >= replica.majority;
  }

  #has(node: number, condition: number): boolean {
    return ((this.#context.conditions.get(node) ?? 0) & condition) !== 0;
  }
}
