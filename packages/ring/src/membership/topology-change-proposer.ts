/** The interface through which a node's components change the topology. */
import type { TopologyChange } from '@torc/cluster/agreement/proposer';

export type { TopologyChange };

export interface TopologyChangeProposer {
  /**
   * Whether this node is the member that normally proposes topology changes. Tasks that only one node should plan run
   * on that member. They must not rely on this for safety: during a network partition, it may be true on several nodes.
   */
  readonly isLeading: boolean;
  /**
   * Applies `change` to the newest agreed topology. Resolves to whether the result was agreed and adopted here. After
   * `false`, the change may still take effect later. Rejects with any `TopologyError` that `change` throws.
   */
  propose(change: TopologyChange, deadlineMs: number): Promise<boolean>;
}
