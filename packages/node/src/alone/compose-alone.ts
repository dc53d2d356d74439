/**
 * A node that is alone, for a program that embeds it: as `compose`, with a store whose answers come when what they rest on is
 * durable. A door holds its replies itself and needs none of this.
 */
import { composeParts, type NodePorts } from '../compose.ts';
import { TorcNode, type NodeListener } from '../node.ts';
import type { NodeOptions } from '../options.ts';
import { BatchWaits } from '@torc/storage/commit-log/batch-waits';
import { DurableStore } from './durable-store.ts';

export interface AloneNode {
  readonly node: TorcNode;
  readonly store: DurableStore;
  /** Waits for what was written in this turn: `true` when it is durable, `false` when it was taken back. */
  written(): Promise<boolean>;
}

export async function composeAlone(ports: NodePorts, listener: NodeListener, options: NodeOptions): Promise<AloneNode> {
  const waits = new BatchWaits();
  const events: NodeListener = {
    durable: (batch) => {
      waits.durable(batch);
      listener.durable(batch);
    },
    refused: (batch) => {
      waits.refused(batch);
      listener.refused(batch);
    },
    stopped: (error) => {
      waits.stopped(error);
      listener.stopped(error);
    },
  };
  const parts = await composeParts(ports, events, options, { actor: 1, isAlone: true });
  const store = new DurableStore(parts, waits);
  return { node: new TorcNode(parts), store, written: () => waits.wait(parts.engine.openBatch) };
}
