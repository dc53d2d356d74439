/** Whose keys a command about all keys is for. Clients that ask every master add up what they answer: then each is to tell of what it leads alone. */
import type { RingHost } from '@torc/server/admin/ring-host';
import { POSITIONS_PER_SLOT, slotsOf } from './slot-map.ts';

/** Whether keys at a position belong to the answer. */
export type IsWanted = (position: number) => boolean;

export function keyScope(host: RingHost, db: number): IsWanted | undefined {
  if (host.keyScope !== 'node') return undefined;
  const { actor } = host.ring;
  const own = slotsOf(host, db).filter(({ replicas }) => replicas[0] === actor);
  return (position) => {
    const slot = Math.floor(position / POSITIONS_PER_SLOT);
    return own.some(({ from, to }) => slot >= from && slot <= to);
  };
}
