/**
 * The plan of a cluster run, as plain data: members, workload and faults. A plan goes through JSON and comes back the
 * same, so a run can be stored, changed by hand, and shrunk by leaving things out.
 *
 * Everything that a plan does not say comes from its seed, each consumer by a stream of its own name: a client that is
 * left out changes nothing of what another one draws.
 */
import type { Level } from '@torc/base/level';
import type { DcCopies } from '@torc/cluster/topology/topology';
import { FAULT_KINDS, type Fault } from './fault-plan.ts';

/** Raised when a stored plan would mean something else, or nothing, to the code that reads it. */
const PLAN_FORMAT = 1;

export interface ClusterPlan {
  readonly format: typeof PLAN_FORMAT;
  readonly seed: number;
  readonly shape: ShapePlan;
  readonly workload: WorkloadPlan;
  /** In order of time. They name members by place. */
  readonly faults: readonly Fault[];
}

export interface ShapePlan {
  readonly members: readonly MemberPlan[];
  /** There are 2^this partitions. */
  readonly partitionBits: number;
  /** How many copies in which data centre. */
  readonly copies: readonly DcCopies[];
  /** The copies of one more bucket, wherever they fit. */
  readonly otherCopies?: number;
  /** The network has long delays, and connections break at any time, sometimes at one end only. */
  readonly isCruel?: boolean;
  /** In the place of the usual hour. Negative: the horizon follows the stamps, even where they are ahead of the clocks. */
  readonly tombstoneGraceMs?: number;
  /** In the place of the usual minute: so long a member is down before spares take its replicas. */
  readonly spareAfterMs?: number;
  /** From the first change of members on, partitions double while there are fewer for each. Without it they never do. */
  readonly partitionsPerMember?: number;
}

export interface MemberPlan {
  readonly id: string;
  readonly host: string;
  readonly rack: string;
  readonly dc: string;
}

export interface WorkloadPlan {
  /** Registers and counters. A third as many keys of each bucket are in use at mixed levels at a time. */
  readonly keys: number;
  readonly pace: PacePlan;
  readonly clients: readonly ClientPlan[];
}

/** When clients ask. Bursts of all clients begin together, so that they contend, with quiet minutes in between. */
export interface PacePlan {
  /** Between two operations of a client, on average. */
  readonly pauseMs: number;
  /** Operations of a client in a burst; 0: there are none, it goes on and on. */
  readonly burst: number;
  /** From the beginning of one burst to that of the next. */
  readonly everyMs: number;
}

export interface ClientPlan {
  readonly name: string;
  readonly operations: number;
  /** It asks nodes of this data centre only, and waits while none runs there; `null`: any node. */
  readonly dc: string | null;
  /** Each operation takes one of these. */
  readonly reads: readonly Level[];
  readonly writes: readonly Level[];
  /** How many of its operations have a deadline that is hard to meet, from 0 to 1. */
  readonly hurry: number;
}

export function planNodes({ shape }: ClusterPlan): number {
  return shape.members.length;
}

export function planOperations({ workload }: ClusterPlan): number {
  return workload.clients.reduce((sum, { operations }) => sum + operations, 0);
}

/** A plan that was stored. Throws a `RangeError` that says what is wrong with it. */
export function planOf(stored: unknown): ClusterPlan {
  const plan = stored as ClusterPlan;
  const refuse = (why: string): never => {
    throw new RangeError(`this is no plan of a cluster run: ${why}`);
  };
  if ((stored as { format?: unknown } | undefined)?.format !== PLAN_FORMAT)
    refuse(`its format is not ${String(PLAN_FORMAT)}`);
  const { seed, shape, workload, faults } = plan;
  if (!Number.isSafeInteger(seed)) refuse('it has no seed');
  if (!Array.isArray(shape?.members) || shape.members.length === 0) refuse('it has no members');
  if (!Array.isArray(workload?.clients) || !Array.isArray(faults)) refuse('it has no clients, or no list of faults');
  if (!(workload.keys >= 1)) refuse('it has no keys');
  for (const { name, operations, reads, writes } of workload.clients) {
    if (!Number.isSafeInteger(operations) || reads?.length === 0 || writes?.length === 0) refuse(`client ${name}`);
  }
  for (const { kind, node } of faults as readonly Fault[]) {
    if (!FAULT_KINDS.includes(kind)) refuse(`there is no fault ${kind}`);
    if (shape.members[node] === undefined) refuse(`${kind} strikes a member that is not there: ${node}`);
  }
  return plan;
}
