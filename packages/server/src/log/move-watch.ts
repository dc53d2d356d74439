/** Logs when spares begin and cease to keep the replicas of a member, from the figures that `NodeWatch` polls. */
import type { RingFigures } from '@torc/node/api/ring-api';
import type { NodeLog } from './node-log.ts';
import { Spell } from './spell.ts';

export class MoveWatch {
  readonly #log: Pick<NodeLog, 'emit'>;
  /** By name. */
  readonly #displaced = new Map<string, Spell>();

  constructor(log: Pick<NodeLog, 'emit'>) {
    this.#log = log;
  }

  look({ members, moves }: Pick<RingFigures, 'members' | 'moves'>, nowMs: number): void {
    for (const { node: member } of members) {
      const spell = this.#displaced.get(member) ?? new Spell();
      this.#displaced.set(member, spell);
      const displaced = spell.look(Object.hasOwn(moves.displaced, member), nowMs);
      if (displaced === 'began') this.#log.emit('replicas-displaced', { member });
      else if (displaced !== undefined) this.#log.emit('replicas-returned', { member, displacedMs: displaced });
    }
  }
}
