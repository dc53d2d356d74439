/**
 * Remembers that this member was restored from a copy of its directory, and what the restore could not keep. `torc
 * status` compares the members' records, to find copies that do not belong together. The record stays until the operator accepts it with `torc
 * recover`, or the member is rebuilt from a ring that kept running.
 */
import { asciiBytes } from '@torc/base/bytes';
import { hash32 } from '@torc/base/hash';
import { wallMsFromStamp } from '@torc/base/record/dot';
import { unshardedDatabases } from '@torc/cluster/topology/database-layout';
import type { Topology } from '@torc/cluster/topology/topology';
import type { Engine } from '@torc/storage/engine';
import {
  STATE_HLC_STAMP_CEILING,
  STATE_RESTORE_COPY_MS,
  STATE_RESTORE_DROPPED_INTENTS,
  STATE_RESTORE_DROPPED_REPLICAS,
  STATE_RESTORE_EPOCH,
  STATE_RESTORE_HORIZON_MS,
  STATE_RESTORE_MS,
  STATE_RESTORE_PLACEMENT_HASH,
} from '@torc/storage/state-variable-ids';

/** The field names are public. Times are in ms since 1970. */
export interface RestoreRecord {
  /** When the member first started on the copy. */
  readonly timeMs: number;
  /** About when the copy was taken. */
  readonly copyMs: number;
  /** The copy may lack tombstones from before this time. */
  readonly horizonMs: number;
  /** The epoch of the copy's topology. */
  readonly epoch: number;
  /** Equal for topologies that assign all keys to the same members. */
  readonly placementHash: number;
  /** The intents from the copies that were not applied, although their commands may have been committed. */
  readonly droppedIntents: number;
  /** The replicas that the ring had moved away before they could be merged. */
  readonly droppedReplicas: number;
}

const STATES: Readonly<Record<keyof RestoreRecord, number>> = {
  timeMs: STATE_RESTORE_MS,
  copyMs: STATE_RESTORE_COPY_MS,
  horizonMs: STATE_RESTORE_HORIZON_MS,
  epoch: STATE_RESTORE_EPOCH,
  placementHash: STATE_RESTORE_PLACEMENT_HASH,
  droppedIntents: STATE_RESTORE_DROPPED_INTENTS,
  droppedReplicas: STATE_RESTORE_DROPPED_REPLICAS,
};

export function restoreRecordOf(engine: Engine): RestoreRecord | undefined {
  if (engine.state(STATE_RESTORE_MS) === 0) return undefined;
  const fields = Object.entries(STATES).map(([name, id]) => [name, engine.state(id)] as const);
  return Object.fromEntries(fields) as Record<keyof RestoreRecord, number>;
}

/** Call before the member issues its first stamp. Returns false if the disk is full. */
export function recordRestore(engine: Engine, topology: Topology, horizon: number, nowMs: number): boolean {
  const msOf = (stamp: number): number => (stamp === 0 ? 0 : Math.floor(wallMsFromStamp(stamp)));
  const [copyMs, horizonMs] = [msOf(engine.state(STATE_HLC_STAMP_CEILING)), msOf(horizon)];
  return store(engine, {
    timeMs: Math.floor(nowMs),
    copyMs,
    horizonMs,
    epoch: topology.epoch,
    placementHash: placementHashOf(topology),
  });
}

function placementHashOf(topology: Topology): number {
  const holders = topology.classes.map(({ placements }) =>
    placements.map(({ replicas }) =>
      replicas.flatMap(({ actor, counted }) => (counted ? [actor] : [])).sort((a, b) => a - b),
    ),
  );
  const bytes = asciiBytes(JSON.stringify([holders, unshardedDatabases(topology)]));
  return hash32(bytes, 0, bytes.length, 0) >>> 0;
}

export function predatesRestore(engine: Engine, stamp: number): boolean {
  return wallMsFromStamp(stamp) < engine.state(STATE_RESTORE_MS);
}

/** Counts one intent or replica, with the next log batch. It does nothing unless the member was restored. */
export function noteLossInRestore(engine: Engine, what: 'intents' | 'replicas'): void {
  if (engine.state(STATE_RESTORE_MS) === 0) return;
  const id = what === 'intents' ? STATE_RESTORE_DROPPED_INTENTS : STATE_RESTORE_DROPPED_REPLICAS;
  engine.setStatesLater([[id, engine.state(id) + 1]], () => {});
}

/** Returns false if the disk is full. */
export function forgetRestore(engine: Engine): boolean {
  return engine.state(STATE_RESTORE_MS) === 0 || store(engine, {});
}

function store(engine: Engine, fields: Readonly<Record<string, number>>): boolean {
  return engine.setStates(Object.entries(STATES).map(([name, id]) => [id, fields[name] ?? 0]));
}
