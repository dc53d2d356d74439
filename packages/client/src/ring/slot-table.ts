/** Maps each slot to its nodes, as reported by `CLUSTER SLOTS`: the leader first, then the other replicas. */
import { CodecError } from '@torc/base/errors';
import { SLOT_COUNT, slotOfKey } from '@torc/base/position';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { isByteArray } from '../api/bytes.ts';
import { formatHostPort } from '../connection/redis-url.ts';

/** Sanity limits for a reply. A real table is far smaller. */
const MAX_RANGES = SLOT_COUNT;
const MAX_REPLICAS = 64;

/** Whether CLUSTER SLOTS failed because of `--cluster-enabled no`. TORC.SLOTS then gives the same reply. */
export function isClusterDisabled(reply: Reply): boolean {
  return reply instanceof ErrorReply && reply.text === 'ERR This instance has cluster support disabled';
}

export class SlotTable {
  /** Maps each slot to an index into `#replicas`, or -1. */
  readonly #slots: Int32Array;
  readonly #replicas: readonly (readonly string[])[];
  /** The distinct addresses in the table. */
  readonly addresses: readonly string[];
  /**
   * The addresses of the leaders: the nodes that CLUSTER SLOTS lists first for at least one slot. These nodes were up
   * when the table was built.
   */
  readonly leaders: ReadonlySet<string | undefined>;
  /** The availability zone of each address, if the ring reports one. */
  readonly zones: ReadonlyMap<string, string | undefined>;

  private constructor(slots: Int32Array, replicas: readonly (readonly string[])[], zones: SlotTable['zones']) {
    this.zones = zones;
    this.#slots = slots;
    this.#replicas = replicas;
    this.addresses = [...new Set(replicas.flat())];
    this.leaders = new Set(replicas.map(([first]) => first));
  }

  /** Parses a `CLUSTER SLOTS` reply. Throws a `CodecError` if it is malformed. */
  static of(reply: Reply): SlotTable {
    if (!Array.isArray(reply) || reply.length > MAX_RANGES) throw new CodecError('invalid CLUSTER SLOTS reply');
    const slots = new Int32Array(SLOT_COUNT).fill(-1);
    const replicas: (readonly string[])[] = [];
    const zones = new Map<string, string | undefined>();
    for (const range of reply as readonly Reply[]) {
      const [from, to, ...places] = Array.isArray(range) ? (range as readonly Reply[]) : [];
      if (!isSlot(from) || !isSlot(to) || from > to || places.length === 0 || places.length > MAX_REPLICAS) {
        throw new CodecError('invalid CLUSTER SLOTS reply: malformed slot range');
      }
      slots.fill(replicas.length, from, to + 1);
      const addresses = places.map(addressIn);
      replicas.push(addresses);
      for (const [at, address] of addresses.entries()) if (!zones.has(address)) zones.set(address, zoneIn(places[at]));
    }
    return new SlotTable(slots, replicas, zones);
  }

  /** Returns the addresses of a key's replicas, the leader first. Empty if the table does not cover the key's slot. */
  replicasOf(key: Uint8Array): readonly string[] {
    return this.replicasAt(slotOfKey(key));
  }

  replicasAt(slot: number): readonly string[] {
    return this.#replicas[this.#slots[slot] ?? -1] ?? [];
  }
}

function isSlot(value: Reply | undefined): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 0 && value < SLOT_COUNT;
}

/** A node's fourth field has pairs of names and values. */
function zoneIn(place: Reply | undefined): string | undefined {
  const metadata = Array.isArray(place) ? (place as readonly Reply[])[3] : undefined;
  const fields = Array.isArray(metadata) ? (metadata as readonly Reply[]) : [];
  const words = fields.map((field) => (isByteArray(field) ? Buffer.from(field).toString('latin1') : undefined));
  return words.find((_, at) => at % 2 === 1 && words[at - 1] === 'availability-zone');
}

function addressIn(place: Reply): string {
  const [host, port] = Array.isArray(place) ? (place as readonly Reply[]) : [];
  if (!isByteArray(host) || host.length === 0 || typeof port !== 'number' || !(port > 0 && port < 65_536)) {
    throw new CodecError('invalid CLUSTER SLOTS reply: a replica has no valid address');
  }
  return formatHostPort(Buffer.from(host).toString('latin1'), port);
}
