/** Asks all members at once, this one too. Those that are down or late give no answer. */
import type { Clock } from '@torc/base/ports/clock';
import type { Survey, Surveyed, TakeStock } from '@torc/wire/peer/move-messages';
import type { Answer } from '../peers/peer-request.ts';
import type { Peers } from '../peers/peers.ts';
import { answerStock, type StockAnswer, type StockParts } from './stock.ts';
import { answerSurvey } from './survey.ts';

const WITHIN_MS = 1000;

/** Clients read the slots every 5 s, and load balancers need as long to see that a node is not ready. */
export const DEFAULT_DRAIN_MS = 6000;

export interface InquiriesParts extends StockParts {
  readonly clock: Clock;
  readonly peers: Peers;
  /** So long a member that leaves stays after its last replica has gone. */
  readonly drainMs: number;
}

export type Inquiry = Pick<Survey | TakeStock, 'kind' | 'partitions'>;

/** By actor. */
export type Surveys = ReadonlyMap<number, Omit<Surveyed, 'id' | 'stamp'>>;
export type Stocks = ReadonlyMap<number, StockAnswer>;

export class Inquiries {
  readonly #parts: InquiriesParts;
  /** Infinite while this node is not draining. */
  #drainedMs = Number.POSITIVE_INFINITY;

  constructor(parts: InquiriesParts) {
    const { clock, drainMs, peers, ring } = parts;
    this.#parts = parts;
    const look = (): void => {
      this.#drainedMs = ring.isDraining ? Math.min(this.#drainedMs, clock.monotonicMs() + drainMs) : Infinity;
    };
    look();
    ring.onChange(look);
    peers.handlers.onRequest('survey', (_from, request) => this.serve(request));
    peers.handlers.onRequest('take-stock', (_from, request) => this.serve(request));
  }

  serve({ kind, partitions }: Inquiry): Promise<Answer> {
    const parts = this.#parts;
    if (kind === 'take-stock')
      return Promise.resolve(answerStock(parts, partitions, parts.clock.monotonicMs() >= this.#drainedMs));
    this.#doubtLeaders(partitions);
    return Promise.resolve(answerSurvey(parts, partitions));
  }

  async survey(partitions: readonly number[]): Promise<Surveys> {
    const answers = await this.#askAll({ kind: 'survey', partitions });
    return new Map(answers.flatMap(([actor, answer]) => (answer.kind === 'surveyed' ? [[actor, answer]] : [])));
  }

  async takeStock(partitions: readonly number[]): Promise<Stocks> {
    const answers = await this.#askAll({ kind: 'take-stock', partitions });
    return new Map(answers.flatMap(([actor, answer]) => (answer.kind === 'stock' ? [[actor, answer]] : [])));
  }

  /** An idle partition notices a silent leader only with its next command, and no step is taken without a leader. */
  #doubtLeaders(partitions: readonly number[]): void {
    const { clock, leaders, peers, ring } = this.#parts;
    const leadership = leaders.trusted;
    for (const partition of partitions) {
      const leader = leadership?.leaderOf(partition) ?? ring.actor;
      if (leader !== ring.actor && peers.isDown(leader)) leadership?.suspect(partition, clock.monotonicMs());
    }
  }

  async #askAll(inquiry: Inquiry): Promise<(readonly [number, Answer])[]> {
    const { clock, peers, ring } = this.#parts;
    const deadlineMs = clock.monotonicMs() + WITHIN_MS;
    const answers: (readonly [number, Answer])[] = [];
    const ask = async (actor: number): Promise<void> => {
      if (actor !== ring.actor && peers.isDown(actor)) return;
      const answer = await (actor === ring.actor ? this.serve(inquiry) : peers.ask(actor, inquiry, deadlineMs));
      if (typeof answer !== 'string') answers.push([actor, answer]);
    };
    await Promise.all(ring.topology.members.map(({ actor }) => ask(actor)));
    return answers;
  }
}
