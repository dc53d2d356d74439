/** Lets the library's network client connect to a simulated ring, whose addresses are `n1:7379` and so on. */
import type { ClientPlatform } from '@torc/client/connection/platform';
import type { SimRing } from '../sim-ring.ts';

/** Each direction of a connection takes `latencyMs`. */
export function simPlatform(ring: SimRing, latencyMs = 0): ClientPlatform {
  const { clock } = ring.world;
  const transmit = (bytes: Uint8Array, deliver: (copy: Buffer) => void): void => {
    const copy = Buffer.from(bytes);
    clock.setTimer(latencyMs, () => deliver(copy));
  };
  return {
    clock,
    dial(address, events) {
      const id = address.slice(0, address.lastIndexOf(':'));
      const socket = ring.openSocket(id, (bytes) => transmit(bytes, (copy) => events.data(copy)));
      socket.on('close', () => clock.setTimer(latencyMs, () => events.closed('closed')));
      clock.setTimer(0, () => events.opened());
      return { write: (bytes) => transmit(bytes, (copy) => socket.receive(copy)), destroy: () => socket.destroy() };
    },
    freshBytes: (count) => Uint8Array.from({ length: count }, () => ring.random.below(256)),
    fraction: () => ring.random.fraction(),
  };
}
