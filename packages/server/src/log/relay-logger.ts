/** Logs when a link begins and ceases to be relayed, from the statistics that `NodeStateLogger` polls. */
import type { RingStats } from '@torc/control/ring-api';
import type { NodeLog } from './node-log.ts';

export class RelayLogger {
  readonly #log: Pick<NodeLog, 'emit'>;
  /** The time since which each relayed link has not been direct, by numeric node id. */
  readonly #sinceMs = new Map<number, number>();

  constructor(log: Pick<NodeLog, 'emit'>) {
    this.#log = log;
  }

  poll({ links, members }: Pick<RingStats, 'links' | 'members'>, nowMs: number): void {
    const nameOf = (actor: number): string => members.find((member) => member.actor === actor)?.node ?? String(actor);
    for (const { actor, isOpen, relay } of links) {
      const sinceMs = this.#sinceMs.get(actor);
      if (relay !== undefined && sinceMs === undefined) {
        this.#sinceMs.set(actor, nowMs);
        this.#log.emit('link-relayed', { peer: nameOf(actor), via: relay.via.map(nameOf).join() });
      } else if (relay === undefined && isOpen && sinceMs !== undefined) {
        this.#sinceMs.delete(actor);
        this.#log.emit('link-restored', { peer: nameOf(actor), brokenMs: Math.round(nowMs - sinceMs) });
      }
    }
  }
}
