/** How the parts of a node change the topology. */
import type { TopologyChange } from '@torc/cluster/agreement/proposer';

export type { TopologyChange };

export interface TopologyChanges {
  /**
   * Whether it is this node's turn to make the next document. Work that one node should plan runs where this is true.
   * Safety does not rest on it: nodes that cannot reach each other may both believe so.
   */
  readonly isLeading: boolean;
  /**
   * Runs `change` on the newest agreed document. Settles with whether the result is agreed and in use here; after
   * `false` it may still become so. Rejects with a `TopologyError` that `change` throws.
   */
  propose(change: TopologyChange, deadlineMs: number): Promise<boolean>;
}
