/** For `torc quiesce`: a member leads nothing for a while, and keeps its replicas. The names of the fields are published. */
import type { Clock } from '@torc/base/ports/clock';
import { named } from '@torc/cluster/moves/requests';
import { quiescedOf, withQuiesced } from '@torc/cluster/topology/out-of-service';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import { Partitions } from '../leader/partitions.ts';
import type { Member } from '../member.ts';
import type { GrowthApi } from './growth-api.ts';
import type { Refused } from './growth-types.ts';
import { refusing } from './refusing.ts';

/** Spares stay away meanwhile, so a node that was forgotten must not be waited for without an end. */
export const MOST_QUIESCE_MS: number = 24 * 3_600_000;

export interface QuiesceStatus {
  readonly node: string;
  /** By the wall clock. Null: it is not quiesced. */
  readonly untilMs: number | null;
  /** The partitions that it still leads. */
  readonly leads: number;
  /** The partitions that have no level majority without it and the other quiesced members. */
  readonly needed: number;
}

export class QuiesceApi {
  readonly #member: Member;
  readonly #growth: GrowthApi;
  readonly #clock: Clock;

  constructor(member: Member, growth: GrowthApi, clock: Clock) {
    this.#member = member;
    this.#growth = growth;
    this.#clock = clock;
  }

  /** From now on for so long; 0 ends it. */
  async set(name: string, forMs: number): Promise<QuiesceStatus | Refused> {
    const wallMs = this.#clock.wallMs();
    const refusal = await this.#growth.edit((now) => withQuiesced(now, named(now, name).actor, wallMs + forMs, wallMs));
    return refusal ?? this.status(name);
  }

  /** Asks the leaders. */
  status(name: string): Promise<QuiesceStatus | Refused> {
    return refusing(async () => {
      const { mover, ring } = this.#member;
      const { topology } = ring;
      const { actor } = named(topology, name);
      const partitions = new Partitions(topology);
      const held = [...partitions.all()]
        .map(({ partition }) => partition)
        .filter((one) => partitions.countedOf(one).includes(actor));
      const quiesced = quiescedOf(topology, this.#clock.wallMs());
      const spared = new Set<number>();
      let leads = 0;
      for (let at = 0; at < held.length; at += PEER_LIMITS.replicas) {
        const surveys = await mover.inquiries.survey(held.slice(at, at + PEER_LIMITS.replicas));
        // An idle leader does not notice a silent follower, so a replica has to answer, too.
        const stays = (other: number): boolean => other !== actor && !quiesced.has(other) && surveys.has(other);
        leads += surveys.get(actor)?.served.length ?? 0;
        for (const { partition, level } of [...surveys.values()].flatMap(({ served }) => served)) {
          const counted = partitions.countedOf(partition);
          if (2 * counted.filter((one) => level.includes(one) && stays(one)).length > counted.length)
            spared.add(partition);
        }
      }
      return { node: name, untilMs: quiesced.get(actor) ?? null, leads, needed: held.length - spared.size };
    });
  }
}
