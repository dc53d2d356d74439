/**
 * Schedules fault injection in rounds. Each round injects one main fault. While the main fault lasts, secondary faults
 * are injected into other nodes, one at a time.
 *
 * The main faults are drawn from a shuffled list of all fault kinds, so every kind occurs once before any kind occurs
 * twice. Their order depends only on the seed. The number of secondary faults in a round also depends on the machine's
 * speed.
 *
 * Before the first round, and after every few rounds, comes a calm period, in which no election may happen.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '@torc/base/ports/random';
import { ElectionMonitor } from './election-monitor.ts';
import { FAULTS, type FaultName } from './faults.ts';
import type { FaultInjectableMachine } from './fault-injectable-machine.ts';
import type { NemesisRing } from './ring.ts';

const ROUNDS_PER_CALM = 8;

export interface FaultScheduleOptions {
  readonly faults: readonly FaultName[];
  /** Maximum duration of a stall, cut or other fault. */
  readonly longestMs: number;
  /** The length of a calm period, or 0 for none. Without faults, one calm period lasts for the whole run. */
  readonly calmMs: number;
}

export interface FaultInjectionCounts {
  tried: number;
  /**
   * The number of injections that were observed to take effect. Depending on the fault, that means that a signal was
   * delivered, a proxy delayed bytes, or the node reported the fault in its status.
   */
  struck: number;
}

export class FaultScheduler {
  readonly counts: ReadonlyMap<FaultName, FaultInjectionCounts>;
  /** The log of the fault injector's actions, one timestamped line each. */
  readonly log: string[] = [];
  /** Errors that ended fault injection early, such as a node that does not start or a ring that does not converge. */
  readonly failures: string[] = [];
  /** One line for each time that the ring did not overcome a partial failure in time. */
  readonly missedBounds: string[] = [];
  readonly elections: ElectionMonitor;
  readonly #ring: NemesisRing;
  readonly #options: FaultScheduleOptions;
  readonly #random: Random;
  readonly #over = new AbortController();
  #rounds: Promise<void> | undefined;
  /** Settles when the faults of the latest round have healed. */
  #round: Promise<unknown> | undefined;
  /** Delays the next round. */
  #pause: Promise<unknown> | undefined;

  constructor(ring: NemesisRing, random: Random, options: FaultScheduleOptions) {
    this.elections = new ElectionMonitor(ring.machines);
    this.#ring = ring;
    this.#random = random;
    this.#options = options;
    this.counts = new Map(options.faults.map((name) => [name, { tried: 0, struck: 0 }]));
  }

  get struck(): number {
    return [...this.counts.values()].reduce((sum, { struck }) => sum + struck, 0);
  }

  begin(): void {
    const rounds = this.#options.faults.length > 0 ? this.#runRounds() : this.#runCalmPeriod(Number.POSITIVE_INFINITY);
    this.#rounds = rounds.catch((error: unknown) => this.#fail(error));
  }

  /** Heals the faults in progress. Afterwards every node is running, unless `failures` is not empty. */
  async finish(): Promise<void> {
    this.#over.abort();
    await this.#rounds;
  }

  /** Runs `work` as soon as the faults in progress have healed, and starts no others until it has ended. */
  withoutFaults<Result>(work: () => Promise<Result>): Promise<Result> {
    const result = Promise.resolve(this.#round).then(work);
    this.#pause = Promise.allSettled([result]);
    return result;
  }

  async #runRounds(): Promise<void> {
    const { signal } = this.#over;
    let deck: FaultName[] = [];
    for (let round = 0; ; round += 1) {
      const draw = this.#random.fork(`round ${round}`);
      const goesOn = await wait(300 + draw.fraction() * 1500, signal);
      for (const crashed of this.#ring.machines.filter(({ isRunning }) => !isRunning)) await crashed.start();
      if (goesOn && round % ROUNDS_PER_CALM === 0) await this.#runCalmPeriod(this.#options.calmMs);
      await this.#pause;
      if (signal.aborted) return;
      if (deck.length === 0) deck = shuffled(this.#options.faults, draw);
      const name = deck.pop() as FaultName;
      const machines = shuffled(this.#ring.machines, draw);
      const ended = new AbortController();
      const { hasBound = false, isExclusive = false } = FAULTS[name];
      const isAlone = isExclusive || (hasBound && Math.floor(round / this.#options.faults.length) % 2 === 0);
      const beside = isAlone
        ? undefined
        : this.#injectSecondaryFaults(name, machines.slice(1), draw.fork('beside'), ended.signal);
      const main = this.#inject(name, machines, draw, signal, isAlone);
      this.#round = Promise.allSettled([main, beside]);
      try {
        await main;
      } finally {
        ended.abort();
        await beside;
      }
    }
  }

  async #runCalmPeriod(ms: number): Promise<void> {
    if (this.#options.calmMs === 0) return;
    this.log.push(`${new Date().toISOString()} faults pause`);
    await this.elections.watch(ms, this.#over.signal);
  }

  /**
   * Injects additional faults while the main fault `first` lasts. Two network faults never overlap, because healing one
   * would also heal the other.
   */
  async #injectSecondaryFaults(
    first: FaultName,
    machines: readonly FaultInjectableMachine[],
    draw: Random,
    ended: AbortSignal,
  ): Promise<void> {
    const isLink = (name: FaultName): boolean => FAULTS[name].needs === 'proxies';
    const names = this.#options.faults.filter((name) => !FAULTS[name].isExclusive && !(isLink(name) && isLink(first)));
    if (names.length === 0) return;
    for (let turn = 0; await wait(draw.fraction() * 3000, ended); turn += 1) {
      const name = names[draw.below(names.length)] as FaultName;
      const own = draw.fork(`turn ${turn}`);
      await this.#inject(name, shuffled(machines, own), own, ended).catch((error: unknown) => this.#fail(error));
    }
  }

  async #inject(
    name: FaultName,
    machines: readonly FaultInjectableMachine[],
    draw: Random,
    ended: AbortSignal,
    isAlone = false,
  ): Promise<void> {
    const [victim, ...others] = machines as [FaultInjectableMachine, ...FaultInjectableMachine[]];
    const note = (text: string): void => {
      this.log.push(`${new Date().toISOString()} ${name} ${victim.name}: ${text}`);
    };
    const missedBound = (text: string): void => {
      note(text);
      this.missedBounds.push(this.log.at(-1) as string);
    };
    const count = this.counts.get(name) as FaultInjectionCounts;
    const scene = {
      ring: this.#ring,
      victim,
      others,
      draw,
      longestMs: this.#options.longestMs,
      isAlone,
      note,
      missedBound,
    };
    count.tried += 1;
    note('begins');
    const hasStruck = await FAULTS[name].inject({ ...scene, wait: (ms) => wait(ms, ended) });
    if (hasStruck) count.struck += 1;
    note(hasStruck ? 'is over' : 'is over, and had no observed effect');
  }

  #fail(error: unknown): void {
    this.failures.push(error instanceof Error ? error.message : String(error));
    this.#over.abort();
  }
}

/** Resolves to false if the signal aborts the wait. */
function wait(ms: number, signal: AbortSignal): Promise<boolean> {
  return sleep(ms, true, { signal }).catch(() => false);
}

function shuffled<Item>(items: readonly Item[], draw: Random): Item[] {
  const left = [...items];
  return items.flatMap(() => left.splice(draw.below(left.length), 1));
}
