/**
 * Measures how far each member's wall clock is behind the ring's, on demand. The ring's time is that of its second
 * fastest clock, because an eviction horizon is a time that two members have confirmed.
 */
import { sleep } from '@torc/node/time/sleep';
import { runInBackground } from '@torc/storage/background-errors';
import type { PickNodeDependencies } from '../shared-parts.ts';

const ASK_TIMEOUT_MS = 1000;
/** After a partition, a copy of a hint may arrive before its author is reachable again. */
const MAX_ROUNDS = 3;
const ROUND_INTERVAL_MS = 1000;
const VALID_MS = 30_000;

type Deps = PickNodeDependencies<'clock' | 'peers' | 'ring'>;

interface Offset {
  /** Bounds on the member's wall clock minus this node's. */
  readonly minMs: number;
  readonly maxMs: number;
}

export class ClockLags {
  readonly #deps: Deps;
  #offsets = new Map<number, Offset>();
  #validUntilMs: number = Number.NEGATIVE_INFINITY;
  #isMeasuring = false;

  constructor(deps: Deps) {
    this.#deps = deps;
    deps.peers.handlers.on('reached', () => (this.#validUntilMs = Number.NEGATIVE_INFINITY));
  }

  /** Returns a lower bound on the lag, 0 if the member does not answer, or `undefined` while it is being measured. */
  lagMsOf(actor: number): number | undefined {
    const { clock } = this.#deps;
    if (clock.monotonicMs() >= this.#validUntilMs) {
      if (!this.#isMeasuring) void runInBackground(clock, this.#measure(actor));
      return undefined;
    }
    const [, ringMs = -Infinity] = Array.from(this.#offsets.values(), ({ minMs }) => minMs).sort((a, b) => b - a);
    return Math.max(0, ringMs - (this.#offsets.get(actor)?.maxMs ?? Infinity));
  }

  async #measure(wanted: number): Promise<void> {
    const { clock, ring } = this.#deps;
    this.#isMeasuring = true;
    const offsets = new Map<number, Offset>([[ring.actor, { minMs: 0, maxMs: 0 }]]);
    for (let round = 1; ; round += 1) {
      await Promise.all(ring.others.map((actor) => this.#ask(actor, offsets)));
      if (offsets.has(wanted) || round === MAX_ROUNDS) break;
      await sleep(clock, ROUND_INTERVAL_MS);
    }
    this.#offsets = offsets;
    this.#validUntilMs = clock.monotonicMs() + VALID_MS;
    this.#isMeasuring = false;
  }

  async #ask(actor: number, into: Map<number, Offset>): Promise<void> {
    const { clock, peers } = this.#deps;
    if (!peers.isConnected(actor)) return;
    const sentMs = clock.wallMs();
    const reply = await peers.ask(actor, { kind: 'ask-time' }, clock.monotonicMs() + ASK_TIMEOUT_MS);
    if (typeof reply !== 'string' && reply.kind === 'time')
      into.set(actor, { minMs: reply.wallMs - clock.wallMs(), maxMs: reply.wallMs - sentMs });
  }
}
