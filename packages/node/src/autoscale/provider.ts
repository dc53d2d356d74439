/**
 * Where the nodes come from that the autoscaler adds, and where they go. A provider knows machines and processes, and
 * changes no member: a node that it starts joins by itself, and it stops only nodes that the ring has let go.
 *
 * Its nodes are named by a prefix and a number, and the highest number comes and goes. So any member can tell from the
 * topology alone which node is next, and an autoscaler that takes over needs nothing from the one before.
 */
export interface Provider {
  readonly prefix: string;
  readonly firstNumber: number;
  /** Settles when the node is on its way, and does nothing if it is already. Rejects with a `ProviderError`. */
  start(node: ProvidedNode): Promise<void>;
  /** Ends the node and deletes its data. Does nothing if there is none. Rejects with a `ProviderError`. */
  stop(node: ProvidedNode): Promise<void>;
}

export interface ProvidedNode {
  readonly name: string;
  readonly number: number;
}

/** The message goes into the log, and says what to repair. */
export class ProviderError extends Error {
  override readonly name = 'ProviderError';
}

type Naming = Pick<Provider, 'prefix' | 'firstNumber'>;

/** Those of the members that are the provider's, by rising number. */
export function providedAmong(members: readonly string[], { prefix, firstNumber }: Naming): ProvidedNode[] {
  return members
    .filter((name) => name.startsWith(prefix) && /^(0|[1-9]\d{0,3})$/.test(name.slice(prefix.length)))
    .map((name) => ({ name, number: Number(name.slice(prefix.length)) }))
    .filter(({ number }) => number >= firstNumber)
    .sort((a, b) => a.number - b.number);
}

export function nextNode(members: readonly string[], naming: Naming): ProvidedNode {
  const number = (providedAmong(members, naming).at(-1)?.number ?? naming.firstNumber - 1) + 1;
  return { name: `${naming.prefix}${number}`, number };
}
