/**
 * The nodes of each slot, as `CLUSTER SLOTS` says: the master, then the other replicas.
 */
import { CodecError } from '@torc/base/errors';
import { positionOf, slotOf, SLOT_COUNT } from '@torc/base/position';
import type { Reply } from '@torc/wire/resp/reply';
import { addressOf } from '../connection/redis-url.ts';

/** Ranges and replicas that are believed; a table has far fewer. */
const MAX_RANGES = SLOT_COUNT;
const MAX_REPLICAS = 64;

export class SlotTable {
  /** By slot: a place in `#replicas`, or -1. */
  readonly #slots: Int32Array;
  readonly #replicas: readonly (readonly string[])[];
  /** All addresses that it names, once. */
  readonly addresses: readonly string[];
  /** Those that stand first for some slot. Earlier releases also list replicas that are down, but never first. */
  readonly leaders: ReadonlySet<string | undefined>;

  private constructor(slots: Int32Array, replicas: readonly (readonly string[])[]) {
    this.#slots = slots;
    this.#replicas = replicas;
    this.addresses = [...new Set(replicas.flat())];
    this.leaders = new Set(replicas.map(([first]) => first));
  }

  /** Of a reply of `CLUSTER SLOTS`. Anything else is a `CodecError`. */
  static of(reply: Reply): SlotTable {
    if (!Array.isArray(reply) || reply.length > MAX_RANGES) throw new CodecError('no table of slots');
    const slots = new Int32Array(SLOT_COUNT).fill(-1);
    const replicas: (readonly string[])[] = [];
    for (const range of reply as readonly Reply[]) {
      const [from, to, ...places] = Array.isArray(range) ? (range as readonly Reply[]) : [];
      if (!isSlot(from) || !isSlot(to) || from > to || places.length === 0 || places.length > MAX_REPLICAS) {
        throw new CodecError('no table of slots: a range is malformed');
      }
      slots.fill(replicas.length, from, to + 1);
      replicas.push(places.map(addressIn));
    }
    return new SlotTable(slots, replicas);
  }

  /** The addresses of the replicas of a key, the first to be asked first; none: nobody has said. */
  replicasOf(key: Uint8Array): readonly string[] {
    const place = this.#slots[slotOf(positionOf(key, 0, key.length))] ?? -1;
    return this.#replicas[place] ?? [];
  }
}

function isSlot(value: Reply | undefined): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < SLOT_COUNT;
}

function addressIn(place: Reply): string {
  const [host, port] = Array.isArray(place) ? (place as readonly Reply[]) : [];
  if (!(host instanceof Uint8Array) || host.length === 0 || typeof port !== 'number' || !(port > 0 && port < 65_536)) {
    throw new CodecError('no table of slots: a replica without an address');
  }
  return addressOf(Buffer.from(host).toString('latin1'), port);
}
