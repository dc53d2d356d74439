/**
 * Remembers that a lost or outdated disk held the only replica of some partitions. They resume with the data that is
 * left, so nothing else would show the loss. The record stays until the operator accepts it with `torc recover`.
 */
import { noteLostWritesForFeeds } from '@torc/node/feed/lost-writes';
import type { Topology } from '@torc/cluster/topology/topology';
import type { Engine } from '@torc/storage/engine';
import { STATE_DATA_LOSS_MS, STATE_DATA_LOSS_PARTITIONS } from '@torc/storage/state-variable-ids';

/** The field names are public. */
export interface DataLoss {
  /** When the loss was detected, in ms since 1970. */
  readonly timeMs: number;
  readonly partitions: number;
}

export function dataLossOf(engine: Engine): DataLoss | undefined {
  const partitions = engine.state(STATE_DATA_LOSS_PARTITIONS);
  return partitions === 0 ? undefined : { timeMs: engine.state(STATE_DATA_LOSS_MS), partitions };
}

/** Call it when the member `actor` has lost data. Returns false if the disk is full. */
export function recordDataLoss(engine: Engine, { classes }: Topology, actor: number, timeMs: number): boolean {
  const partitions = classes
    .flatMap(({ placements }) => placements)
    .map(({ replicas }) => replicas.filter(({ counted }) => counted))
    .filter((voters) => voters.length === 1 && voters[0]?.actor === actor).length;
  if (partitions === 0) return true;
  noteLostWritesForFeeds(engine);
  return store(engine, { timeMs, partitions });
}

/** Returns false if the disk is full. */
export function acceptDataLoss(engine: Engine): boolean {
  return dataLossOf(engine) === undefined || store(engine, { timeMs: 0, partitions: 0 });
}

function store(engine: Engine, { timeMs, partitions }: DataLoss): boolean {
  return engine.setStates([
    [STATE_DATA_LOSS_MS, Math.floor(timeMs)],
    [STATE_DATA_LOSS_PARTITIONS, partitions],
  ]);
}
