/**
 * Decides which commands wait for this node's undelivered hints.
 *
 * 1. A command waits for the hints that its partition had when the command arrived: until they are committed, or in the
 *    log that this node leads. A command across slots may reach a later leader, and so always waits for the commit.
 * 2. A partition's hints become *stuck* when a reachable leader does not confirm the oldest, as when that hint's
 *    key is in doubt. A command then waits only if it may use a key that has a hint.
 */
import { SLOT_COUNT, slotOf } from '@torc/base/position';
import type { ReplicationHost } from '../replication/replication-host.ts';
import { type CommandRunner, type DeclaredKeys, isUnsharded, type RoutedRequest, type SlotRanges } from '../request.ts';

const ALL_SLOTS: SlotRanges = [[0, 2 ** 32 - 1]];

export interface HintBarrierDeps {
  readonly leaders: Pick<ReplicationHost, 'hintCount' | 'leadership' | 'partitions' | 'store'>;
  runner(): Pick<CommandRunner, 'declaredKeys'>;
}

interface Delivery {
  readonly oldestSerial: number;
  /** The total time with a reachable leader since that hint became the oldest. */
  waitedMs: number;
  isStuck: boolean;
}

export class HintBarrier {
  /** The longest hint delivery time seen at the last tick, or 0. Stuck hints are excluded. */
  deliveryMs = 0;
  readonly #deps: HintBarrierDeps;
  /** The partitions that had undelivered hints at the last tick. */
  readonly #deliveries = new Map<number, Delivery>();
  /** For each partition whose oldest hint was delivered between the last two ticks, that hint's serial number. */
  readonly #delivered = new Map<number, number>();
  /** A request behind a stuck hint is examined in every turn, but decoded only once. */
  readonly #declaredKeys = new WeakMap<RoutedRequest, DeclaredKeys | undefined>();
  #tickedMs = 0;

  constructor(deps: HintBarrierDeps) {
    this.#deps = deps;
  }

  /** The serial number of the newest hint, or `Infinity` while the hints cannot be examined. */
  get serial(): number {
    return this.#deps.leaders.leadership?.hints.serial ?? Infinity;
  }

  tick(nowMs: number, stuckAfterMs: number, hasLeader: (partition: number) => boolean): void {
    const hints = this.#deps.leaders.leadership?.hints;
    const passedMs = nowMs - this.#tickedMs;
    this.#tickedMs = nowMs;
    this.deliveryMs = 0;
    if (this.#delivered.size > 0) this.#delivered.clear();
    if (hints === undefined) return this.#deliveries.clear();
    for (const [partition, delivery] of this.#deliveries) {
      if (hasLeader(partition)) delivery.waitedMs += passedMs;
      delivery.isStuck ||= delivery.waitedMs >= stuckAfterMs;
      if (hints.oldestSerialOf(partition) === delivery.oldestSerial) continue;
      if (!delivery.isStuck) this.deliveryMs = Math.max(this.deliveryMs, delivery.waitedMs);
      this.#delivered.set(partition, delivery.oldestSerial);
      this.#deliveries.delete(partition);
    }
    for (const partition of hints.partitions) {
      const oldestSerial = hints.oldestSerialOf(partition);
      if (oldestSerial !== undefined && !this.#deliveries.has(partition))
        this.#deliveries.set(partition, { oldestSerial, waitedMs: 0, isStuck: false });
    }
  }

  isStuck(partition: number): boolean {
    return this.#deliveries.get(partition)?.isStuck === true;
  }

  /** Whether the request waits for hints that are not stuck. A leader whose replies are slow has more time for them. */
  isDeliveringFor({ afterHint, partition }: RoutedRequest): boolean {
    const delivery = this.#deliveries.get(partition);
    return delivery !== undefined && !delivery.isStuck && delivery.oldestSerial <= afterHint;
  }

  /** Whether a hint for which the request may be waiting was delivered between the last two ticks. */
  hasAdvancedFor({ afterHint, delay, partition }: RoutedRequest): boolean {
    if (delay?.hintDeadlineMs !== undefined) return [...this.#delivered.values()].some((one) => one <= afterHint);
    const serial = this.#delivered.get(partition);
    return serial !== undefined && serial <= afterHint;
  }

  blocks(request: RoutedRequest): boolean {
    const { leaders } = this.#deps;
    const { afterHint, partition } = request;
    if (leaders.leadership === undefined) return leaders.hintCount > 0;
    if (!leaders.leadership.hints.blocksCommand(partition, afterHint)) return false;
    return !this.isStuck(partition) || this.#mayUseHintedKey(request);
  }

  /** Whether the request may use keys that it does not name, as a script does. */
  mayUseOtherKeys(request: RoutedRequest): boolean {
    return this.#declaredKeysOf(request)?.areAll !== true;
  }

  /** The slots that a command across slots must not use yet, because of the hints up to this serial number. */
  blockedSlots(serial: number): SlotRanges {
    const { leadership, partitions, hintCount } = this.#deps.leaders;
    if (leadership === undefined) return hintCount === 0 ? [] : ALL_SLOTS;
    const { hints } = leadership;
    const waiting = [...hints.partitions].filter((one) => !hints.areDelivered(one, serial)).sort((a, b) => a - b);
    if (waiting.length > 0) hints.expedite();
    const ranges: [number, number][] = [];
    for (const db of waiting.length === 0 ? [] : partitions.databases) {
      for (const partition of waiting.filter((one) => partitions.spans(one, db))) {
        const [first, last] = this.#blockedRangeOf(partition).map((slot) => db * SLOT_COUNT + slot) as [number, number];
        const previous = ranges.at(-1);
        if (previous?.[1] === first - 1) previous[1] = last;
        else ranges.push([first, last]);
      }
    }
    return ranges;
  }

  /** One range for each partition keeps the list short, which is sent with every command across slots. */
  #blockedRangeOf(partition: number): [number, number] {
    const { partitions, store } = this.#deps.leaders;
    let [first, last] = partitions.slotsOf(partition);
    if (!this.isStuck(partition) || isUnsharded(partition)) return [first, last];
    while (first < last && !store.hinted.hasSlot(first)) first += 1;
    while (first < last && !store.hinted.hasSlot(last)) last -= 1;
    return [first, last];
  }

  #declaredKeysOf(request: RoutedRequest): DeclaredKeys | undefined {
    if (request.body.length > 0 && !this.#declaredKeys.has(request))
      this.#declaredKeys.set(request, this.#deps.runner().declaredKeys(request.body));
    return this.#declaredKeys.get(request);
  }

  #mayUseHintedKey(request: RoutedRequest): boolean {
    const { hinted } = this.#deps.leaders.store;
    const declared = this.#declaredKeysOf(request);
    if (declared === undefined) return true;
    if (declared.areAll) return declared.keys.some((key) => hinted.has(key));
    // A command that leaves its slot is returned, and is sent again with `blockedSlots`.
    return isUnsharded(request.partition) || declared.keys.some(({ position }) => hinted.hasSlot(slotOf(position)));
  }
}
