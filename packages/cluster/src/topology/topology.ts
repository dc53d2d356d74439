/**
 * The topology: one document, numbered by epochs, of who is in the cluster and who holds what.
 * Plain data that never changes: an edit makes the next document.
 *
 * 1. Lists are sorted: members and voters by actor number, classes by name, buckets by number. Replicas are in preference order.
 * 2. The replicas of a partition stand on distinct hosts, but for one that moves within its host. Their nodes are members.
 * 3. An actor number is given once: `nextActor` is above all that ever were.
 * 4. A placement's number rises with every change of its replicas, of their order or of those that count, and with
 *    each lost disk. It never falls: not even when the number of partitions doubles.
 *
 * `faults.ts` checks all of it.
 */
import type { ConflictRule } from '@torc/base/record/fate';
import type { MemberChange } from './member-change.ts';

/** `joining`: known, may hold no replica yet. `leaving`: keeps what it holds until it has moved, and is given nothing more. */
export type MemberState = 'joining' | 'active' | 'leaving';

export interface Member {
  /** The node's name, unique. */
  readonly id: string;
  /** Given at join, never to another node: u32, at least 1. */
  readonly actor: number;
  readonly host: string;
  /** Two racks of one name in two data centres are two racks. */
  readonly rack: string;
  readonly dc: string;
  /** Its part of all data in proportion to the others', a whole number; 0: none. */
  readonly weight: number;
  readonly state: MemberState;
  /** Where the others reach it: text that only the server reads. Absent: they know by other means. */
  readonly address?: string;
}

/** One of the stored places of a partition. */
export interface PlacedReplica {
  /** The member that holds it. */
  readonly actor: number;
  /** It may lack something, and is being rebuilt. */
  readonly rebuilding: boolean;
  /**
   * Whether majorities are counted over it, too. A replica that was added counts once it is filled; one that was lost and
   * fills again has counted all the time, since acknowledgements may rest on it.
   */
  readonly counted: boolean;
  /** It is whole, a fence has left it, and no leader is known to have served since. */
  readonly survivor?: true;
}

export interface Placement {
  /** 0: never placed. */
  readonly number: number;
  /** In preference order: the first that is caught up leads. */
  readonly replicas: readonly PlacedReplica[];
}

/** Whether the next leader needs the vote of every replica that counts. */
export function isUnanimous({ replicas }: Placement): boolean {
  return replicas.some(({ survivor }) => survivor === true);
}

export interface DcCopies {
  readonly dc: string;
  readonly copies: number;
}

/** How many replicas a bucket has, and where. */
export interface PlacementClass {
  readonly name: string;
  /** N: the replicas that each partition should have. */
  readonly copies: number;
  /** How many in which data centre, sorted by name; empty: spread over all. They add up to `copies`. */
  readonly copiesByDc: readonly DcCopies[];
}

export interface PlacedClass extends PlacementClass {
  /** By partition. */
  readonly placements: readonly Placement[];
  /** By partition: the actors that its replicas move towards, in preference order. Derived while members are fixed. */
  readonly homes?: readonly (readonly number[])[];
}

export interface Bucket {
  readonly name: string;
  /** The number in front of every key, and Redis's database number: u16. */
  readonly db: number;
  readonly conflict: ConflictRule;
  readonly placementClass: string;
}

/** An entry of the history. */
export interface PastChange {
  /** Of the document that it made. */
  readonly epoch: number;
  /** By the wall clock of the member that proposed it. */
  readonly wallMs: number;
  /** The name of that member. */
  readonly by: string;
  /** For people: printable ASCII. */
  readonly text: string;
}

export interface Label {
  readonly key: string;
  /** Printable ASCII. */
  readonly value: string;
}

export interface Topology {
  /** Guards against joining the wrong cluster. */
  readonly clusterId: string;
  /** Agreed by all: gates new record and file formats in a rolling upgrade. u16, at least 1. */
  readonly formatNumber: number;
  /** 1 at bootstrap; each edit raises it by one. */
  readonly epoch: number;
  /** There are 2^this partitions. */
  readonly partitionBits: number;
  readonly nextActor: number;
  readonly members: readonly Member[];
  /** Actor numbers of those that agree on the next document. */
  readonly voters: readonly number[];
  readonly classes: readonly PlacedClass[];
  readonly buckets: readonly Bucket[];
  /** The last changes, oldest first. Absent when there are none; only agreed documents have any. */
  readonly history?: readonly PastChange[];
  /** By id: the open changes of members, and the last that have ended. Absent while members are fixed. */
  readonly changes?: readonly MemberChange[];
  /** By key. Absent while members are fixed. */
  readonly labels?: readonly Label[];
}

/** From this format number on the voters agree on each document. Below it the first voter makes them alone. */
export const AGREED_FORMAT = 2;

export function isAgreed({ formatNumber }: Pick<Topology, 'formatNumber'>): boolean {
  return formatNumber >= AGREED_FORMAT;
}

/** From this format number on members may change, and the document has addresses, the home plan, changes and labels. */
export const GROWTH_FORMAT = 4;

export function canGrow({ formatNumber }: Pick<Topology, 'formatNumber'>): boolean {
  return formatNumber >= GROWTH_FORMAT;
}

/** A document, or an edit of one, that breaks a rule. Nothing was changed. */
export class TopologyError extends Error {
  override readonly name = 'TopologyError';
}

export function memberOf(topology: Topology, actor: number): Member | undefined {
  return topology.members.find((member) => member.actor === actor);
}

export function memberNamed(topology: Topology, id: string): Member | undefined {
  return topology.members.find((member) => member.id === id);
}

/** Whether the member has a replica of any partition, counted or not. */
export function holdsReplicas({ classes }: Topology, actor: number): boolean {
  return classes.some(({ placements }) =>
    placements.some(({ replicas }) => replicas.some((replica) => replica.actor === actor)),
  );
}

export function classOf(topology: Topology, name: string): PlacedClass {
  const found = topology.classes.find((placed) => placed.name === name);
  if (found === undefined) throw new TopologyError(`there is no placement class "${name}"`);
  return found;
}
