/**
 * Starts and stops nodes for the autoscaler. A provider manages machines and processes, but never changes membership: a
 * started node joins by itself, and a node is stopped only after the ring has removed it.
 *
 * Nodes are named with a prefix and a number, and are added and removed at the highest number. So any member can derive
 * the next node from the topology alone, and an autoscaler that takes over needs no state from its predecessor.
 */
export interface NodeProvider {
  readonly prefix: string;
  readonly firstNumber: number;
  /** Resolves once the node is starting. Does nothing if it already exists. Rejects with a `ProviderError`. */
  start(node: ManagedNode): Promise<void>;
  /** Stops the node and deletes its data. Does nothing if it does not exist. Rejects with a `ProviderError`. */
  stop(node: ManagedNode): Promise<void>;
}

export interface ManagedNode {
  readonly name: string;
  readonly number: number;
}

/** A failure to start or stop a node. Its message is logged, and should tell the operator what to fix. */
export class ProviderError extends Error {
  override readonly name = 'ProviderError';
}

type Naming = Pick<NodeProvider, 'prefix' | 'firstNumber'>;

/** The members whose names match the provider's naming scheme, in ascending order of number. */
export function managedNodesAmong(members: readonly string[], { prefix, firstNumber }: Naming): ManagedNode[] {
  return members
    .filter((name) => name.startsWith(prefix) && /^(0|[1-9]\d{0,3})$/.test(name.slice(prefix.length)))
    .map((name) => ({ name, number: Number(name.slice(prefix.length)) }))
    .filter(({ number }) => number >= firstNumber)
    .sort((a, b) => a.number - b.number);
}

export function nextNodeToProvision(members: readonly string[], naming: Naming): ManagedNode {
  const number = (managedNodesAmong(members, naming).at(-1)?.number ?? naming.firstNumber - 1) + 1;
  return { name: `${naming.prefix}${number}`, number };
}
