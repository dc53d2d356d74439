/**
 * Decides whether a history of transactions on a few collections is linearizable, by searching for an order in which
 * the model gives every observed reply.
 *
 * The search is cheap because the workload keeps histories short, with few clients and few unknown outcomes, and
 * because most replies fix the order. It gives up after `MAX_STATES`.
 */
import { type RecordedCall, findLinearizableOrder, type SequentialModel } from '../../checkers/find-order.ts';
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
  { readonly verdict: 'legal' | 'undecided' } | { readonly verdict: 'illegal'; readonly explanation: string };

const MAX_STATES = 500_000;

const MODEL: SequentialModel<ModelKeyspace, Transaction> = {
  initial: new ModelKeyspace(),
  step(keys, { commands }) {
    const state = new ModelKeyspace(keys);
    return { state, output: JSON.stringify(commands.map((command) => runModelCommand(state, command))) };
  },
  textOf: (keys) => keys.text(),
  spontaneousSteps: (keys) =>
    [...keys.values].flatMap(([key, { isVolatile }]) => {
      if (!isVolatile) return [];
      const expired = new ModelKeyspace(keys);
      expired.delete(key);
      return [expired];
    }),
};

export function findLinearization(
  history: readonly Transaction[],
  maxStates: number = MAX_STATES,
): LinearizationVerdict {
  const order = findLinearizableOrder(MODEL, history.map(toCall), maxStates);
  if (order.verdict !== 'illegal') return order;
  const lines = order.candidates.map(
    ({ input }) => `${describeTransaction(input)}, but the model gives ${MODEL.step(order.state, input).output}`,
  );
  const heading = `the longest order leads to ${order.state.text()}, and none of these can follow:`;
  return { verdict: 'illegal', explanation: abridged([heading, ...lines].join('\n')) };
}

function toCall(input: Transaction): RecordedCall<Transaction> {
  const { invoked, replied, results } = input;
  if (results === undefined) return { input, sent: invoked.sequence };
  return { input, sent: invoked.sequence, answer: { at: replied.sequence, output: JSON.stringify(results) } };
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
