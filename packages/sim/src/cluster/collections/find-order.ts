/**
 * Decides whether a history of transactions on a few collections is linearizable, by a depth-first search for an order
 * in which the model gives every observed reply.
 *
 * The search is cheap because the workload keeps histories short, with few clients and few unknown outcomes, and
 * because most replies fix the order. It never visits a state twice, and gives up after `MAX_STATES`.
 */
import type { CallInterval } from '../call-log.ts';
import { runModelCommand } from './model/commands.ts';
import { ModelKeyspace, type ModelReply, type CommandArgs } from './model/keyspace.ts';

/** Commands that take effect atomically. */
export interface Transaction extends CallInterval {
  readonly client: string;
  readonly commands: readonly CommandArgs[];
  /** One reply for each command. Undefined if the transaction may take effect at any later time, or never. */
  readonly results: readonly ModelReply[] | undefined;
}

export type LinearizationVerdict =
  | { readonly verdict: 'legal' | 'undecided' }
  | { readonly verdict: 'illegal'; readonly explanation: string };

const MAX_STATES = 20_000;

export function findLinearization(
  history: readonly Transaction[],
  maxStates: number = MAX_STATES,
): LinearizationVerdict {
  const search = new Search(maxStates);
  // Known transactions come first, so that an unknown one is only tried when it is needed.
  const ordered = history.toSorted(
    (a, b) => Number(!isKnown(a)) - Number(!isKnown(b)) || a.invoked.sequence - b.invoked.sequence,
  );
  if (search.completes(new ModelKeyspace(), ordered)) return { verdict: 'legal' };
  return search.isExhausted ? { verdict: 'undecided' } : { verdict: 'illegal', explanation: search.explanation() };
}

function isKnown({ results }: Transaction): boolean {
  return results !== undefined;
}

class Search {
  readonly #maxStates: number;
  readonly #seen = new Set<string>();
  /** The state in which the fewest known transactions were left. */
  #furthest = { left: Infinity, keys: new ModelKeyspace(), next: [] as readonly Transaction[] };

  constructor(maxStates: number) {
    this.#maxStates = maxStates;
  }

  get isExhausted(): boolean {
    return this.#seen.size >= this.#maxStates;
  }

  completes(keys: ModelKeyspace, left: readonly Transaction[]): boolean {
    const known = left.filter(isKnown);
    if (known.length === 0) return true;
    const state = left.map(({ invoked }) => invoked.sequence).join() + keys.text();
    if (this.isExhausted || this.#seen.has(state)) return false;
    this.#seen.add(state);
    const firstReply = Math.min(...known.map(({ replied }) => replied.sequence));
    const next = left.filter(({ invoked }) => invoked.sequence < firstReply);
    if (known.length < this.#furthest.left) this.#furthest = { left: known.length, keys, next };
    for (const transaction of next) {
      const after = new ModelKeyspace(keys);
      const results = transaction.commands.map((command) => runModelCommand(after, command));
      if (isKnown(transaction) && JSON.stringify(results) !== JSON.stringify(transaction.results)) continue;
      const others = left.filter((other) => other !== transaction);
      if (this.completes(after, others)) return true;
    }
    for (const [key, { isVolatile }] of keys.values) {
      if (!isVolatile) continue;
      const after = new ModelKeyspace(keys);
      after.delete(key);
      if (this.completes(after, left)) return true;
    }
    return false;
  }

  explanation(): string {
    const { keys, next } = this.#furthest;
    const lines = next.map((transaction) => {
      const after = new ModelKeyspace(keys);
      const expected = transaction.commands.map((command) => runModelCommand(after, command));
      return `${describeTransaction(transaction)}, but the model gives ${JSON.stringify(expected)}`;
    });
    return abridged([`the longest order leads to ${keys.text()}, and none of these can follow:`, ...lines].join('\n'));
  }
}

export function describeTransaction({ client, commands, results, invoked, replied }: Transaction): string {
  const asked = commands.map((command) => command.join(' ')).join('; ');
  const time = `${invoked.atMs.toFixed(1)} to ${replied.atMs.toFixed(1)} ms`;
  return abridged(`[${client} ${asked} -> ${JSON.stringify(results) ?? 'unknown'}, ${time}]`);
}

/** Shortens the padding of long elements. */
function abridged(text: string): string {
  return text.replaceAll(/_{4,}/g, '_');
}
